package io.elanus.adapter.cloud;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.engine.storage.remote.RemoteObjectStore;
import java.nio.file.Path;
import java.util.Map;

/// Opens the store of a provider for a test.
enum Cloud {
  AZURE,
  GOOGLE;

  BucketConfig config(Map<String, String> settings) {
    Map<String, String> provider =
        this == AZURE
            ? Map.of("minio.cloudProvider", "azure")
            : Map.of("minio.cloudProvider", "gcpnative", "minio.useIAM", "true");
    return ConfigBinder.bind(BucketConfig.class, Settings.of(provider).with(settings));
  }

  ObjectStore open(
      Map<String, String> settings, Map<String, String> environment, Path temp, boolean create) {
    return RemoteObjectStore.open(
        config(settings),
        config ->
            this == AZURE
                ? new AzureBucket(config, environment)
                : new GoogleBucket(config, environment),
        temp,
        create);
  }
}
