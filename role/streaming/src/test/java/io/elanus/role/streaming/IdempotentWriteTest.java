package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.withWriteHeader;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests the deduplication of writes that a proxy retries after an unknown outcome (rule W-12).
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; messages read `insert(collection, firstKey, count)` and
/// `delete(collection, keys...)`.
final class IdempotentWriteTest {
  private static final WriteHeader FIRST =
      new WriteHeader(/* writer= */ 7, /* sequence= */ 1, /* settled= */ 1);

  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private static WalMessage[] upsert(WriteHeader header, long key) {
    return new WalMessage[] {
      withWriteHeader(header, delete(1, key)), withWriteHeader(header, insert(1, key, 1))
    };
  }

  @Test
  void retryReturnsOriginalResultOnceDurable() {
    harness.open().createCollection(1);
    harness.log.holdCompletions();
    CompletableFuture<AppendResponse> first = harness.append(/* atomic= */ true, upsert(FIRST, 1));
    CompletableFuture<AppendResponse> whileInFlight =
        harness.append(/* atomic= */ true, upsert(FIRST, 1));
    harness.threads.pump();
    assertThat(whileInFlight).isNotDone();
    harness.log.release();
    harness.threads.pump();

    List<AppendResult> later = harness.appendTxn(upsert(FIRST, 1));

    assertThat(whileInFlight.join()).isEqualTo(first.join());
    assertThat(later).isEqualTo(first.join().results()).hasSize(2);
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void nextOwnerDeduplicatesFromLog() {
    harness.open().createCollection(1);
    harness.log.holdCompletions();
    CompletableFuture<AppendResponse> unacknowledged =
        harness.append(/* atomic= */ true, upsert(FIRST, 1));
    harness.threads.pump();
    assertThat(harness.log.heldCount()).isEqualTo(1);

    harness.crash();
    harness.log.release();
    harness.appendTxn(upsert(FIRST, 1));

    assertThat(unacknowledged).isNotDone();
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void nextOwnerDeduplicatesFromCheckpoint() {
    harness.open().createCollection(1);
    List<AppendResult> first = harness.appendTxn(upsert(FIRST, 1));
    // The channel state is checkpointed every 10 seconds.
    harness.threads.advance(Duration.ofSeconds(15));

    harness.crash();

    assertThat(harness.appendTxn(upsert(FIRST, 1))).isEqualTo(first);
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void appendsRetryOfFailedWrite() {
    harness.open().createCollection(1);
    harness.log.failNextAppends(
        1, DbException.withMessagePrefix(ErrorCode.IO_FAILED, "disk").asRetriable());
    assertThatThrownBy(() -> harness.appendTxn(upsert(FIRST, 1))).hasMessageContaining("disk");

    harness.appendTxn(upsert(FIRST, 1));

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void rejectsRetryOfSettledWrite() {
    harness.open().createCollection(1);
    harness.appendTxn(upsert(FIRST, 1));
    // Writer 7 declares its sequences below 3 settled, which does not affect writer 8.
    harness.appendTxn(upsert(new WriteHeader(7, 3, 3), 3));
    harness.appendTxn(upsert(new WriteHeader(8, 1, 1), 4));

    for (long sequence = 1; sequence < 3; sequence++) {
      WriteHeader late = new WriteHeader(7, sequence, 1);
      assertThatThrownBy(() -> harness.appendTxn(upsert(late, 1)))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.CANCELED));
    }
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 3L, 4L);
  }
}
