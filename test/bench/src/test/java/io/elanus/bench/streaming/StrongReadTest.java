package io.elanus.bench.streaming;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.testkit.Scale;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Checks that Strong reads never wait for a periodic time tick (rule P-03). The tick interval is
/// one hour, so a read that waited would time out.
@Timeout(value = 600, unit = TimeUnit.SECONDS)
@Tag("full")
class StrongReadTest {
  private static final Settings HOURLY_TICKS =
      Settings.of(Map.of("proxy.timeTickInterval", "3600000", "rootCoord.dmlChannelNum", "2"));

  @TempDir Path tempDir;

  @ParameterizedTest
  @EnumSource(BenchStorage.Kind.class)
  void seesPrecedingWriteWithoutPeriodicTick(BenchStorage.Kind kind) throws Exception {
    try (BenchCluster cluster =
        BenchCluster.start(kind, HOURLY_TICKS, Files.createDirectory(tempDir.resolve("one")))) {
      BenchCollection collection = BenchCollection.createAndLoad(cluster, "rows");

      for (long key = 0; key < 20; key++) {
        collection.insert(key, 1).join();

        assertThat(collection.contains(key, ConsistencyLevel.STRONG)).as("row %d", key).isTrue();
        assertThat(collection.contains(key + 1, ConsistencyLevel.STRONG)).as("next row").isFalse();
      }
    }
  }

  /// An on-demand time tick may race with any stage of an append batch.
  @ParameterizedTest
  @EnumSource(BenchStorage.Kind.class)
  void completesDuringConcurrentWritesWithoutPeriodicTick(BenchStorage.Kind kind) throws Exception {
    AtomicBoolean stopped = new AtomicBoolean();
    Path directory = Files.createDirectory(tempDir.resolve("one"));
    try (BenchCluster cluster = BenchCluster.start(kind, HOURLY_TICKS, directory)) {
      BenchCollection collection = BenchCollection.createAndLoad(cluster, "rows");
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                for (long key = 0; !stopped.get(); key++) {
                  collection.insert(key, 1).join();
                }
              });
      try {
        for (int i = 0; i < Scale.rounds(50, 500); i++) {
          assertThat(collection.contains(-1, ConsistencyLevel.STRONG)).isFalse();
        }
      } finally {
        stopped.set(true);
        writer.join();
      }
    }
  }
}
