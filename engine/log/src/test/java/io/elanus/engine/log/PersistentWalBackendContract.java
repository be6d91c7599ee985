package io.elanus.engine.log;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/// The contract of every `WalBackend` that still has its data when it is closed and opened again.
public abstract class PersistentWalBackendContract extends WalBackendContract {
  @Test
  void recordsOutliveAClose() {
    WalLog log = log(1);
    List<MessageId> ids = await(append(log, "a", "b"));

    reopen();
    WalLog again = await(wal.open(channel(0), 2, new WalOpenOptions(ids.getLast())));

    assertThat(again.firstId()).isEqualTo(ids.getFirst());
    assertThat(again.lastId()).isEqualTo(ids.getLast());
    assertThat(readAll(again, MessageId.NONE)).containsExactly("a", "b");
    assertThat(await(append(again, "c")).getFirst().isAfter(ids.getLast())).isTrue();
  }

  @Test
  void fenceOutlivesAClose() {
    log(7);

    reopen();

    assertFails(wal.open(channel(0), 6, WalOpenOptions.DEFAULT), ErrorCode.CHANNEL_NOT_AVAILABLE);
    log(7);
  }

  @Test
  void truncationOutlivesAClose() {
    WalLog log = log(1);
    List<MessageId> ids = new ArrayList<>();
    for (int i = 0; i < 50; i++) {
      ids.addAll(await(append(log, "r" + i)));
    }
    await(log.truncate(ids.get(30)));
    MessageId first = log.firstId();

    reopen();
    WalLog again = log(2);

    assertThat(again.firstId()).isEqualTo(first);
    assertThat(again.lastId()).isEqualTo(ids.getLast());
    assertThat(readAll(again, ids.get(30))).hasSize(20).startsWith("r30");
  }
}
