package io.elanus.server.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.memory.MemoryUse;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the default memory budget and its division into pools.
class MemoryConfigTest {
  private static final long GB = 1L << 30;

  /// The arguments of `totalBytes` are the machine's memory and the maximum heap. A budget of 0
  /// means the smaller of 90% of the former and twice the latter.
  @Test
  void derivesDefaultBudgetFromContainerAndHeap() {
    assertThat(new MemoryConfig(1024, 0).totalBytes(64 * GB, 16 * GB)).isEqualTo(GB);
    assertThat(new MemoryConfig(0, 0).totalBytes(64 * GB, GB)).isEqualTo(2 * GB);
    assertThat(new MemoryConfig(0, 0).totalBytes(10 * GB, 8 * GB)).isEqualTo(9 * GB);
    assertThatThrownBy(() -> new MemoryConfig(10, 0)).hasMessageContaining("at least 256");
  }

  /// The arguments of `splitBudget` are the budget and the maximum heap. The smaller one bounds the
  /// pool.
  @Test
  void limitsRequestPoolByBudgetAndHeap() {
    assertThat(
            MemoryConfig.splitBudget(GB, 16 * GB, /* mappings= */ 1)
                .pool(MemoryUse.REQUESTS)
                .limitBytes())
        .isBetween(GB / 8, GB / 4);
    assertThat(
            MemoryConfig.splitBudget(16 * GB, GB, /* mappings= */ 1)
                .pool(MemoryUse.REQUESTS)
                .limitBytes())
        .isBetween(GB / 4, GB / 2);
  }

  @Test
  void derivesMappingLimitFromOperatingSystem(@TempDir Path directory) throws IOException {
    Path sysctl = Files.writeString(directory.resolve("max_map_count"), "1000\n");

    assertThat(new MemoryConfig(0, 0).mappingLimit(sysctl)).isEqualTo(750);
    assertThat(new MemoryConfig(0, 20).mappingLimit(sysctl)).isEqualTo(20);
    assertThat(new MemoryConfig(0, 5000).mappingLimit(sysctl)).isEqualTo(750);
    assertThat(new MemoryConfig(0, 0).mappingLimit(directory.resolve("absent"))).isEqualTo(49_146);
  }
}
