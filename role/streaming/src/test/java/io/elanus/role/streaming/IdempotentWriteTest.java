package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.delete;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.write;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.service.StreamingService.AppendReply;
import io.elanus.wire.service.StreamingService.AppendResult;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Clients' writes whose append a proxy tries again because it doesn't know what became of it.
final class IdempotentWriteTest {
  private static final WriteHeader FIRST = new WriteHeader(7, 1, 1);

  private final StreamingHarness h = new StreamingHarness();

  @AfterEach
  void noFaults() {
    h.close();
  }

  private static WalMessage[] upsert(WriteHeader name, long key) {
    return new WalMessage[] {write(name, delete(1, key)), write(name, insert(1, key, 1))};
  }

  @Test
  void isAnsweredWithItsFirstResultOnceThatIsDurable() {
    h.open().createCollection(1);
    h.log.holdAnswers();
    CompletableFuture<AppendReply> first = h.append(true, upsert(FIRST, 1));
    CompletableFuture<AppendReply> whileInFlight = h.append(true, upsert(FIRST, 1));
    h.threads.pump();
    assertThat(whileInFlight).isNotDone();
    h.log.release();
    h.threads.pump();

    List<AppendResult> later = h.appendTxn(upsert(FIRST, 1));

    assertThat(whileInFlight.join()).isEqualTo(first.join());
    assertThat(later).isEqualTo(first.join().results()).hasSize(2);
    assertThat(h.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void isKnownToTheNextOwnerFromTheLog() {
    h.open().createCollection(1);
    h.log.holdAnswers();
    CompletableFuture<AppendReply> unanswered = h.append(true, upsert(FIRST, 1));
    h.threads.pump();
    assertThat(h.log.heldCount()).isEqualTo(1);

    h.crash();
    h.log.release();
    h.appendTxn(upsert(FIRST, 1));

    assertThat(unanswered).isNotDone();
    assertThat(h.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void isKnownToTheNextOwnerFromTheStoredState() {
    h.open().createCollection(1);
    List<AppendResult> first = h.appendTxn(upsert(FIRST, 1));
    h.threads.advance(Duration.ofSeconds(15));

    h.crash();

    assertThat(h.appendTxn(upsert(FIRST, 1))).isEqualTo(first);
    assertThat(h.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void isAppendedWhenTheFirstTryFailed() {
    h.open().createCollection(1);
    h.log.failNextAppends(1, DbException.of(ErrorCode.IO_FAILED, "disk").asRetriable());
    assertThatThrownBy(() -> h.appendTxn(upsert(FIRST, 1))).hasMessageContaining("disk");

    h.appendTxn(upsert(FIRST, 1));

    assertThat(h.readAll(1).insertedKeys()).containsExactly(1L);
  }

  @Test
  void isRefusedWhenItComesAfterItsWriterHasSettledIt() {
    h.open().createCollection(1);
    h.appendTxn(upsert(FIRST, 1));
    h.appendTxn(upsert(new WriteHeader(7, 3, 3), 3));
    h.appendTxn(upsert(new WriteHeader(8, 1, 1), 4));

    for (long sequence = 1; sequence < 3; sequence++) {
      WriteHeader late = new WriteHeader(7, sequence, 1);
      assertThatThrownBy(() -> h.appendTxn(upsert(late, 1)))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.CANCELED));
    }
    assertThat(h.readAll(1).insertedKeys()).containsExactly(1L, 3L, 4L);
  }
}
