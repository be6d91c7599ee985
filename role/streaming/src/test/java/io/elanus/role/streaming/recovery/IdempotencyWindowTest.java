package io.elanus.role.streaming.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.streaming.StreamingFixtures;
import io.elanus.role.streaming.memory.ReceiptMemory;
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
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class IdempotencyWindowTest {
  private static final PChannel PCHANNEL = PChannel.of("c", 0);

  private final TestThreads threads = new TestThreads();
  private final ManualClock clock = new ManualClock();
  private final Reservation memory =
      MemoryBudget.unlimited().pool(MemoryUse.METADATA).open("receipts");
  private final MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final RecoveryStore store = new RecoveryStore(meta, PCHANNEL, 1);

  private IdempotencyWindow recover() {
    return recover(new ReceiptMemory(memory));
  }

  private IdempotencyWindow recover(ReceiptMemory shared) {
    return new IdempotencyWindow(
        new IdempotencyWindow.Config(Duration.ofMinutes(10), /* maxMb= */ 2),
        clock,
        shared,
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

  /// Returns a write of `user` whose receipt takes about 50 KB.
  private static WalUnit largeWrite(long tick, String user, long collection) {
    WriteReceipt receipt = new WriteReceipt(key(tick), 7, 8, 9, new byte[50_000], HybridTs.ZERO);
    MessageHeader header =
        header(tick)
            .withVChannel(VChannel.of(PCHANNEL, new CollectionId(collection), 0))
            .withReceipt(receipt)
            .withIdempotencyUser(user);
    return WalUnit.of(
        StreamingFixtures.insert(collection, tick, 1).withHeader(header), new MessageId(tick));
  }

  @Test
  void floodEvictsNeitherAnotherUserNorAnotherCollectionAndDoesNotGrowTheStore() {
    IdempotencyWindow window = recover();
    window.apply(largeWrite(1, "bob", 1));
    window.apply(largeWrite(2, "bob", 1));
    window.apply(largeWrite(3, "ann", 2));
    for (long tick = 4; tick <= 400; tick++) {
      window.apply(largeWrite(tick, "ann", 1));
      if (tick % 20 == 0) {
        threads.await(window.checkpoint(store));
        assertThat(threads.await(store.read()).receipts()).hasSizeLessThan(3 * window.size());
      }
    }
    int kept = window.size();

    IdempotencyWindow recovered = recover();
    assertThat(recovered.size()).isEqualTo(kept);
    assertThat(recovered.contains(key(400))).isTrue();
    // Each of these collections holds less than the one of the other user.
    for (long tick = 401; tick <= 500; tick++) {
      recovered.apply(largeWrite(tick, "eve", tick));
    }
    assertThat(recovered.find(List.of(key(1), key(2), key(3), key(4))))
        .extracting(WriteReceipt::key)
        .containsExactly(key(1), key(2), key(3));
  }

  @Test
  void fullNodeEvictsFromTheLargestUserOnAnotherChannel() {
    MemoryPool pool =
        new MemoryBudget(/* heapBytes= */ 40 << 20, /* offHeapBytes= */ 0).pool(MemoryUse.METADATA);
    ReceiptMemory shared = new ReceiptMemory(pool.open("receipts"));
    IdempotencyWindow noisy = recover(shared);
    IdempotencyWindow quiet = recover(shared);

    LongStream.rangeClosed(1, 100).forEach(tick -> noisy.apply(largeWrite(tick, "ann", 1)));
    LongStream.rangeClosed(1, 10).forEach(tick -> quiet.apply(largeWrite(tick, "bob", 2)));

    assertThat(quiet.size()).isEqualTo(10);
    assertThat(pool.reservedBytes()).isLessThanOrEqualTo(pool.guaranteedBytes() / 2);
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
