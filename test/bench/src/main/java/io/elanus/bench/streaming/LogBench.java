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

/// The embedded log with many writers of 1 KB records, each waiting for its fsync, beside a bare
/// loop of write and fsync that repeats the very sizes that the log wrote, and beside RocksDB's
/// synced puts by as many threads, in turns; then a replay from a warm cache.
///
/// Writers are virtual threads beside the bare loop, for it is the log that is measured and not how
/// fast the system wakes threads, and platform threads beside RocksDB, which needs them.
///
/// `LogBench [writers=64] [seconds=3] [rounds=5]`
public final class LogBench {
  private static final int RECORD = 1024;
  private static final int REPLAYS = 20;

  /// What the log adds to a record.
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
      Report.line("log, " + writers + " writers of 1 KB", Report.quantile(own, 0.5), "records/s");
      Report.line("records with one fsync", Report.quantile(group, 0.5), "");
      Report.line("log / bare loop of write + fsync", Report.quantile(toBare, 0.5), "x", 0.8, true);
      Report.line("log / RocksDB synced puts", Report.quantile(toRocks, 0.5), "x", 1.5, true);
      double[] replays = new double[REPLAYS];
      for (int i = 0; i < REPLAYS; i++) {
        replays[i] = replay(log);
      }
      double warm = Report.quantile(Arrays.copyOfRange(replays, REPLAYS / 2, REPLAYS), 0.5);
      Report.line("replay from a warm cache", warm, "GB/s", 1, true);
    } finally {
      OneProcess.delete(directory);
    }
  }

  private enum Writers {
    VIRTUAL,
    PLATFORM
  }

  /// Records a second of writers that wait for each record.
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

  /// One thread: the batches of `sizes`, each written and synced. Answers records a second.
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
