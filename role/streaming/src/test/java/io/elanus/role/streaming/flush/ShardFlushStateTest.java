package io.elanus.role.streaming.flush;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.LIST;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingRowStore;
import io.elanus.role.streaming.StreamingFixtures;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.recovery.FlushPoint;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class ShardFlushStateTest {
  private static final SegmentId FLUSHED = new SegmentId(7);
  private static final MessageId REPLAY_END = new MessageId(20);

  private final CollectionMeta collection = StreamingFixtures.collection(1);
  private final ShardFlushState shard =
      ShardFlushState.recovered(
          new FlushPoint(
              StreamingFixtures.vchannel(1),
              new MessageId(10),
              new HybridTs(100),
              collection,
              FlushPoint.Ahead.NOTHING),
          REPLAY_END,
          new WalMemory(new GrowingRowStore(MemoryBudget.unlimited())));

  private void replayInsert(long position) {
    WalMessage message = StreamingFixtures.insert(1, position, 1);
    Message.Insert insert = (Message.Insert) message.body();
    shard.insert(
        insert.withSegment(FLUSHED),
        new HybridTs(100 + position),
        WalUnit.of(
            message.withHeader(
                message.header().stamped(new HybridTs(100 + position), MessageId.NONE)),
            new MessageId(position)));
  }

  private FlushPoint saveAt(long next) {
    FlushPoint point = shard.flushPoint(new MessageId(next), new HybridTs(100 + next - 1));
    shard.markSaved(point);
    return point;
  }

  @Test
  void checkpointAmidTheReplayOfAFlushedSegmentKeepsSkippingItsRows() {
    shard.markFlushed(List.of(FLUSHED));
    replayInsert(10);

    FlushPoint point = saveAt(11);
    replayInsert(11);

    assertThat(shard.buffer(FLUSHED)).isNull();
    assertThat(point.ahead().segments()).containsExactly(FLUSHED);
  }

  @Test
  void checkpointAfterTheReplayForgetsFlushedSegments() {
    shard.markFlushed(List.of(FLUSHED));
    replayInsert(10);

    assertThat(saveAt(REPLAY_END.value() + 1).ahead().segments()).isEmpty();
  }

  @Test
  void unflushedRowRetainsOnlyItsOwnVersionOfTheCollection() {
    shard.alter(new MessageId(11), described("pinned"));
    replayInsert(12);
    for (int i = 13; i < 100; i++) {
      shard.alter(new MessageId(i), described("version " + i));
    }

    assertThat(shard).extracting("versions").asInstanceOf(LIST).hasSize(2);
    assertThat(saveAt(100).collection().schema().description()).isEqualTo("pinned");
    shard.discard();
    CollectionMeta latest = saveAt(100).collection();
    assertThat(latest.schema().description()).isEqualTo("version 99");
    assertThat(latest.options().properties()).containsOnlyKeys(PropertyKeys.TTL_SECONDS);
  }

  private CollectionMeta described(String description) {
    Map<String, String> properties = Map.of(PropertyKeys.TTL_SECONDS, "1", "other", "unused");
    return collection
        .withSchema(collection.schema().withDescription(description))
        .withOptions(new CollectionMeta.Options(collection.options().consistency(), properties));
  }
}
