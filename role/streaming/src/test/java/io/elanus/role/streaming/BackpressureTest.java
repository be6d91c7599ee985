package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.drop;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests the admission of writes when memory is short or the flusher lags.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class BackpressureTest {
  private static final int ROWS = 10_000;

  private final FlusherTest.FullDisk disk = new FlusherTest.FullDisk();
  private final StreamingHarness harness =
      new StreamingHarness()
          .withObjects(disk)
          .withMemory(/* heapMb= */ 8, /* offHeapMb= */ 8)
          .open();
  private long acknowledged;

  @BeforeEach
  void createCollections() {
    harness.createCollection(1);
    harness.createCollection(2);
  }

  @AfterEach
  void checkFaults() {
    harness.close();
  }

  private CompletableFuture<?> write() {
    return harness
        .append(/* atomic= */ false, insert(1, acknowledged, ROWS))
        .thenRun(() -> acknowledged += ROWS);
  }

  /// Stalls the flusher with a full disk, writes to collection 1 and returns the first write that
  /// waits.
  private CompletableFuture<?> writeUntilBlocked() {
    disk.full = true;
    for (int i = 0; i < 100; i++) {
      CompletableFuture<?> write = write();
      harness.threads.pump();
      if (!write.isDone()) {
        return write;
      }
    }
    throw new AssertionError("the writer was never slowed down");
  }

  private void assertEverythingIsFlushed() {
    harness.appendOne(manualFlush(1));
    harness.threads.advance(Duration.ofSeconds(20));
    assertThat(harness.coord.segments.values().stream().mapToLong(s -> s.stats().rows()).sum())
        .isEqualTo(acknowledged);
  }

  private static DbException errorOf(CompletableFuture<?> failed) {
    return WireStatus.classify(failed.exceptionNow());
  }

  @Test
  void writerResumesWhenFlusherCatchesUp() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    disk.full = false;
    harness.threads.advance(Duration.ofSeconds(20));

    assertThat(blocked).isCompleted();
    assertEverythingIsFlushed();
    assertThat(harness.memory.reservedBytes()).isZero();
  }

  @Test
  void blockedWriteTimesOutRetriablyWithoutWriting() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    // A write waits at most 60 seconds for admission.
    harness.threads.advance(Duration.ofSeconds(61));

    assertThat(errorOf(blocked).code()).isEqualTo(ErrorCode.RATE_LIMIT);
    assertThat(errorOf(blocked).isRetriable()).isTrue();
    disk.full = false;
    assertEverythingIsFlushed();
  }

  @Test
  void otherCollectionsDeletesAndDdlPassABlockedWriter() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    harness.appendOne(insert(2, 1, 1));
    harness.appendOne(delete(1, 5));
    harness.createCollection(3);

    assertThat(blocked).isNotDone();
  }

  @Test
  void writesFlushesAndRecoveryProceedWhileOthersHoldAllMemory() {
    harness.memory.pool(MemoryUse.WAL).open("others").force(8 << 20);
    harness.memory.pool(MemoryUse.SEGMENTS).open("others").force(8 << 20);
    disk.full = true;
    harness.threads.await(
        CompletableFuture.allOf(
            Stream.generate(this::write).limit(5).toArray(CompletableFuture[]::new)));
    for (int i = 0; i < 20; i++) {
      harness.appendTxn(insert(1, i, 1000), delete(1, -i), insert(1, i, 1));
      harness.appendOne(manualFlush(1));
      acknowledged += 1001;
    }
    disk.full = false;
    harness.crash();

    assertEverythingIsFlushed();
  }

  @Test
  void oversizedAppendErrorNamesSetting() {
    DbException error = errorOf(harness.append(/* atomic= */ false, insert(1, 0, 30 * ROWS)));

    assertThat(error).hasMessageContaining(MemoryBudget.SETTING);
    assertThat(error.isRetriable()).isFalse();
  }

  @Test
  void onlyNewSegmentsAreRejectedWhileMetadataIsFull() {
    harness.appendOne(insert(1, 1, 1));
    harness.memory.pool(MemoryUse.METADATA).open("segments").force(8 << 20);
    CompletableFuture<?> rejected = harness.append(/* atomic= */ false, insert(2, 1, 1));
    harness.appendOne(insert(1, 2, 1));

    assertThat(errorOf(rejected).code()).isEqualTo(ErrorCode.RATE_LIMIT);
  }

  @Test
  void deletesAreFlushedWhenTheyTakeTooMuchMemory() {
    harness.appendOne(delete(1, new long[50_000]));
    harness.threads.pump();

    assertThat(harness.coord.deltas).hasSize(1);
    assertThat(harness.memory.reservedBytes()).isZero();
  }

  @Test
  void droppingACollectionFreesItsBuffers() {
    harness.appendTxn(insert(1, 1, 2 * ROWS), delete(1, 1));
    harness.threads.pump();
    assertThat(harness.memory.reservedBytes()).isPositive();

    harness.appendOne(drop(1));
    harness.threads.pump();
    assertThat(harness.memory.reservedBytes()).isZero();
  }
}
