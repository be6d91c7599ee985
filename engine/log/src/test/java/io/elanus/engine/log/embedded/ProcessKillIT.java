package io.elanus.engine.log.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Kills a process that writes to the WAL and the metadata store, and verifies that its
/// acknowledged writes survive.
@Timeout(300)
@Tag("full")
class ProcessKillIT {
  private static final PChannel CHANNEL = new PChannel("p");

  @TempDir Path directory;

  /// The child process. Prints each iteration number once both of its writes are acknowledged.
  static final class Writer {
    private Writer() {}

    public static void main(String[] args) throws Exception {
      Path root = Path.of(args[0]);
      SystemThreads threads = new SystemThreads("w", (_, fault) -> fault.printStackTrace());
      MetaStore meta = RocksMetaStore.open(root.resolve("meta"), threads);
      EmbeddedWal wal =
          new EmbeddedWal(
              root.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT.withSegmentBytes(20_000));
      WalLog log = wal.open(CHANNEL, 1, WalOpenOptions.DEFAULT).get();
      for (int i = 0; ; i++) {
        byte[] text = ("record " + i).getBytes(StandardCharsets.UTF_8);
        log.appendBytes(List.of(text, new byte[500])).get();
        meta.txn(Txn.put("last", text)).get();
        System.out.println(i);
      }
    }
  }

  /// Runs a writer, kills it after iteration `killAfter` and returns the last iteration that it
  /// printed.
  private int runAndKill(int killAfter) throws Exception {
    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "--enable-native-access=ALL-UNNAMED",
                "-Xmx128m",
                "-XX:TieredStopAtLevel=1",
                "-cp",
                System.getProperty("java.class.path"),
                Writer.class.getName(),
                directory.toString())
            .redirectError(ProcessBuilder.Redirect.DISCARD)
            .start();
    int acknowledged = -1;
    try (BufferedReader out =
        new BufferedReader(
            new InputStreamReader(process.getInputStream(), StandardCharsets.UTF_8))) {
      for (String line = out.readLine(); line != null; line = out.readLine()) {
        acknowledged = Integer.parseInt(line);
        if (acknowledged == killAfter) {
          // Process.destroyForcibly would also close the stream and lose the last lines.
          process.toHandle().destroyForcibly();
        }
      }
    }
    assertThat(process.waitFor(60, TimeUnit.SECONDS)).isTrue();
    return acknowledged;
  }

  @Test
  void acknowledgedWritesSurviveKill() throws Exception {
    int acknowledged = runAndKill(150);

    assertThat(acknowledged).isGreaterThanOrEqualTo(150);
    try (SystemThreads threads = new SystemThreads("r", (_, fault) -> fault.printStackTrace());
        MetaStore meta = RocksMetaStore.open(directory.resolve("meta"), threads);
        EmbeddedWal wal =
            new EmbeddedWal(directory.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT)) {
      // Iteration i appended the records 2i and 2i + 1.
      WalLog log =
          wal.open(CHANNEL, 2, new WalOpenOptions(new MessageId(2L * acknowledged + 1))).get();
      assertThat(countRecords(log)).isGreaterThanOrEqualTo(2 * (acknowledged + 1));
      byte[] stored = meta.get("last").get().orElseThrow().value();
      String last = new String(stored, StandardCharsets.UTF_8);
      assertThat(Integer.parseInt(last.substring("record ".length())))
          .isBetween(acknowledged, acknowledged + 1);
    }
  }

  private static int countRecords(WalLog log) {
    int count = 0;
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        for (WalRecord record : batch) {
          if (count % 2 == 0) {
            assertThat(new String(record.payload(), StandardCharsets.UTF_8))
                .isEqualTo("record " + count / 2);
          }
          count++;
        }
      }
    }
    return count;
  }
}
