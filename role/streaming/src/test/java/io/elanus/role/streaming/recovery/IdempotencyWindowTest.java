package io.elanus.role.streaming.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.streaming.StreamingFixtures;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.testkit.ManualClock;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.meta.ReplicateConfig;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;

class IdempotencyWindowTest {
  private static final PChannel PCHANNEL = PChannel.of("c", 0);

  private final TestThreads threads = new TestThreads();
  private final ManualClock clock = new ManualClock();
  private final Reservation memory =
      MemoryBudget.unlimited().pool(MemoryUse.METADATA).open("receipts");
  private final RecoveryStore store =
      new RecoveryStore(new MemoryMetaStore(threads.clock(), threads.timers()), PCHANNEL, 1);

  private IdempotencyWindow recover() {
    return new IdempotencyWindow(
        new IdempotencyWindow.Config(Duration.ofMinutes(10), /* maxMb= */ 2),
        clock,
        memory,
        threads.await(store.claim()).receipts());
  }

  private static WriteReceipt.Key key(long tick) {
    return new WriteReceipt.Key(tick, 0);
  }

  private static MessageHeader header(long tick) {
    return MessageHeader.of(VChannel.of(PCHANNEL, new CollectionId(1), 0))
        .stamped(new HybridTs(tick), MessageId.NONE);
  }

  private static WalUnit write(long tick) {
    WriteReceipt receipt = new WriteReceipt(key(tick), 7, 8, 9, new byte[] {5}, HybridTs.ZERO);
    return WalUnit.of(
        StreamingFixtures.insert(1, tick, 1).withHeader(header(tick).withReceipt(receipt)),
        new MessageId(tick));
  }

  @Test
  void evictsTheOldestBeyondItsSizeAndRecoversTheRest() {
    IdempotencyWindow window = recover();
    for (long tick = 1; tick <= 30_000; tick++) {
      window.apply(write(tick));
      if (tick % 10_000 == 0) {
        threads.await(window.checkpoint(store));
      }
    }
    int kept = window.size();
    assertThat(memory.bytes()).isBetween(2_000_000L, 2L << 20);
    assertThat(window.evictions()).isEqualTo(30_000 - kept);
    assertThat(threads.await(store.read()).receipts()).hasSizeLessThan(2 * kept);
    window.clear();
    assertThat(memory.bytes()).isZero();

    IdempotencyWindow recovered = recover();
    assertThat(recovered.size()).isEqualTo(kept);
    assertThat(recovered.find(List.of(key(1), key(30_000))))
        .singleElement()
        .usingRecursiveComparison()
        .isEqualTo(new WriteReceipt(key(30_000), 7, 8, 9, new byte[] {5}, new HybridTs(30_000)));
  }

  @Test
  void keepsAReceiptForTheWindowNotCountingAnOutage() {
    IdempotencyWindow window = recover();
    window.apply(write(1));
    threads.await(window.checkpoint(store));
    clock.advance(Duration.ofHours(1));
    window = recover();
    clock.advance(Duration.ofMinutes(10));
    threads.await(window.checkpoint(store));
    assertThat(window.contains(key(1))).isTrue();

    clock.advance(Duration.ofSeconds(1));
    threads.await(window.checkpoint(store));
    assertThat(recover().size()).isZero();
  }

  @Test
  void forgetsOnlyTheWritesBeforeAnInitialCopy() {
    WalUnit copy =
        WalUnit.of(
            new WalMessage(
                header(2),
                new Message.AlterReplicateConfig(
                    ReplicateConfig.NONE, false, /* epoch= */ 0, /* copyId= */ 5)),
            new MessageId(2));
    for (int replay = 0; replay < 2; replay++) {
      IdempotencyWindow window = recover();
      for (WalUnit unit : List.of(write(1), copy, write(3))) {
        window.apply(unit);
        threads.await(window.checkpoint(store));
      }
      assertThat(recover().find(List.of(key(1), key(3))))
          .extracting(WriteReceipt::key)
          .containsExactly(key(3));
    }
  }
}
