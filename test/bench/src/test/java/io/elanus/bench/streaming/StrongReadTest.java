package io.elanus.bench.streaming;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.schema.ConsistencyLevel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Checks that Strong reads never wait for a periodic time tick (rule P-03). The tick interval is
/// one hour, so a read that waited would time out.
@Timeout(value = 600, unit = TimeUnit.SECONDS)
class StrongReadTest {
  private static final Settings HOURLY =
      Settings.of(Map.of("proxy.timeTickInterval", "3600000", "rootCoord.dmlChannelNum", "2"));

  @TempDir Path folder;

  @ParameterizedTest
  @EnumSource(Stores.Kind.class)
  void strongReadSeesTheWriteBeforeItWithoutWaitingForAnInterval(Stores.Kind kind)
      throws Exception {
    try (OneProcess one =
        OneProcess.start(kind, HOURLY, Files.createDirectory(folder.resolve("one")))) {
      SmallCollection rows = SmallCollection.load(one, "rows");

      for (long key = 0; key < 20; key++) {
        rows.insert(key, 1).join();

        assertThat(rows.holds(key, ConsistencyLevel.STRONG)).as("row %d", key).isTrue();
        assertThat(rows.holds(key + 1, ConsistencyLevel.STRONG)).as("next row").isFalse();
      }
    }
  }

  /// An on-demand time tick may race with any stage of an append batch.
  @ParameterizedTest
  @EnumSource(Stores.Kind.class)
  void strongReadsBesideAWriterNeverWaitForAnInterval(Stores.Kind kind) throws Exception {
    AtomicBoolean ended = new AtomicBoolean();
    Path own = Files.createDirectory(folder.resolve("one"));
    try (OneProcess one = OneProcess.start(kind, HOURLY, own)) {
      SmallCollection rows = SmallCollection.load(one, "rows");
      Thread writer =
          Thread.ofVirtual()
              .start(() -> {
                for (long key = 0; !ended.get(); key++) {
                  rows.insert(key, 1).join();
                }
              });
      try {
        for (int i = 0; i < 2000; i++) {
          assertThat(rows.holds(-1, ConsistencyLevel.STRONG)).isFalse();
        }
      } finally {
        ended.set(true);
        writer.join();
      }
    }
  }
}
