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

final class BackpressureTest {
  private static final int ROWS = 10_000;

  private final FlusherTest.FullDisk disk = new FlusherTest.FullDisk();
  private final StreamingHarness h =
      new StreamingHarness().withObjects(disk).withMemory(8, 8).open();
  private long acknowledged;

  @BeforeEach
  void createCollections() {
    h.createCollection(1);
    h.createCollection(2);
  }

  @AfterEach
  void checkFaults() {
    h.close();
  }

  private CompletableFuture<?> write() {
    return h.append(false, insert(1, acknowledged, ROWS)).thenRun(() -> acknowledged += ROWS);
  }

  private CompletableFuture<?> writeUntilBlocked() {
    disk.full = true;
    for (int i = 0; i < 100; i++) {
      CompletableFuture<?> write = write();
      h.threads.pump();
      if (!write.isDone()) {
        return write;
      }
    }
    throw new AssertionError("the writer was never slowed down");
  }

  private void assertEverythingIsFlushed() {
    h.appendOne(manualFlush(1));
    h.threads.advance(Duration.ofSeconds(20));
    assertThat(h.coord.segments.values().stream().mapToLong(s -> s.stats().rows()).sum())
        .isEqualTo(acknowledged);
  }

  private static DbException errorOf(CompletableFuture<?> failed) {
    return WireStatus.classify(failed.exceptionNow());
  }

  @Test
  void aWriterWaitsForTheFlusherAndContinues() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    disk.full = false;
    h.threads.advance(Duration.ofSeconds(20));

    assertThat(blocked).isCompleted();
    assertEverythingIsFlushed();
    assertThat(h.memory.reservedBytes()).isZero();
  }

  @Test
  void aWriterThatWaitsTooLongGetsARetriableErrorAndWritesNothing() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    h.threads.advance(Duration.ofSeconds(61));

    assertThat(errorOf(blocked).code()).isEqualTo(ErrorCode.RATE_LIMIT);
    assertThat(errorOf(blocked).isRetriable()).isTrue();
    disk.full = false;
    assertEverythingIsFlushed();
  }

  @Test
  void otherCollectionsDeletesAndDdlPassABlockedWriter() {
    CompletableFuture<?> blocked = writeUntilBlocked();
    h.appendOne(insert(2, 1, 1));
    h.appendOne(delete(1, 5));
    h.createCollection(3);

    assertThat(blocked).isNotDone();
  }

  @Test
  void writesFlushesAndRecoveryProceedWhileOthersHoldAllMemory() {
    h.memory.pool(MemoryUse.WAL).open("others").force(8 << 20);
    h.memory.pool(MemoryUse.SEGMENTS).open("others").force(8 << 20);
    disk.full = true;
    h.threads.await(
        CompletableFuture.allOf(
            Stream.generate(this::write).limit(5).toArray(CompletableFuture[]::new)));
    for (int i = 0; i < 20; i++) {
      h.appendTxn(insert(1, i, 1000), delete(1, -i), insert(1, i, 1));
      h.appendOne(manualFlush(1));
      acknowledged += 1001;
    }
    disk.full = false;
    h.crash();

    assertEverythingIsFlushed();
  }

  @Test
  void anAppendThatCanNeverFitNamesTheSetting() {
    DbException error = errorOf(h.append(false, insert(1, 0, 30 * ROWS)));

    assertThat(error).hasMessageContaining(MemoryBudget.SETTING);
    assertThat(error.isRetriable()).isFalse();
  }

  @Test
  void onlyNewSegmentsAreRejectedWhileMetadataIsFull() {
    h.appendOne(insert(1, 1, 1));
    h.memory.pool(MemoryUse.METADATA).open("segments").force(8 << 20);
    CompletableFuture<?> rejected = h.append(false, insert(2, 1, 1));
    h.appendOne(insert(1, 2, 1));

    assertThat(errorOf(rejected).code()).isEqualTo(ErrorCode.RATE_LIMIT);
  }

  @Test
  void deletesAreFlushedWhenTheyTakeTooMuchMemory() {
    h.appendOne(delete(1, new long[50_000]));
    h.threads.pump();

    assertThat(h.coord.deltas).hasSize(1);
    assertThat(h.memory.reservedBytes()).isZero();
  }

  @Test
  void droppingACollectionFreesItsBuffers() {
    h.appendTxn(insert(1, 1, 2 * ROWS), delete(1, 1));
    h.threads.pump();
    assertThat(h.memory.reservedBytes()).isPositive();

    h.appendOne(drop(1));
    h.threads.pump();
    assertThat(h.memory.reservedBytes()).isZero();
  }
}
