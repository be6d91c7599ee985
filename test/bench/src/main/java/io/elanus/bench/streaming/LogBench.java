package io.elanus.bench.streaming;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.engine.log.embedded.EmbeddedWal;
import io.elanus.engine.log.embedded.EmbeddedWalOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicLong;
import org.rocksdb.Options;
import org.rocksdb.RocksDB;
import org.rocksdb.WriteOptions;

/// Measures the embedded WAL's group commit and replay throughput. Each writer appends a 1 KB
/// record and waits until it is durable. The WAL alternates with two baselines: a raw write and
/// fsync loop that repeats the WAL's batch sizes, and synchronous RocksDB puts.
///
/// The comparison with the raw loop uses virtual threads, so that OS thread wake-ups do not
/// dominate. The comparison with RocksDB uses platform threads on both sides, because RocksDB
/// blocks in native code.
///
/// Usage: `WalBench [writers] [seconds] [rounds]`; the defaults are 64, 3 and 5.
public final class LogBench {
  private static final int RECORD = 1024;
  private static final int REPLAYS = 20;

  /// The WAL's framing overhead per record.
  private static final int FRAME = 24;

  private static final PChannel CHANNEL = new PChannel("bench_0");

  private LogBench() {}

  public static void main(String[] args) throws Exception {
    int writers = args.length > 0 ? Integer.parseInt(args[0]) : 64;
    int seconds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    int rounds = args.length > 2 ? Integer.parseInt(args[2]) : 5;
    Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    GroupSizes groups = new GroupSizes(LocalDirectory.openOrCreate(directory.resolve("wal")));
    RocksDB.loadLibrary();
    try (SystemThreads threads =
            new SystemThreads("bench", (where, fault) -> System.err.println(where + fault));
        EmbeddedWal wal = new EmbeddedWal(groups, threads, EmbeddedWalOptions.DEFAULT);
        Options options = new Options().setCreateIfMissing(true);
        RocksDB rocks = RocksDB.open(options, directory.resolve("rocks").toString())) {
      WalLog log = wal.open(CHANNEL, 1, WalOpenOptions.DEFAULT).get();
      double[] own = new double[rounds];
      double[] group = new double[rounds];
      double[] toBare = new double[rounds];
      double[] toRocks = new double[rounds];
      log(log, Writers.VIRTUAL, writers, 2);
      for (int round = 0; round < rounds; round++) {
        groups.take();
        own[round] = log(log, Writers.VIRTUAL, writers, seconds);
        List<Integer> sizes = groups.take();
        group[round] = own[round] * seconds / sizes.size();
        toBare[round] = own[round] / bare(directory.resolve("bare"), sizes, seconds);
        toRocks[round] =
            log(log, Writers.PLATFORM, writers, seconds) / rocks(rocks, writers, seconds);
      }
      Report.line("WAL, " + writers + " writers of 1 KB", Report.quantile(own, 0.5), "records/s");
      Report.line("records per fsync", Report.quantile(group, 0.5), "");
      Report.printAtLeast("WAL / raw write and fsync loop", Report.quantile(toBare, 0.5), "x", 0.8);
      Report.printAtLeast(
          "WAL / synchronous RocksDB puts", Report.quantile(toRocks, 0.5), "x", 1.5);
      double[] replays = new double[REPLAYS];
      for (int i = 0; i < REPLAYS; i++) {
        replays[i] = replay(log);
      }
      double warm = Report.quantile(Arrays.copyOfRange(replays, REPLAYS / 2, REPLAYS), 0.5);
      Report.printAtLeast("replay from a warm cache", warm, "GB/s", 1);
    } finally {
      OneProcess.delete(directory);
    }
  }

  private enum Writers {
    VIRTUAL,
    PLATFORM
  }

  /// Returns the writes per second of threads that each call the blocking `write` in a loop.
  private static double each(Writers kind, int writers, int seconds, Callable<?> write)
      throws Exception {
    long until = System.nanoTime() + seconds * 1_000_000_000L;
    long written = 0;
    try (ExecutorService pool =
        kind == Writers.VIRTUAL
            ? Executors.newVirtualThreadPerTaskExecutor()
            : Executors.newFixedThreadPool(writers)) {
      List<Future<Long>> counts = new ArrayList<>();
      for (int i = 0; i < writers; i++) {
        counts.add(
            pool.submit(() -> {
              long count = 0;
              while (System.nanoTime() < until) {
                write.call();
                count++;
              }
              return count;
            }));
      }
      for (Future<Long> count : counts) {
        written += count.get();
      }
    }
    return (double) written / seconds;
  }

  private static double log(WalLog log, Writers kind, int writers, int seconds) throws Exception {
    byte[] record = new byte[RECORD];
    return each(kind, writers, seconds, () -> log.append(List.of(ByteBuffer.wrap(record))).join());
  }

  private static double rocks(RocksDB rocks, int writers, int seconds) throws Exception {
    byte[] value = new byte[RECORD];
    AtomicLong keys = new AtomicLong();
    try (WriteOptions sync = new WriteOptions().setSync(true)) {
      return each(
          Writers.PLATFORM,
          writers,
          seconds,
          () -> {
            byte[] key = ByteBuffer.allocate(8).putLong(keys.incrementAndGet()).array();
            rocks.put(sync, key, value);
            return true;
          });
    }
  }

  /// Writes and syncs batches of the given sizes on one thread, and returns the equivalent number
  /// of records per second.
  private static double bare(Path file, List<Integer> sizes, int seconds) throws IOException {
    ByteBuffer bytes = ByteBuffer.allocateDirect(Collections.max(sizes));
    long until = System.nanoTime() + seconds * 1_000_000_000L;
    long written = 0;
    try (FileChannel out =
        FileChannel.open(
            file,
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE)) {
      for (int i = 0; System.nanoTime() < until; i++) {
        int size = sizes.get(i % sizes.size());
        out.write(bytes.clear().limit(size));
        out.force(false);
        written += size;
      }
    }
    return (double) written / (RECORD + FRAME) / seconds;
  }

  /// Reads the whole log and returns the throughput in GB/s.
  private static double replay(WalLog log) {
    long bytes = 0;
    long start = System.nanoTime();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        for (WalRecord record : batch) {
          bytes += record.length();
        }
      }
    }
    return bytes / 1e9 / ((System.nanoTime() - start) / 1e9);
  }
}
