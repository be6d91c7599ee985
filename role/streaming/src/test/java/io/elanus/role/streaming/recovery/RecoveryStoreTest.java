package io.elanus.role.streaming.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.streaming.StreamingFixtures;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.CollectionMeta;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests that checkpoint writes stay within etcd's transaction limits.
class RecoveryStoreTest {
  @Test
  void splitsManyFlushPointsAcrossTransactions() {
    TestThreads threads = new TestThreads();
    // Like the etcd store, this one rejects transactions of more than 127 operations.
    FaultyMetaStore meta =
        new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
    PChannel pchannel = PChannel.of("c", 0);
    RecoveryStore store = new RecoveryStore(meta, pchannel, 1);
    threads.await(store.claim());
    List<VChannel> shards =
        IntStream.range(0, 300)
            .mapToObj(i -> VChannel.of(pchannel, new CollectionId(i), 0))
            .toList();

    assertThat(store.saveFlushPoints(List.of(), shards)).isCompleted();
  }

  @Test
  void splitsLargeFlushPointsAcrossTransactions() {
    TestThreads threads = new TestThreads();
    MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
    RecoveryStore store = new RecoveryStore(meta, PChannel.of("c", 0), 1);
    threads.await(store.claim());
    CollectionMeta plain = StreamingFixtures.collection(1);
    CollectionMeta large = plain.withSchema(plain.schema().withDescription("x".repeat(800_000)));
    List<FlushPoint> points =
        IntStream.range(0, 2)
            .mapToObj(i ->
                new FlushPoint(
                    StreamingFixtures.vchannel(i),
                    new MessageId(1),
                    HybridTs.ZERO,
                    large,
                    FlushPoint.Ahead.NOTHING))
            .toList();

    threads.await(store.saveFlushPoints(points, List.of()));

    assertThat(threads.await(meta.range(KeyRange.prefix("streaming/"))).entries())
        .hasSize(3)
        .extracting(KeyValue::modRevision)
        .doesNotHaveDuplicates();
  }
}
