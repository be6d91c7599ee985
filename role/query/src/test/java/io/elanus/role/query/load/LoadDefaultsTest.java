package io.elanus.role.query.load;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.role.query.load.LoadDefaults.DataKind;
import io.elanus.role.query.load.LoadDefaults.FileMode;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.WarmupPolicy;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests how node defaults and collection settings combine into a load mode.
class LoadDefaultsTest {
  @Test
  void defaultsToMmapWithSyncWarmup() {
    LoadDefaults defaults = ConfigBinder.defaults(LoadDefaults.class);
    for (DataKind kind : DataKind.values()) {
      assertThat(defaults.resolve(kind, LoadMode.UNSPECIFIED))
          .as(kind.name())
          .isEqualTo(new FileMode(/* isMapped= */ true, WarmupPolicy.SYNC));
    }
  }

  @Test
  void warmsUpLargeFieldsOnlyOnRequest() {
    LoadDefaults defaults = ConfigBinder.defaults(LoadDefaults.class);
    LoadMode sync = new LoadMode(/* isMapped= */ true, WarmupPolicy.SYNC);
    for (DataKind kind : List.of(DataKind.SCALAR_FIELD, DataKind.VECTOR_FIELD)) {
      assertThat(defaults.resolve(kind, LoadMode.UNSPECIFIED, 2 << 20).warmup())
          .isEqualTo(WarmupPolicy.DISABLE);
      assertThat(defaults.resolve(kind, sync, 2 << 20).warmup()).isEqualTo(WarmupPolicy.SYNC);
    }
  }

  @Test
  void bindsSettingsPerDataKind() {
    Map<DataKind, String> names =
        Map.of(
            DataKind.SCALAR_FIELD, "scalarField",
            DataKind.SCALAR_INDEX, "scalarIndex",
            DataKind.VECTOR_FIELD, "vectorField",
            DataKind.VECTOR_INDEX, "vectorIndex");
    names.forEach((kind, name) -> {
      LoadDefaults resident =
          ConfigBinder.bind(
              LoadDefaults.class, Settings.of(Map.of("queryNode.mmap." + name, "false")));
      LoadDefaults lazy =
          ConfigBinder.bind(
              LoadDefaults.class,
              Settings.of(Map.of("queryNode.segcore.tieredStorage.warmup." + name, "disable")));
      for (DataKind other : DataKind.values()) {
        assertThat(resident.resolve(other, LoadMode.UNSPECIFIED).isMapped())
            .isEqualTo(other != kind);
        assertThat(lazy.resolve(other, LoadMode.UNSPECIFIED).warmup())
            .isEqualTo(other == kind ? WarmupPolicy.DISABLE : WarmupPolicy.SYNC);
      }
    });
  }

  @Test
  void collectionSettingsOverrideNodeDefaults() {
    LoadDefaults defaults =
        ConfigBinder.bind(
            LoadDefaults.class,
            Settings.of(
                Map.of(
                    "queryNode.mmap.vectorField", "false",
                    "queryNode.segcore.tieredStorage.warmup.vectorField", "disable")));

    assertThat(defaults.resolve(DataKind.VECTOR_FIELD, new LoadMode(/* isMapped= */ true, null)))
        .isEqualTo(new FileMode(/* isMapped= */ true, WarmupPolicy.DISABLE));
    assertThat(
            defaults.resolve(
                DataKind.VECTOR_FIELD, new LoadMode(/* isMapped= */ true, WarmupPolicy.ASYNC)))
        .isEqualTo(new FileMode(/* isMapped= */ true, WarmupPolicy.ASYNC));
  }

  @Test
  void residentDataImpliesSyncWarmup() {
    assertThat(
            ConfigBinder.defaults(LoadDefaults.class)
                .resolve(
                    DataKind.VECTOR_INDEX,
                    new LoadMode(/* isMapped= */ false, WarmupPolicy.DISABLE)))
        .isEqualTo(new FileMode(/* isMapped= */ false, WarmupPolicy.SYNC));
  }

  @Test
  void rejectsUnknownWarmupPolicy() {
    assertThatThrownBy(() ->
            ConfigBinder.bind(
                LoadDefaults.class,
                Settings.of(Map.of("queryNode.segcore.tieredStorage.warmup.vectorIndex", "later"))))
        .hasMessageContaining("invalid warmup policy: later");
  }
}
