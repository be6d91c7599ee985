package io.elanus.adapter.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.PersistentObjectStoreContract;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import io.elanus.testkit.S3Server;
import io.elanus.testkit.Seeds;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Runs the store contract and S3-specific scenarios against a real S3-compatible server.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class S3ObjectStoreTest extends PersistentObjectStoreContract {
  @TempDir static Path directory = Path.of("unset");

  private static @Nullable S3Server server;
  private static int roots;

  private final String root = "test-" + roots++;

  @BeforeAll
  static void startServer() throws IOException, InterruptedException {
    server = S3Server.start(directory);
  }

  @AfterAll
  static void stopServer() {
    if (server != null) {
      server.close();
    }
  }

  private static BucketConfig config(String address, String root, Map<String, String> more) {
    Settings settings =
        Settings.of(
                Map.of(
                    "minio.accessKeyID", S3Server.ACCESS_KEY,
                    "minio.secretAccessKey", S3Server.SECRET_KEY,
                    "minio.bucketName", "elanus"))
            .with(more);
    return ConfigBinder.bind(
        BucketConfig.class,
        settings.with(Map.of("minio.address", address, "minio.rootPath", root)));
  }

  private static Path temp() {
    return directory.resolve("temp");
  }

  @Override
  protected ObjectStore open() {
    return RemoteObjectStore.open(
        config(Objects.requireNonNull(server).address(), root, Map.of()),
        S3Bucket::new,
        temp(),
        /* create= */ true);
  }

  @AfterEach
  void assertNoTempFiles() throws IOException {
    store.close();
    try (Stream<Path> left = Files.list(temp())) {
      assertThat(left).isEmpty();
    }
  }

  @Test
  void deletesOrphanedTempFilesOnOpen() throws IOException {
    // Leftovers of a dead process: a partial file and its owner's lock file, which is not locked.
    Path half = Files.write(temp().resolve("17.1"), new byte[1]);
    Path lock = Files.createFile(temp().resolve("17.lock"));

    open().close();

    assertThat(half).doesNotExist();
    assertThat(lock).doesNotExist();
  }

  @Test
  void recreatesATemporaryDirectoryThatWasRemoved() throws IOException {
    LocalDirectory.deleteTree(temp());

    store.put("written", out -> out.write(ByteBuffer.wrap(new byte[] {1})));

    assertThat(store.get("written")).containsExactly(1);
  }

  @Test
  void uploadsLargeObjectsInParts() {
    // Eight pieces make 80 MB, which is three parts of at most 32 MB.
    byte[] piece = Seeds.bytes(new Rng(3), 10 << 20);

    store.put(
        "large",
        out -> {
          for (int i = 0; i < 8; i++) {
            out.write(ByteBuffer.wrap(piece));
          }
        });

    assertThat(store.size("large")).hasValue(8L * piece.length);
    assertThat(store.getRange("large", 7L * piece.length, piece.length)).isEqualTo(piece);
    try (Arena arena = Arena.ofConfined()) {
      assertThat(store.map("large", arena).asSlice(0, piece.length).toArray(ValueLayout.JAVA_BYTE))
          .isEqualTo(piece);
    }
  }

  @Test
  void listsAcrossPages() {
    // S3 lists at most 1,000 keys per page.
    for (int i = 0; i < 1100; i++) {
      store.put("many/" + i, new byte[] {1});
    }

    assertThat(store.list("many/")).hasSize(1100);
  }

  @Test
  void wrongCredentialsAreNotRetriable() {
    BucketConfig wrong =
        config(
            Objects.requireNonNull(server).address(),
            root,
            Map.of("minio.secretAccessKey", "hunter2"));

    assertThatThrownBy(
            () -> RemoteObjectStore.open(wrong, S3Bucket::new, temp(), /* create= */ true))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED);
              assertThat(e.isRetriable()).isFalse();
              assertThat(e.getMessage())
                  .contains("elanus", "the credentials are wrong")
                  .doesNotContain("hunter2");
            });
  }

  @Test
  void unreachableServiceErrorNamesEndpoint() {
    BucketConfig unreachable = config("127.0.0.1:1", root, Map.of());

    assertThatThrownBy(
            () -> RemoteObjectStore.open(unreachable, S3Bucket::new, temp(), /* create= */ true))
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isTrue())
        .hasMessageContaining("127.0.0.1:1");
  }
}
