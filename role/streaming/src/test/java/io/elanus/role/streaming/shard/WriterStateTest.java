package io.elanus.role.streaming.shard;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteHeader;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/// Tests the bounds of the write deduplication window.
///
/// The window holds 16,384 writes per writer, so 20,000 overflow it. A writer is idle after 10
/// minutes. Retries of a *settled* write are rejected.
final class WriterStateTest {
  private static final VChannel VCHANNEL =
      VChannel.of(new PChannel("by-dev-rootcoord-dml_0"), new CollectionId(1), 0);

  private final ChannelState state = ChannelState.of(ChannelState.Snapshot.EMPTY);
  private long position;

  /// Returns a message of a client write. Only its header matters, so the body is an empty one.
  private static WalMessage message(long writer, long sequence, HybridTs tick) {
    MessageHeader header =
        MessageHeader.of(VCHANNEL).withWrite(new WriteHeader(writer, sequence, 1));
    return new WalMessage(header.stamped(tick, MessageId.NONE), new Message.RollbackTxn());
  }

  private WalMessage write(long writer, long sequence, HybridTs tick) {
    WalMessage message = message(writer, sequence, tick);
    state.apply(WalUnit.of(message, new MessageId(++position)));
    return message;
  }

  @Test
  void evictedWritesCountAsSettled() {
    WalMessage first = write(1, 1, new HybridTs(1));
    WalMessage last = first;
    for (int i = 2; i <= 20_000; i++) {
      last = write(1, i, new HybridTs(i));
    }

    assertThat(state.findResponse(first)).isNull();
    assertThat(state.isSettled(first)).isTrue();
    assertThat(state.findResponse(last)).isNotNull();
    assertThat(state.snapshot().writers().getFirst().writes()).hasSizeLessThan(20_000);
  }

  @Test
  void overtakenWriteIsNotSettled() {
    for (int i = 2; i <= 20_000; i++) {
      write(1, i, new HybridTs(i));
    }

    ChannelState recovered = ChannelState.of(state.snapshot());

    assertThat(recovered.isSettled(message(1, 1, new HybridTs(1)))).isFalse();
    assertThat(recovered.isSettled(message(1, 2, new HybridTs(1)))).isTrue();
  }

  @Test
  void evictsIdleWriterWhenNewWriterAppears() {
    HybridTs start = HybridTs.of(1_000_000, 0);
    WalMessage silent = write(1, 1, start);
    WalMessage busy = write(2, 1, start.plus(1));
    HybridTs later = HybridTs.of(start.physicalMs() + Duration.ofMinutes(11).toMillis(), 0);
    write(2, 2, later);
    assertThat(state.findResponse(silent)).isNotNull();

    write(3, 1, later.plus(1));

    assertThat(state.findResponse(silent)).isNull();
    assertThat(state.findResponse(busy)).isNotNull();
  }
}
