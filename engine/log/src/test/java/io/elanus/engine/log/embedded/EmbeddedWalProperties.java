package io.elanus.engine.log.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.testkit.FaultyDirectory;
import io.elanus.testkit.FaultyDirectory.Crash;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Runs random histories of appends, disk faults, truncations and crashes. Verifies that no
/// acknowledged record is lost, records stay in order, and a crash is never reported as corruption.
class EmbeddedWalProperties {
  private static final PChannel CHANNEL = new PChannel("p");

  @Test
  void acknowledgedRecordsSurviveEveryCrash() {
    Seeds.forEach("wal-crash", 150, rng -> new History(rng).run(30));
  }

  /// One random run: the log under test and the records that it must contain.
  private static final class History {
    private final Rng rng;
    private final FaultyDirectory disk = new FaultyDirectory();
    private final TreeMap<Long, byte[]> acknowledged = new TreeMap<>();
    private final EmbeddedWalOptions options;
    private TestThreads threads;
    private WalLog log;
    private long term;
    private long highWater = -1;
    private long truncatedBefore;

    History(Rng rng) {
      this.rng = rng;
      this.options =
          new EmbeddedWalOptions(
              /* segmentBytes= */ 500 + rng.nextInt(5000),
              /* groupBytes= */ 1 + rng.nextInt(4000),
              /* maxQueuedBytes= */ 1 << 20,
              /* maxRecordBytes= */ 1 << 20,
              /* unsafeNoFsync= */ false);
      this.threads = new TestThreads(rng.split("threads"));
      this.log = open();
    }

    private WalLog open() {
      threads = new TestThreads(rng.split("threads" + term));
      EmbeddedWal wal = new EmbeddedWal(disk, threads, options);
      term++;
      return threads.await(wal.open(CHANNEL, term, new WalOpenOptions(new MessageId(highWater))));
    }

    void run(int steps) {
      for (int i = 0; i < steps; i++) {
        switch (rng.nextInt(8)) {
          case 0, 1, 2, 3 -> appendSome(1 + rng.nextInt(5));
          case 4 -> fault();
          case 5 -> truncate();
          case 6 -> highWater = threads.await(log.persistHighWater()).value();
          default -> crash();
        }
        check();
      }
    }

    private record InFlight(List<byte[]> records, CompletableFuture<List<MessageId>> future) {}

    private List<InFlight> submit(int batches) {
      List<InFlight> inFlight = new ArrayList<>();
      for (int i = 0; i < batches; i++) {
        List<byte[]> records = new ArrayList<>();
        for (int j = 1 + rng.nextInt(3); j > 0; j--) {
          records.add(Seeds.bytes(rng, rng.nextInt(Seeds.oneIn(rng, 5) ? 3000 : 100)));
        }
        inFlight.add(new InFlight(records, log.appendBytes(records)));
      }
      return inFlight;
    }

    private void recordAcks(List<InFlight> inFlight) {
      for (InFlight append : inFlight) {
        if (!append.future().isDone() || append.future().isCompletedExceptionally()) {
          continue;
        }
        List<MessageId> ids = append.future().join();
        for (int i = 0; i < ids.size(); i++) {
          assertThat(acknowledged.put(ids.get(i).value(), append.records().get(i))).isNull();
        }
      }
    }

    private void appendSome(int batches) {
      List<InFlight> inFlight = submit(batches);
      threads.pump();
      assertThat(inFlight).allMatch(append -> append.future().isDone());
      recordAcks(inFlight);
    }

    /// Appends under a random disk fault, then clears the fault.
    private void fault() {
      switch (rng.nextInt(4)) {
        case 0 -> disk.limitFreeSpace(rng.nextInt(3000));
        case 1 -> disk.failForces(1 + rng.nextInt(2));
        case 2 -> disk.failTruncates(1);
        default -> disk.failCreates(1);
      }
      appendSome(2);
      check();
      disk.clearSpaceLimit();
      disk.failForces(0);
      disk.failTruncates(0);
      disk.failCreates(0);
    }

    private void truncate() {
      if (acknowledged.isEmpty()) {
        return;
      }
      long before = acknowledged.firstKey() + rng.nextInt(acknowledged.size() + 1);
      threads.await(log.truncate(new MessageId(before)));
      truncatedBefore = Math.max(truncatedBefore, Math.min(before, log.lastId().value() + 1));
      acknowledged.headMap(Math.max(0, log.firstId().value())).clear();
    }

    private void crash() {
      List<InFlight> inFlight = submit(rng.nextInt(4));
      for (int i = rng.nextInt(3); i > 0; i--) {
        threads.step();
      }
      recordAcks(inFlight);
      boolean skipCrash = Seeds.oneIn(rng, 4);
      if (skipCrash) {
        return;
      }
      Crash[] kinds = Crash.values();
      // Leave a partial write on the disk before the crash.
      disk.limitFreeSpace(rng.nextInt(2000));
      List<InFlight> more = Seeds.oneIn(rng, 2) ? submit(1) : List.of();
      disk.failTruncates(1);
      threads.pump();
      recordAcks(inFlight.stream().filter(append -> !isRecorded(append)).toList());
      recordAcks(more);
      disk.crash(kinds[rng.nextInt(kinds.length)], rng);
      disk.clearSpaceLimit();
      log = open();
    }

    private boolean isRecorded(InFlight append) {
      return append.future().isDone()
          && !append.future().isCompletedExceptionally()
          && (append.future().join().isEmpty()
              || acknowledged.containsKey(append.future().join().getFirst().value()));
    }

    /// Reads the whole log and checks its order, its bounds and every acknowledged record that was
    /// not truncated.
    private void check() {
      TreeMap<Long, byte[]> found = new TreeMap<>();
      long last = -1;
      try (WalReader reader = log.read(MessageId.NONE)) {
        for (List<WalRecord> batch = reader.readBatch(1 + rng.nextInt(5000));
            !batch.isEmpty();
            batch = reader.readBatch(1 + rng.nextInt(5000))) {
          for (WalRecord record : batch) {
            assertThat(record.id().value()).isGreaterThan(last);
            last = record.id().value();
            found.put(last, record.payload());
          }
        }
      }
      assertThat(last).isEqualTo(found.isEmpty() ? -1 : log.lastId().value());
      assertThat(log.firstId().value()).isEqualTo(found.isEmpty() ? -1 : found.firstKey());
      acknowledged
          .tailMap(truncatedBefore)
          .forEach((id, bytes) -> assertThat(found.get(id)).as("record %s", id).isEqualTo(bytes));
      // Unacknowledged records that survived a crash must be retained from now on.
      found.forEach(acknowledged::putIfAbsent);
    }
  }
}
