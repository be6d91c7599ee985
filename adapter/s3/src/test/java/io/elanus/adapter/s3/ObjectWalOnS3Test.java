package io.elanus.adapter.s3;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.engine.log.object.ObjectWalContract;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import io.elanus.testkit.S3Server;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/// Runs the WAL in a real S3-compatible server.
@Tag("full")
class ObjectWalOnS3Test extends ObjectWalContract {
  @TempDir static Path directory = Path.of("unset");

  @AutoClose private static @Nullable S3Server server;
  private static int roots;

  @AutoClose private final ObjectStore objects = connect("wal-" + roots++);

  @BeforeAll
  static void startServer() throws IOException, InterruptedException {
    server = S3Server.start(directory);
  }

  private static ObjectStore connect(String root) {
    Map<String, String> settings =
        Map.of(
            "minio.address",
            Objects.requireNonNull(server).address(),
            "minio.accessKeyID",
            S3Server.ACCESS_KEY,
            "minio.secretAccessKey",
            S3Server.SECRET_KEY,
            "minio.rootPath",
            root);
    BucketConfig config = ConfigBinder.bind(BucketConfig.class, Settings.of(settings));
    return RemoteObjectStore.open(
        config, S3Bucket::new, directory.resolve(root), /* create= */ true);
  }

  @Override
  protected ObjectStore objects() {
    return objects;
  }
}
