package io.elanus.engine.storage.meta.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.fs.StoreHealth;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.testkit.ManualClock;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that native RocksDB resources are released.
class RocksEntryStoreTest {
  @Test
  void rangeReadReleasesItsSnapshot(@TempDir Path directory) {
    try (RocksEntryStore store =
        RocksEntryStore.open(
            directory, RocksOptions.DEFAULT, new StoreHealth("store", new ManualClock()))) {
      store.rangeAtRevision(KeyRange.ALL, 1);

      assertThat(store.openSnapshots()).isZero();
    }
  }
}
