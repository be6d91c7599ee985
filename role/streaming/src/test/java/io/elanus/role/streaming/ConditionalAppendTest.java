package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.vchannel;
import static io.elanus.role.streaming.StreamingFixtures.withWriteHeader;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.CollectionId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.Precondition;
import io.elanus.wire.service.StreamingService.UnlockKeys;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests appends with a precondition and the key locks that guarantee their progress (rule W-13).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class ConditionalAppendTest {
  private static final Duration LEASE = Duration.ofSeconds(2);

  private final StreamingHarness harness =
      new StreamingHarness().withMemory(/* heapMb= */ 64, /* offHeapMb= */ 64);
  private final Set<Long> attempted = new TreeSet<>();

  @BeforeEach
  void open() {
    harness.open().createCollection(1);
  }

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private static WriteHeader header(long writer) {
    return new WriteHeader(writer, /* sequence= */ 1, /* settled= */ 1);
  }

  private HybridTs currentReadTs() {
    return harness.readAll(1).tick;
  }

  /// Upserts `count` consecutive keys, provided that none was written after `readTs`. A writer's
  /// later calls are retries of its first.
  private CompletableFuture<AppendResponse> update(
      long writer, HybridTs readTs, long firstKey, int count) {
    List<WalMessage> messages =
        List.of(
            withWriteHeader(
                header(writer), delete(1, LongStream.range(firstKey, firstKey + count).toArray())),
            withWriteHeader(header(writer), insert(1, firstKey, count)));
    CompletableFuture<AppendResponse> response =
        harness.node.append(
            StreamingHarness.CONTEXT,
            new AppendRequest(
                vchannel(1),
                messages,
                /* atomic= */ true,
                new Precondition(readTs, LEASE.toMillis(), !attempted.add(writer))));
    harness.threads.pump();
    return response;
  }

  private CompletableFuture<AppendResponse> appendUnconditionally(long writer, WalMessage message) {
    CompletableFuture<AppendResponse> response =
        harness.append(/* atomic= */ false, withWriteHeader(header(writer), message));
    harness.threads.pump();
    return response;
  }

  private static void assertConflict(CompletableFuture<AppendResponse> response) {
    assertThat(response).isCompletedExceptionally();
    assertThat(WireStatus.classify(response.exceptionNow()))
        .extracting("code", "reason")
        .containsExactly(ErrorCode.INCONSISTENT_REQUERY, ErrorReason.WRITE_CONFLICT);
  }

  /// Provokes a conflict, which locks `key` for the retry of `writer`.
  private void lock(long writer, long key) {
    HybridTs stale = currentReadTs();
    harness.appendOne(delete(1, key));
    assertConflict(update(writer, stale, key, 1));
  }

  @Test
  void conflictsWithLaterWritesOfItsOwnKeysOnly() {
    harness.createCollection(2);
    harness.appendOne(insert(1, 3, 1));
    HybridTs readTs = currentReadTs();
    harness.appendOne(insert(1, 1, 1));
    harness.appendOne(delete(1, 2));
    harness.appendOne(insert(2, 3, 1));

    assertConflict(update(1, readTs, 1, 1));
    assertConflict(update(2, readTs, 2, 1));
    assertThat(update(3, readTs, 3, 1)).isCompleted();
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(3L, 1L, 3L);
  }

  @Test
  void conflictsWithAWriteThatIsNotDurableYet() {
    HybridTs readTs = currentReadTs();
    harness.log.holdCompletions();
    assertThat(appendUnconditionally(1, delete(1, 1))).isNotDone();

    assertConflict(update(2, readTs, 1, 1));
  }

  @Test
  void conflictsWithATruncationEvenUnderALock() {
    lock(1, 1);
    HybridTs readTs = currentReadTs();
    harness.appendOne(StreamingFixtures.truncate(9, vchannel(1), 1));

    assertConflict(update(1, readTs, 1, 1));
    assertConflict(update(2, readTs, 2, 1));
    assertThat(update(1, currentReadTs(), 1, 1)).isCompleted();
  }

  @Test
  void conflictsWithTheCommitOfAnImportEvenUnderALock() {
    lock(1, 1);
    HybridTs readTs = currentReadTs();
    Message commit = new Message.CommitImport(/* jobId= */ 7, new CollectionId(1));
    harness.appendOne(StreamingFixtures.broadcast(9, WalMessage.of(vchannel(1), commit)));

    assertConflict(update(1, readTs, 1, 1));
    assertConflict(update(2, readTs, 2, 1));
    assertThat(update(1, currentReadTs(), 1, 1)).isCompleted();
  }

  @Test
  void theNextOwnerRejectsStaleReadsAndRecognizesAppliedWrites() {
    HybridTs readTs = currentReadTs();
    AppendResponse first = update(1, readTs, 1, 1).join();
    harness.crash();

    assertConflict(update(2, readTs, 1, 1));
    assertThat(update(1, readTs, 1, 1)).isCompletedWithValue(first);
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void evictionRejectsAFirstAttemptButNotItsRetry() {
    HybridTs first = currentReadTs();
    harness.appendOne(delete(1, 1));
    evictRecentWrites(100);
    assertConflict(update(1, first, 1, 1));

    HybridTs second = currentReadTs();
    evictRecentWrites(200);
    assertThat(update(1, second, 1, 1)).isCompleted();
  }

  /// Writes 80,000 unrelated keys, more than the 32,768 that the sequencer remembers.
  private void evictRecentWrites(long firstWriter) {
    for (int i = 0; i < 4; i++) {
      assertThat(
              appendUnconditionally(
                  firstWriter + i, delete(1, LongStream.range(1000, 21_000).toArray())))
          .isCompleted();
    }
  }

  @Test
  void writesOfLockedKeysWaitInOrderOfArrival() {
    lock(1, 1);
    CompletableFuture<AppendResponse> batch = update(2, currentReadTs(), 1, 2);
    CompletableFuture<AppendResponse> behindBatch = appendUnconditionally(3, insert(1, 2, 1));
    assertThat(appendUnconditionally(4, insert(1, 9, 1))).isCompleted();
    assertThat(batch).isNotDone();

    assertThat(update(1, currentReadTs(), 1, 1)).isCompleted();
    assertConflict(batch);
    assertThat(behindBatch).isNotDone();
    assertThat(update(2, currentReadTs(), 1, 2)).isCompleted();

    assertThat(behindBatch).isCompleted();
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(9L, 1L, 1L, 2L, 2L);
  }

  @Test
  void expiredLockNeitherBlocksNorProtects() {
    lock(1, 1);
    HybridTs readTs = currentReadTs();
    CompletableFuture<AppendResponse> waiting = appendUnconditionally(2, delete(1, 1));
    assertThat(waiting).isNotDone();

    harness.threads.advance(LEASE.plusMillis(1));

    assertThat(waiting).isCompleted();
    assertConflict(update(1, readTs, 1, 1));
  }

  @Test
  void unlockingAndClosingEndTheWait() {
    lock(1, 1);
    lock(2, 2);
    CompletableFuture<AppendResponse> first = appendUnconditionally(3, delete(1, 1));
    CompletableFuture<AppendResponse> second = appendUnconditionally(4, delete(1, 2));

    harness.threads.await(
        harness.node.unlockKeys(StreamingHarness.CONTEXT, new UnlockKeys(vchannel(1), header(1))));
    harness.threads.pump();
    assertThat(first).isCompleted();
    assertThat(second).isNotDone();

    harness.threads.await(
        harness.node.close(
            StreamingHarness.CONTEXT,
            new StreamingService.CloseChannel(StreamingFixtures.PCHANNEL, harness.term)));
    assertThat(second).isCompletedExceptionally();
  }

  @Test
  void lockHolderBypassesMemoryHeldByWaiters() {
    HybridTs stale = currentReadTs();
    harness.appendOne(delete(1, 1));
    assertConflict(update(1, stale, 1, 10_000));
    HybridTs readTs = currentReadTs();
    harness.memory.pool(MemoryUse.WAL).open("others").force(64 << 20);
    CompletableFuture<AppendResponse> waiting = appendUnconditionally(2, insert(1, 1, 10_000));
    assertThat(waiting).isNotDone();

    assertThat(update(1, readTs, 1, 10_000)).isCompleted();
    assertThat(waiting).isCompleted();
  }
}
