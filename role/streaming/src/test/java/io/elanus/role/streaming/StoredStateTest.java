package io.elanus.role.streaming;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.streaming.recovery.RecoveryStore;
import io.elanus.role.streaming.shard.ChannelState;
import io.elanus.role.streaming.shard.ShardState;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests the size of persisted channel snapshots.
class StoredStateTest {
  /// etcd's request size limit in bytes.
  private static final int ETCD_LIMIT = 1_500_000;

  private final TestThreads threads = new TestThreads();
  private final MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final RecoveryStore store = new RecoveryStore(meta, StreamingFixtures.PCHANNEL, 1);

  private static ChannelState.Snapshot stateOf(int collections) {
    List<ShardState.Snapshot> shards =
        IntStream.range(0, collections)
            .mapToObj(i ->
                new ShardState.Snapshot(
                    StreamingFixtures.vchannel(i),
                    new MessageId(i + 1),
                    StreamingFixtures.collection(i),
                    List.of(StreamingFixtures.PARTITION),
                    List.of(),
                    List.of(),
                    /* lastMessage= */ null))
            .toList();
    return new ChannelState.Snapshot(
        new MessageId(collections + 1),
        new HybridTs(1),
        0,
        shards,
        List.of(),
        null,
        List.of(),
        /* logBytes= */ 0,
        /* salvage= */ null);
  }

  @Test
  void tenThousandCollectionsFitInOneValue() {
    ChannelState.Snapshot state = stateOf(10_000);
    threads.await(store.claim());
    threads.await(store.saveState(state));

    assertThat(threads.await(meta.range(KeyRange.prefix("streaming/"))).entries())
        .extracting(KeyValue::value)
        .allSatisfy(value -> assertThat(value).hasSizeLessThan(ETCD_LIMIT));
    assertThat(threads.await(store.claim()).state()).isEqualTo(state);
  }

  @Test
  void sequencerStateOmitsWhatClientsCanMakeLarge() {
    CollectionMeta plain = StreamingFixtures.collection(1);
    String large = "x".repeat(10_000);
    CollectionMeta described =
        plain
            .withSchema(plain.schema().withDescription(large))
            .withOptions(
                new CollectionMeta.Options(plain.options().consistency(), Map.of("k", large)));
    try (StreamingHarness harness = new StreamingHarness().open()) {
      harness.appendOne(StreamingFixtures.create(described));
      harness.threads.advance(Duration.ofMinutes(1));

      RecoveryStore next =
          new RecoveryStore(harness.meta, StreamingFixtures.PCHANNEL, /* term= */ 9);
      ChannelState.Snapshot state = harness.threads.await(next.claim()).state();
      assertThat(state.shards()).hasSize(1);
      assertThat(WireJson.write(state)).hasSizeLessThan(large.length());
    }
  }
}
