package io.elanus.role.data.bulkimport;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.engine.storage.object.MemoryObjectStore;
import java.io.IOException;
import java.io.InputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests which objects an import may read.
class ObjectStoreImportFilesTest {
  private final MemoryObjectStore store = new MemoryObjectStore();
  private final ImportFiles files = new ObjectStoreImportFiles(store);

  @ParameterizedTest
  @ValueSource(
      strings = {"import/segments/a.json", "bulk_data/x/1.csv", "/data/1/id.npy", "a.json"})
  void readsFilesOfClients(String path) {
    store.put(path.replaceFirst("^/", ""), new byte[] {1, 2});

    assertThat(files.range(path, 1, 1)).containsExactly(2);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "segments/1/a.json",
        "/deltas/1.json",
        "Indexes/a.csv",
        "file-resources/1/a.csv",
        "backup/snapshot.json",
        "backup/segments/1/a.json"
      })
  void rejectsObjectsOfTheServer(String path) {
    store.put(path.replaceFirst("^/", ""), new byte[] {1, 2});

    assertThatThrownBy(() -> files.open(path)).hasMessageContaining("reserved for the server");
    assertThatThrownBy(() -> files.range(path, 0, 1))
        .hasMessageContaining("reserved for the server");
  }

  @Test
  void countsTheBytesThatWereRead() throws IOException {
    store.put("a.csv", new byte[8]);
    CountingImportFiles counted = new CountingImportFiles(files, 8);

    try (InputStream in = counted.open("a.csv")) {
      in.readNBytes(2);
    }
    counted.range("a.csv", 4, 2);

    assertThat(counted.fraction()).isEqualTo(0.5);
  }
}
