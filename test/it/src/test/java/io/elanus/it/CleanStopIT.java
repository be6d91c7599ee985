package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests what a standalone server flushes when it is closed.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
@Tag("deadline")
class CleanStopIT {
  private static final String TEXT = "x".repeat(60_000);

  @TempDir Path directory;

  @Test
  void flushesRowsWhoseReplayWouldDelayTheNextStart() throws IOException {
    assertThat(objectsAfterStop(/* rows= */ 300)).isNotEmpty();
    assertThat(countAfterRestart()).isEqualTo(299);
  }

  @Test
  void leavesAFewRowsInTheWal() throws IOException {
    assertThat(objectsAfterStop(/* rows= */ 10)).isEmpty();
    assertThat(countAfterRestart()).isEqualTo(9);
  }

  private List<Path> objectsAfterStop(int rows) throws IOException {
    try (Elanus db = Elanus.start(directory, Map.of());
        RestClient rest = new RestClient(db.uri())) {
      rest.postOk("collections/create", "{'collectionName':'c','dimension':2}");
      for (int id = 0; id < rows; id++) {
        rest.postOk(
            "entities/insert",
            "{'collectionName':'c','data':[{'id':%d,'vector':[1,2],'text':'%s'}]}"
                .formatted(id, TEXT));
      }
      rest.postOk("entities/delete", "{'collectionName':'c','filter':'id in [3]'}");
      assertThat(objects()).isEmpty();
    }
    return objects();
  }

  private List<Path> objects() throws IOException {
    Path root = directory.resolve("objects");
    try (Stream<Path> files = Files.walk(root)) {
      // The store's own files are nearer to its root than those of a segment.
      return files.filter(file -> root.relativize(file).getNameCount() > 2).toList();
    }
  }

  private long countAfterRestart() throws IOException {
    try (Elanus db = Elanus.start(directory, Map.of());
        RestClient rest = new RestClient(db.uri())) {
      rest.awaitLoaded("c");
      return rest.postOk(
              "entities/query",
              "{'collectionName':'c','filter':'','outputFields':['count(*)'],'consistencyLevel':'Strong'}")
          .getAsJsonArray()
          .get(0)
          .getAsJsonObject()
          .get("count(*)")
          .getAsLong();
    }
  }
}
