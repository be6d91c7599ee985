package io.elanus.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.StoreIdentity;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Extends the contract for WAL backends that retain their data when reopened.
///
/// The inherited `log(term)` opens the test's log at that term.
public abstract class PersistentWalBackendContract extends WalBackendContract {
  @Test
  void recordsSurviveReopen() {
    WalLog log = log(1);
    List<MessageId> ids = await(append(log, "a", "b"));

    reopen();
    WalLog reopened = await(wal.open(channel(0), 2, new WalOpenOptions(ids.getLast())));

    assertThat(reopened.firstId()).isEqualTo(ids.getFirst());
    assertThat(reopened.lastId()).isEqualTo(ids.getLast());
    assertThat(readAll(reopened, MessageId.NONE)).containsExactly("a", "b");
    assertThat(await(append(reopened, "c")).getFirst().isAfter(ids.getLast())).isTrue();
  }

  @Test
  void latestIdentitySurvivesReopen() {
    String prefix = channel(0).name().replaceFirst("_0$", "");
    assertThat(wal.identity(prefix).read()).isEmpty();
    wal.identity(prefix).write(new StoreIdentity(-7, 9));
    wal.identity(prefix).write(new StoreIdentity(-7, 10));
    wal.identity(prefix).write(new StoreIdentity(-7, 8)); // A delayed write.
    assertThat(wal.identity(prefix).hasLogs()).isFalse();
    log(1);

    reopen();

    assertThat(wal.identity(prefix).read()).contains(new StoreIdentity(-7, 10));
    assertThat(wal.identity(prefix).hasLogs()).isTrue();
  }

  @Test
  void fenceSurvivesReopen() {
    log(7);

    reopen();

    assertFails(wal.open(channel(0), 6, WalOpenOptions.DEFAULT), ErrorCode.CHANNEL_NOT_AVAILABLE);
    log(7);
  }

  @Test
  void truncationSurvivesReopen() {
    WalLog log = log(1);
    List<MessageId> ids = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      ids.addAll(await(append(log, "r" + i)));
    }
    await(log.truncate(ids.get(30)));
    MessageId first = log.firstId();

    reopen();
    WalLog reopened = log(2);

    assertThat(reopened.firstId()).isEqualTo(first);
    assertThat(reopened.lastId()).isEqualTo(ids.getLast());
    assertThat(readAll(reopened, ids.get(30))).hasSize(20).startsWith("r30");
  }
}
