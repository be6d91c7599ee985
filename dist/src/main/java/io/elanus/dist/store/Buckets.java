package io.elanus.dist.store;

import io.elanus.adapter.cloud.AzureBucket;
import io.elanus.adapter.cloud.GoogleBucket;
import io.elanus.adapter.s3.S3Bucket;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.Bucket;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import java.nio.file.Path;
import java.util.Map;

/// Opens the object store of the provider that a [BucketConfig] names.
public final class Buckets {
  private Buckets() {}

  /// Like [RemoteObjectStore#open].
  ///
  /// @throws DbException OPERATION_UNSUPPORTED if the provider's extra is not installed
  public static ObjectStore open(
      BucketConfig config, Map<String, String> environment, Path staging, boolean create) {
    return RemoteObjectStore.open(config, _ -> connect(config, environment), staging, create);
  }

  private static Bucket connect(BucketConfig config, Map<String, String> environment) {
    String extra = "cloud";
    try {
      return switch (config.provider()) {
        case BucketConfig.AZURE -> new AzureBucket(config, environment);
        case BucketConfig.GOOGLE -> new GoogleBucket(config, environment);
        default -> {
          extra = "cluster";
          yield new S3Bucket(config);
        }
      };
    } catch (NoClassDefFoundError e) {
      throw DbException.withExactMessage(
              ErrorCode.OPERATION_UNSUPPORTED,
              "%s requires the %s extra; install 'elanus[%s]' with pip, from the same source as elanus (%s)"
                  .formatted(config, extra, extra, e))
          .causedBy(e);
    }
  }
}
