package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.gson.JsonObject;
import io.elanus.it.support.SdkCalls;
import io.elanus.it.support.ServerProcess;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.embedded.ElanusExtension;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.service.collection.request.HasCollectionReq;
import io.milvus.v2.service.vector.request.InsertReq;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/// Tests the embedded API: isolation between instances, persistence, resource cleanup and startup
/// errors.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class EmbeddedIT {
  private static final String NAME = "embedded_rows";

  @TempDir Path directory = Path.of("unset");

  @Test
  void serversInOneJvmAreIsolated() throws Exception {
    try (Elanus first = Elanus.start(directory.resolve("first"));
        Elanus second = Elanus.start(directory.resolve("second"));
        Elanus memory = Elanus.inMemory();
        SdkCalls.CloseableClient firstClient = SdkCalls.open(first.uri());
        SdkCalls.CloseableClient secondClient = SdkCalls.open(second.uri());
        SdkCalls.CloseableClient memoryClient = SdkCalls.open(memory.uri())) {
      SdkCalls.createAndLoadCollection(firstClient.client(), NAME, /* dim= */ 2);
      insert(firstClient.client(), 0, 10);
      SdkCalls.createAndLoadCollection(memoryClient.client(), NAME, /* dim= */ 2);
      insert(memoryClient.client(), 0, 3);

      assertThat(SdkCalls.count(firstClient.client(), NAME, "")).isEqualTo(10);
      assertThat(SdkCalls.count(memoryClient.client(), NAME, "")).isEqualTo(3);
      assertThat(hasCollection(secondClient.client())).isFalse();
    }
  }

  @Test
  void persistsDataAcrossRestarts() throws Exception {
    try (Elanus db = Elanus.start(directory);
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      SdkCalls.createAndLoadCollection(client.client(), NAME, /* dim= */ 2);
      insert(client.client(), 0, 50);
    }
    try (Elanus db = Elanus.start(directory);
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      assertThat(SdkCalls.count(client.client(), NAME, "")).isEqualTo(50);
      assertThat(SdkCalls.nearest(client.client(), NAME, new float[] {7, 0}, 1))
          .containsExactly(7L);
      insert(client.client(), 50, 60);
    }
    try (Elanus db = Elanus.start(directory);
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      assertThat(SdkCalls.count(client.client(), NAME, "")).isEqualTo(60);
    }
  }

  @Test
  void leavesNoThreadPortOrLockBehind() throws Exception {
    Set<Thread> before = elanusThreads();
    int port;
    try (Elanus db = Elanus.start(directory);
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      port = URI.create(db.uri()).getPort();
      SdkCalls.createAndLoadCollection(client.client(), NAME, /* dim= */ 2);
      insert(client.client(), 0, 10);
      assertThat(SdkCalls.count(client.client(), NAME, "")).isEqualTo(10);
      assertThat(threadsStartedSince(before)).isNotEmpty();
    }

    for (Thread thread : threadsStartedSince(before)) {
      thread.join(10_000);
    }
    assertThat(threadsStartedSince(before)).isEmpty();
    try (ServerSocket socket = new ServerSocket()) {
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(InetAddress.getLoopbackAddress(), port));
      assertThat(socket.isBound()).isTrue();
    }
    try (FileChannel lock = FileChannel.open(directory.resolve("LOCK"), StandardOpenOption.WRITE);
        FileLock held = lock.tryLock()) {
      assertThat(held).isNotNull();
    }
  }

  @Test
  void closeIsIdempotent() {
    Elanus db = Elanus.inMemory();
    db.close();
    db.close();
    assertThat(db.uri()).startsWith("http://");
  }

  @Test
  void rejectsLockedDirectoryWithOneLineError() throws Exception {
    try (Elanus db = Elanus.start(directory);
        SdkCalls.CloseableClient client = SdkCalls.open(db.uri())) {
      assertThatThrownBy(() -> Elanus.start(directory))
          .isInstanceOf(IOException.class)
          .hasMessageContaining("in use by another server")
          .satisfies(e -> assertThat(e.getMessage()).doesNotContain("\n"));
      // The failed start must not affect the server that holds the lock.
      SdkCalls.createAndLoadCollection(client.client(), NAME, /* dim= */ 2);
      assertThat(hasCollection(client.client())).isTrue();
    }
  }

  @Test
  void namesTheMissingFormatFile() throws Exception {
    Files.createDirectories(directory.resolve("meta"));
    Files.createDirectories(directory.resolve("wal"));
    assertThatThrownBy(() -> Elanus.start(directory)).hasMessageContaining("lacks the file FORMAT");
  }

  @Test
  void rejectsDirectoryWithForeignFiles() throws Exception {
    Files.writeString(directory.resolve("thesis.txt"), "chapter one");
    assertThatThrownBy(() -> Elanus.start(directory))
        .isInstanceOf(IOException.class)
        .hasMessageContaining("was not created by Elanus");
    assertThat(directory.resolve("thesis.txt")).hasContent("chapter one");
    assertThat(directory.resolve("LOCK")).doesNotExist();
  }

  @Test
  void rejectsInvalidSettingAndReleasesDirectory() throws Exception {
    assertThatThrownBy(() -> Elanus.start(directory, Map.of("wal.segmentSize", "many")))
        .hasMessageContaining("wal.segmentSize");
    assertThatThrownBy(() -> Elanus.start(directory, Map.of("proxy.port", "70000")))
        .hasMessageContaining("proxy.port");
    try (Elanus db = Elanus.start(directory)) {
      assertThat(db.uri()).startsWith("http://127.0.0.1:");
    }
  }

  @Test
  @Tag("full")
  void runsAndSearchesWithoutAnyJvmFlag() throws Exception {
    try (ServerProcess server = ServerProcess.start(directory, List.of());
        SdkCalls.CloseableClient client = SdkCalls.open(server.uri())) {
      SdkCalls.createAndLoadCollection(client.client(), NAME, /* dim= */ 2);
      insert(client.client(), 0, 100);
      assertThat(SdkCalls.nearest(client.client(), NAME, new float[] {42.2f, 0}, 3))
          .containsExactly(42L, 43L, 41L);
      assertThat(server.stop()).isIn(0, ServerProcess.SIGTERM_EXIT_CODE);
    }
  }

  /// Inserts the rows with IDs in `[from, to)` and the vector `(id, 0)`.
  private static void insert(MilvusClientV2 client, int from, int to) {
    List<JsonObject> rows = new ArrayList<>();
    for (int id = from; id < to; id++) {
      rows.add(SdkCalls.row(id, 0, new float[] {id, 0}));
    }
    client.insert(InsertReq.builder().collectionName(NAME).data(rows).build());
  }

  private static boolean hasCollection(MilvusClientV2 client) {
    return client.hasCollection(HasCollectionReq.builder().collectionName(NAME).build());
  }

  private static Set<Thread> threadsStartedSince(Set<Thread> before) {
    Set<Thread> now = elanusThreads();
    now.removeAll(before);
    return now;
  }

  private static Set<Thread> elanusThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("elanus/"))
        .collect(Collectors.toSet());
  }

  /// Tests the JUnit extension, which starts one in-memory server per test class.
  @Nested
  class WithExtension {
    @RegisterExtension static final ElanusExtension shared = new ElanusExtension();

    @Test
    void sharesOneServerPerTestClass(Elanus db) {
      assertThat(db.uri()).isEqualTo(shared.uri());
      try (SdkCalls.CloseableClient client = SdkCalls.open(shared.uri())) {
        assertThat(hasCollection(client.client())).isFalse();
      }
    }
  }
}
