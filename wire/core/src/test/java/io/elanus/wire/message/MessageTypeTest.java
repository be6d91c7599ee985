package io.elanus.wire.message;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the consistency of the message table, broadcast targets and lock patterns.
class MessageTypeTest {
  private static final PChannel FIRST = PChannel.of("by-dev-rootcoord-dml", 0);
  private static final PChannel SECOND = PChannel.of("by-dev-rootcoord-dml", 1);
  private static final VChannel CONTROL = FIRST.controlChannel();
  private static final VChannel SHARD = VChannel.of(SECOND, new CollectionId(7), 0);
  private static final VChannel PHYSICAL = new VChannel(SECOND.name());

  @Test
  void mapsBodiesAndNumbersOneToOne() {
    assertThat(MessageType.values()).extracting(MessageType::body).doesNotHaveDuplicates();
    assertThat(MessageType.values()).extracting(MessageType::number).doesNotHaveDuplicates();
    assertThat(Message.class.getPermittedSubclasses())
        .filteredOn(body -> body != Message.Broadcast.class)
        .allMatch(body -> !MessageType.of(body.asSubclass(Message.class)).isBroadcast());
    assertThat(Message.Broadcast.class.getPermittedSubclasses())
        .filteredOn(body -> body != Message.FlushesAll.class)
        .allMatch(body -> MessageType.of(body.asSubclass(Message.class)).isBroadcast());
    assertThat(Message.FlushesAll.class.getPermittedSubclasses())
        .allMatch(body -> MessageType.of(body.asSubclass(Message.class)).isBroadcast());
  }

  @Test
  void targetsRequireControlChannelAndMatchingKinds() {
    assertThat(BroadcastTargets.CONTROL.matches(List.of(CONTROL))).isTrue();
    assertThat(BroadcastTargets.CONTROL.matches(List.of(CONTROL, SHARD))).isFalse();
    assertThat(BroadcastTargets.SHARDS.matches(List.of(CONTROL, SHARD))).isTrue();
    assertThat(BroadcastTargets.SHARDS.matches(List.of(CONTROL))).isFalse();
    assertThat(BroadcastTargets.SHARDS.matches(List.of(CONTROL, PHYSICAL))).isFalse();
    assertThat(BroadcastTargets.PCHANNELS.matches(List.of(CONTROL, PHYSICAL))).isTrue();
    assertThat(BroadcastTargets.PCHANNELS.matches(List.of(CONTROL, new VChannel(FIRST.name()))))
        .isFalse();
    assertThat(Arrays.stream(BroadcastTargets.values()))
        .noneMatch(targets -> targets.matches(List.of(SHARD)) || targets.matches(List.of()));
  }

  @Test
  void lockPatternsMatchByDomainAndMode() {
    List<ResourceKey> keys = LockPattern.COLLECTION.of("d", "c");

    assertThat(keys)
        .containsExactly(
            ResourceKey.sharedDatabase("d"), ResourceKey.exclusiveCollection("d", "c"));
    assertThat(LockPattern.COLLECTION.matches(keys)).isTrue();
    assertThat(LockPattern.DATABASE.matches(keys)).isFalse();
    assertThat(
            LockPattern.DATABASE.matches(
                List.of(
                    ResourceKey.exclusiveDatabase("a"),
                    ResourceKey.exclusiveDatabase("b"),
                    ResourceKey.sharedCluster())))
        .isTrue();
    assertThat(LockPattern.DATABASE.matches(List.of(ResourceKey.sharedDatabase("a")))).isFalse();
  }
}
