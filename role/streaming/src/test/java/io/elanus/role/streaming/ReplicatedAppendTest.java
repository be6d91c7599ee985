package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests appends to a secondary cluster's channel, before and after its promotion.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; inserts read `insert(collection, firstKey, count)`.
final class ReplicatedAppendTest {
  private static final Cluster OTHER = cluster("other", new PChannel("other-rootcoord-dml_0"));
  private static final Cluster OWN = cluster("by-dev", PCHANNEL);
  private static final ReplicateConfig SECONDARY =
      new ReplicateConfig(List.of(OTHER, OWN), List.of(new Link("other", "by-dev")));
  private static final ReplicateConfig STANDALONE = new ReplicateConfig(List.of(OWN), List.of());

  private final StreamingHarness harness = new StreamingHarness();

  @AfterEach
  void assertNoFaults() {
    harness.close();
  }

  private static Cluster cluster(String id, PChannel pchannel) {
    return new Cluster(id, new Connection("http://" + id, ""), List.of(pchannel));
  }

  private static WalMessage alter(ReplicateConfig after) {
    return WalMessage.of(
        PCHANNEL.controlChannel(),
        new Message.AlterReplicateConfig(after, /* forcePromote= */ true));
  }

  /// Marks `message` as replicated from `cluster`, where it had the time tick `tick`.
  private static WalMessage replicated(WalMessage message, String cluster, long tick) {
    ReplicateHeader source =
        new ReplicateHeader(
            cluster, message.vchannel(), new MessageId(tick), MessageId.NONE, new HybridTs(tick));
    return message.withHeader(message.header().withReplicate(source));
  }

  private void assertRejected(WalMessage message, String reason) {
    assertThatThrownBy(() -> harness.appendOne(message)).hasMessageContaining(reason);
  }

  @Test
  void secondaryAcceptsOnlySourceMessagesInOrderOnce() {
    harness.open().createCollection(1);
    harness.appendOne(alter(SECONDARY));

    assertRejected(insert(1, 100, 1), "not primary");
    assertRejected(replicated(insert(1, 100, 1), "third", 5), "does not replicate cluster third");
    harness.appendOne(replicated(insert(1, 1, 1), "other", 5));
    harness.appendOne(replicated(insert(1, 2, 1), "other", 7));
    assertRejected(replicated(insert(1, 2, 1), "other", 7), "already replicated");
    assertRejected(replicated(insert(1, 3, 1), "other", 6), "already replicated");

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 2L);
  }

  @Test
  void replicationResumesAfterCrash() {
    harness.open().createCollection(1);
    harness.appendOne(alter(SECONDARY));
    harness.appendOne(replicated(insert(1, 1, 1), "other", 5));

    harness.crash();

    assertRejected(insert(1, 100, 1), "not primary");
    assertRejected(replicated(insert(1, 1, 1), "other", 5), "already replicated");
    harness.appendOne(replicated(insert(1, 2, 1), "other", 6));
  }

  @Test
  void promotedChannelRejectsOldPrimary() {
    harness.open().createCollection(1);
    harness.appendOne(alter(SECONDARY));
    harness.appendOne(replicated(insert(1, 1, 1), "other", 5));

    harness.appendOne(alter(STANDALONE));

    assertRejected(replicated(insert(1, 2, 1), "other", 6), "does not replicate cluster other");
    assertRejected(replicated(alter(SECONDARY), "other", 7), "does not replicate cluster other");
    harness.appendOne(insert(1, 3, 1));
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 3L);
  }
}
