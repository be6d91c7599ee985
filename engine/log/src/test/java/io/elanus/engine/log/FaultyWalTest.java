package io.elanus.engine.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.engine.log.memory.MemoryWal;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests fault injection, and that the decorator otherwise satisfies the WAL contract.
///
/// The inherited `log(term)` opens the test's log at that term.
class FaultyWalTest extends WalBackendContract {
  private final DbException failure =
      DbException.withMessagePrefix(ErrorCode.IO_FAILED, "injected");
  private final FaultyWal faulty = new FaultyWal(new MemoryWal());

  @Override
  protected WalBackend open() {
    return faulty;
  }

  @Test
  void failedAppendWritesNothing() {
    WalLog log = log(1);
    faulty.failNextAppends(1, failure);

    assertThatThrownBy(() -> threads.await(log.appendBytes(List.of(new byte[1]))))
        .isSameAs(failure);
    assertThat(log.lastId()).isEqualTo(MessageId.NONE);
    assertThat(log.appendBytes(List.of(new byte[1]))).isCompleted();
    assertThat(faulty.appendCount()).isEqualTo(2);
  }

  @Test
  void releasesHeldCompletionsInOrder() {
    WalLog log = log(1);
    faulty.holdCompletions();
    var first = log.appendBytes(List.of(new byte[1]));
    var second = log.appendBytes(List.of(new byte[1]));

    assertThat(faulty.heldCount()).isEqualTo(2);
    assertThat(faulty.releaseOne()).isTrue();
    assertThat(first).isCompleted();
    assertThat(second).isNotDone();
    faulty.release();
    assertThat(second).isCompleted();
    assertThat(faulty.releaseOne()).isFalse();
  }
}
