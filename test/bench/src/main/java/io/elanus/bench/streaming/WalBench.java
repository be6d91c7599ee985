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
public final class WalBench {
  private static final int RECORD_BYTES = 1024;
  private static final int REPLAYS = 20;

  /// The WAL's framing overhead per record.
  private static final int FRAME_BYTES = 24;

  private static final PChannel CHANNEL = new PChannel("bench_0");

  private WalBench() {}

  public static void main(String[] args) throws Exception {
    int writers = args.length > 0 ? Integer.parseInt(args[0]) : 64;
    int seconds = args.length > 1 ? Integer.parseInt(args[1]) : 3;
    int rounds = args.length > 2 ? Integer.parseInt(args[2]) : 5;
    Path directory = Files.createTempDirectory(Path.of("."), "bench-");
    SyncRecordingDirectory recorder =
        new SyncRecordingDirectory(LocalDirectory.openOrCreate(directory.resolve("wal")));
    RocksDB.loadLibrary();
    try (SystemThreads threads =
            new SystemThreads("bench", (source, error) -> System.err.println(source + error));
        EmbeddedWal wal = new EmbeddedWal(recorder, threads, EmbeddedWalOptions.DEFAULT);
        Options options = new Options().setCreateIfMissing(true);
        RocksDB rocks = RocksDB.open(options, directory.resolve("rocks").toString())) {
      WalLog log = wal.open(CHANNEL, /* term= */ 1, WalOpenOptions.DEFAULT).get();
      double[] walRates = new double[rounds];
      double[] recordsPerSync = new double[rounds];
      double[] ratioToRaw = new double[rounds];
      double[] ratioToRocksDb = new double[rounds];
      measureWal(log, ThreadKind.VIRTUAL, writers, /* seconds= */ 2); // Warm-up.

      for (int round = 0; round < rounds; round++) {
        recorder.drainSizes();
        walRates[round] = measureWal(log, ThreadKind.VIRTUAL, writers, seconds);
        List<Integer> sizes = recorder.drainSizes();
        recordsPerSync[round] = walRates[round] * seconds / sizes.size();
        ratioToRaw[round] =
            walRates[round] / measureRawFsync(directory.resolve("bare"), sizes, seconds);
        ratioToRocksDb[round] =
            measureWal(log, ThreadKind.PLATFORM, writers, seconds)
                / measureRocksDb(rocks, writers, seconds);
      }
      BenchReport.print(
          "WAL, " + writers + " writers of 1 KB", BenchReport.quantile(walRates, 0.5), "records/s");
      BenchReport.print("records per fsync", BenchReport.quantile(recordsPerSync, 0.5), "");
      BenchReport.printAtLeast(
          "WAL / raw write and fsync loop", BenchReport.quantile(ratioToRaw, 0.5), "x", 0.8);
      BenchReport.printAtLeast(
          "WAL / synchronous RocksDB puts", BenchReport.quantile(ratioToRocksDb, 0.5), "x", 1.5);
      double[] replays = new double[REPLAYS];
      for (int i = 0; i < REPLAYS; i++) {
        replays[i] = measureReplay(log);
      }
      double warm = BenchReport.quantile(Arrays.copyOfRange(replays, REPLAYS / 2, REPLAYS), 0.5);
      BenchReport.printAtLeast("replay from a warm cache", warm, "GB/s", 1);
    } finally {
      LocalDirectory.deleteTree(directory);
    }
  }

  private enum ThreadKind {
    VIRTUAL,
    PLATFORM
  }

  /// Returns the writes per second of threads that each call the blocking `write` in a loop.
  private static double measureWriters(ThreadKind kind, int writers, int seconds, Callable<?> write)
      throws Exception {
    long deadline = System.nanoTime() + seconds * 1_000_000_000L;
    long written = 0;
    try (ExecutorService pool =
        kind == ThreadKind.VIRTUAL
            ? Executors.newVirtualThreadPerTaskExecutor()
            : Executors.newFixedThreadPool(writers)) {
      List<Future<Long>> counts = new ArrayList<>();
      for (int i = 0; i < writers; i++) {
        counts.add(
            pool.submit(() -> {
              long count = 0;
              while (System.nanoTime() < deadline) {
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

  private static double measureWal(WalLog log, ThreadKind kind, int writers, int seconds)
      throws Exception {
    byte[] record = new byte[RECORD_BYTES];
    return measureWriters(
        kind, writers, seconds, () -> log.append(List.of(ByteBuffer.wrap(record))).join());
  }

  private static double measureRocksDb(RocksDB rocks, int writers, int seconds) throws Exception {
    byte[] value = new byte[RECORD_BYTES];
    AtomicLong keys = new AtomicLong();
    try (WriteOptions sync = new WriteOptions().setSync(true)) {
      return measureWriters(
          ThreadKind.PLATFORM,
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
  private static double measureRawFsync(Path file, List<Integer> sizes, int seconds)
      throws IOException {
    ByteBuffer bytes = ByteBuffer.allocateDirect(Collections.max(sizes));
    long deadline = System.nanoTime() + seconds * 1_000_000_000L;
    long written = 0;
    try (FileChannel out =
        FileChannel.open(
            file,
            StandardOpenOption.CREATE,
            StandardOpenOption.TRUNCATE_EXISTING,
            StandardOpenOption.WRITE)) {
      for (int i = 0; System.nanoTime() < deadline; i++) {
        int size = sizes.get(i % sizes.size());
        out.write(bytes.clear().limit(size));
        out.force(false);
        written += size;
      }
    }
    return (double) written / (RECORD_BYTES + FRAME_BYTES) / seconds;
  }

  /// Reads the whole log and returns the throughput in GB/s.
  private static double measureReplay(WalLog log) {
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
