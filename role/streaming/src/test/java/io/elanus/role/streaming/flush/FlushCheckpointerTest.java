package io.elanus.role.streaming.flush;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.streaming.FakeDataCoord;
import io.elanus.role.streaming.StreamingFixtures;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests when the flusher allows its log to be truncated.
///
/// Each test starts with one shard, created at `START`, that is consumed up to `END` but has no
/// saved flush point.
final class FlushCheckpointerTest {
  private static final VChannel VCHANNEL = StreamingFixtures.vchannel(1);
  private static final CollectionMeta COLLECTION = StreamingFixtures.collection(1);
  private static final MessageId START = new MessageId(3);
  private static final MessageId END = new MessageId(10);

  private final TestThreads threads = new TestThreads();
  private final Loop loop = threads.loop("flusher", 100);
  private final FakeDataCoord coord = new FakeDataCoord();
  private final RecoveryStore store =
      new RecoveryStore(
          new MemoryMetaStore(threads.clock(), threads.timers()), VCHANNEL.pchannel(), 1);
  private FlushCheckpointer checkpointer;

  @BeforeEach
  void consumeLog() {
    threads.await(store.claim());
    WalMemory memory = new WalMemory(new GrowingRowStore(MemoryBudget.unlimited()));
    FlushRetrier retry =
        new FlushRetrier(
            "test", loop, threads, new Rng(1), new FlushMetrics(new SimpleMeterRegistry(), memory));
    ShardFlushState shard = ShardFlushState.created(VCHANNEL, START, COLLECTION, memory);
    checkpointer =
        new FlushCheckpointer(coord, store, retry, Map.of(VCHANNEL, shard), START, HybridTs.ZERO);
    checkpointer.advanceTo(END, new HybridTs(7));
  }

  private void save() {
    loop.execute(() -> checkpointer.saveRound(MessageId.NONE));
    threads.pump();
  }

  @Test
  void retainsLogUntilPointIsReportedAndPersisted() {
    coord.add(COLLECTION);
    coord.failNext(1);
    save();
    assertThat(checkpointer.retentionPosition()).isEqualTo(START);

    threads.advance(Duration.ofSeconds(1));

    assertThat(checkpointer.retentionPosition()).isEqualTo(END);
    assertThat(threads.await(store.claim()).flushPoints()).containsOnlyKeys(VCHANNEL);
  }

  @Test
  void doesNotPersistPointOfUnknownCollection() {
    save();

    assertThat(checkpointer.retentionPosition()).isEqualTo(START);
    assertThat(threads.await(store.claim()).flushPoints()).isEmpty();
  }

  @Test
  void retainsPinnedMessage() {
    coord.add(COLLECTION);
    checkpointer.pin(START.next());

    save();

    assertThat(checkpointer.retentionPosition()).isEqualTo(START.next());
  }
}
