package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.DelegatorService.UnwatchShard;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Runs reads concurrently with writes, flushes, handoffs, compactions and restarts. Every read
/// must return each row visible at its timestamp exactly once.
///
/// [TestShard] provides the shard. `insert` takes a segment id and `Row(key, tag, x)` values: the
/// tag tells versions of a key apart, and the vector is `(x, 0)`. Results are written as `key:tag`.
/// `threads.pump()` runs all queued tasks.
class HandoffStressTest {
  /// The version history of every key, which gives the expected rows at any timestamp.
  private static final class Model {
    /// A version of a key that is visible at the timestamps `[from, to)`.
    private record Version(long tag, long from, long to) {}

    private final TreeMap<Long, List<Version>> keys = new TreeMap<>();

    synchronized void put(long key, long tag, long tick) {
      remove(key, tick);
      keys.computeIfAbsent(key, k -> new ArrayList<>()).add(new Version(tag, tick, Long.MAX_VALUE));
    }

    synchronized void remove(long key, long tick) {
      List<Version> versions = keys.get(key);
      if (versions != null) {
        versions.replaceAll(
            v -> v.to == Long.MAX_VALUE && v.from < tick ? new Version(v.tag, v.from, tick) : v);
      }
    }

    synchronized List<String> rowsAt(long ts) {
      List<String> rows = new ArrayList<>();
      keys.forEach((key, versions) -> {
        for (Version v : versions) {
          if (v.from <= ts && ts < v.to) {
            rows.add(key + ":" + v.tag);
          }
        }
      });
      return rows;
    }
  }

  /// Performs the steps of the writer, the flusher and the coordinator.
  private static final class Workload {
    final TestShard shard;
    final Rng rng;
    final Model model = new Model();

    /// The ids of the growing segments that accept inserts.
    final List<Long> open = new ArrayList<>();

    final TreeMap<Long, List<Row>> sealedRows = new TreeMap<>();
    final TreeMap<Long, List<Long>> sealedTs = new TreeMap<>();
    MessageId checkpoint = new MessageId(0);
    long nextSegment = 1;
    long nextTag = 1;

    /// The time tick of the last completed write.
    volatile HybridTs acknowledged;

    Workload(TestShard shard, Rng rng) {
      this.shard = shard;
      this.rng = rng;
      this.acknowledged = shard.tail.lastTick();
      open.add(nextSegment++);
    }

    /// Upserts or deletes a few of 60 keys in one transaction, in both the shard and the model.
    void write() {
      List<Long> deleted = new ArrayList<>();
      List<Row> rows = new ArrayList<>();
      for (int i = 0; i < 1 + rng.nextInt(6); i++) {
        long key = rng.nextInt(60);
        deleted.add(key);
        if (rng.nextInt(4) != 0 && rows.stream().noneMatch(r -> r.key() == key)) {
          rows.add(new Row(key, nextTag++, rng.nextInt(100)));
        }
      }
      synchronized (model) {
        HybridTs tick =
            shard.append(deleted, open.get(rng.nextInt(open.size())), rows.toArray(new Row[0]));
        deleted.forEach(key -> model.remove(key, tick.value()));
        rows.forEach(row -> model.put(row.key(), row.tag(), tick.value()));
        acknowledged = tick;
      }
    }

    /// Seals and persists a growing segment without adding it to the view.
    @Nullable SegmentMeta flush() {
      long id = open.remove(0);
      open.add(nextSegment++);
      if (!shard.growing.containsKey(new SegmentId(id))) {
        return null;
      }
      SegmentMeta meta = shard.flush(id);
      sealedRows.put(id, Objects.requireNonNull(shard.growing.remove(new SegmentId(id))));
      sealedTs.put(id, Objects.requireNonNull(shard.growingTs.remove(new SegmentId(id))));
      return meta;
    }

    /// Merges two sealed segments and removes them from the next view.
    @Nullable SegmentMeta compact() {
      if (shard.viewSegments.size() < 2) {
        return null;
      }
      List<Row> rows = new ArrayList<>();
      List<Long> ts = new ArrayList<>();
      List<ViewSegment> inputs = new ArrayList<>(shard.viewSegments.subList(0, 2));
      for (ViewSegment input : inputs) {
        rows.addAll(Objects.requireNonNull(sealedRows.get(input.segment().value())));
        ts.addAll(Objects.requireNonNull(sealedTs.get(input.segment().value())));
      }
      long id = 1_000_000 + nextSegment++;
      sealedRows.put(id, rows);
      sealedTs.put(id, ts);
      shard.viewSegments.removeAll(inputs);
      inputs.forEach(input -> shard.replaced.add(input.segment()));
      return shard.write(id, rows, ts);
    }

    void addToView(SegmentMeta meta) {
      shard.viewSegments.add(new ViewSegment(meta.id(), TestShard.NODE));
    }
  }

  private static void check(Workload workload, ReadResponse response) {
    long readTs = response.cost().readTs().value();
    if (response instanceof ReadResponse.Counted counted) {
      // Counts do not deduplicate by key, so they expose duplicated rows.
      assertThat(counted.rows()).isEqualTo(workload.model.rowsAt(readTs).size());
    } else {
      assertThat(TestShard.rowsOf(response)).isEqualTo(workload.model.rowsAt(readTs));
    }
  }

  /// Starts a count or a query. Some use a past snapshot, or the guarantee 1, which is always met.
  private static CompletableFuture<ReadResponse> randomRead(Workload workload, Rng rng) {
    HybridTs acknowledged = workload.acknowledged;
    HybridTs fixed =
        rng.nextInt(4) == 0 ? new HybridTs(acknowledged.value() - rng.nextInt(30)) : null;
    HybridTs guarantee = rng.nextInt(3) == 0 ? new HybridTs(1) : acknowledged;
    return rng.nextInt(3) == 0
        ? workload.shard.count(guarantee)
        : workload.shard.query("", guarantee, fixed, Deadline.NONE);
  }

  @Test
  void seededInterleavingsReturnEachRowOnce() {
    Seeds.forEach("hand-over", 60, HandoffStressTest::runInterleaved);
  }

  private static void runInterleaved(Rng rng) {
    TestThreads threads = new TestThreads(rng.split("threads"));
    Workload workload = new Workload(new TestShard(threads), rng);
    TestShard shard = workload.shard;
    threads.await(shard.watch(new MessageId(0)));
    List<CompletableFuture<ReadResponse>> reads = new ArrayList<>();
    for (int step = 0; step < 150; step++) {
      switch (rng.nextInt(12)) {
        case 0 -> {
          SegmentMeta meta = workload.flush();
          if (meta != null) {
            handOffDuringWrites(threads, workload, meta);
          }
        }
        case 1 -> {
          SegmentMeta meta = workload.compact();
          if (meta != null) {
            shard.storeDeletes();
            handOffDuringWrites(threads, workload, meta);
          }
        }
        case 2 -> {
          if (rng.nextInt(4) == 0) {
            threads.await(
                shard.delegators.unwatch(
                    CallContext.background("unwatch"),
                    new UnwatchShard(
                        TestShard.VCHANNEL, DelegatorService.ALL_REPLICAS, /* version= */ 0)));
            threads.await(shard.watch(workload.checkpoint));
          }
        }
        case 3, 4, 5 -> reads.add(randomRead(workload, rng));
        default -> workload.write();
      }
      for (int i = rng.nextInt(6); i > 0; i--) {
        threads.step();
      }
    }
    threads.pump();
    for (CompletableFuture<ReadResponse> read : reads) {
      // Reads may fail during a restart. A real caller would retry them.
      if (!read.isCompletedExceptionally()) {
        check(workload, threads.await(read));
      }
    }
    check(workload, threads.await(shard.query(workload.acknowledged)));
    threads.close();
  }

  /// Loads a segment and switches to a view that contains it, interleaved with writes.
  private static void handOffDuringWrites(
      TestThreads threads, Workload workload, SegmentMeta meta) {
    CompletableFuture<?> loaded = workload.shard.load(TestShard.NODE, meta);
    while (!loaded.isDone()) {
      if (workload.rng.nextInt(3) == 0) {
        workload.write();
      }
      threads.step();
    }
    loaded.join();
    workload.addToView(meta);
    CompletableFuture<?> updated = workload.shard.updateView();
    for (int i = workload.rng.nextInt(4); i > 0; i--) {
      threads.step();
      workload.write();
    }
    threads.await(updated);
    if (workload.rng.nextInt(2) == 0) {
      threads.await(workload.shard.query(workload.acknowledged));
    }
  }

  @Test
  void concurrentReadsReturnEachRowOnceDuringHandoff() throws Exception {
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    AtomicBoolean stop = new AtomicBoolean();
    AtomicInteger reads = new AtomicInteger();
    try (Threads threads =
        new SystemThreads("test", (component, fault) -> failure.compareAndSet(null, fault))) {
      Workload workload = new Workload(new TestShard(threads), new Rng(99));
      workload.shard.watch(new MessageId(0)).get(2, TimeUnit.MINUTES);
      List<Thread> readers = new ArrayList<>();
      for (int r = 0; r < 3; r++) {
        Rng rng = new Rng(r);
        Thread reader =
            new Thread(() -> {
              try {
                while (!stop.get() && failure.get() == null) {
                  check(workload, randomRead(workload, rng).get(2, TimeUnit.MINUTES));
                  reads.incrementAndGet();
                }
              } catch (Throwable e) {
                failure.compareAndSet(null, e);
              }
            });
        readers.add(reader);
        reader.start();
      }
      for (int step = 0; (step < 1500 || reads.get() < 300) && failure.get() == null; step++) {
        runStep(workload, step);
      }
      stop.set(true);
      for (Thread reader : readers) {
        reader.join();
      }
    }
    assertThat(failure.get()).isNull();
    assertThat(reads.get()).isGreaterThanOrEqualTo(300);
  }

  /// Writes, and hands off a flushed segment every 40 steps and a compacted one every 90.
  private static void runStep(Workload workload, int step) throws Exception {
    workload.write();
    SegmentMeta meta = null;
    if (step % 40 == 7) {
      meta = workload.flush();
    } else if (step % 90 == 11) {
      meta = workload.compact();
    }
    if (meta != null) {
      if (step % 2 == 0) {
        workload.shard.storeDeletes();
      }
      CompletableFuture<?> loaded = workload.shard.load(TestShard.NODE, meta);
      workload.write();
      loaded.get(2, TimeUnit.MINUTES);
      workload.addToView(meta);
      CompletableFuture<?> updated = workload.shard.updateView();
      workload.write();
      updated.get(2, TimeUnit.MINUTES);
    }
  }
}
