package io.elanus.role.streaming;

import static io.elanus.role.streaming.StreamingFixtures.PCHANNEL;
import static io.elanus.role.streaming.StreamingFixtures.collection;
import static io.elanus.role.streaming.StreamingFixtures.insert;
import static io.elanus.role.streaming.StreamingFixtures.manualFlush;
import static io.elanus.role.streaming.StreamingHarness.CONTEXT;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.service.StreamingService.PollLog;
import io.elanus.wire.service.StreamingService.ReadLog;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests appends to a secondary cluster's channel, before and after its promotion.
///
/// [StreamingHarness] runs one node with in-memory stores and simulated time. Collections are
/// numbered and share one PChannel; inserts read `insert(collection, firstKey, count)`. A
/// replicated one reads `replicated(message, previousTick, tick)`.
final class ReplicatedAppendTest {
  private static final long EPOCH = 42;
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

  private static WalMessage alter(ReplicateConfig after, boolean forcePromote, long epoch) {
    return WalMessage.of(
        PCHANNEL.controlChannel(),
        new Message.AlterReplicateConfig(after, forcePromote, epoch, /* copyId= */ 0));
  }

  /// Creates collection 1 and makes the channel follow the cluster `other` in `epoch`.
  private void follow(long epoch) {
    harness.open().createCollection(1);
    harness.appendOne(alter(SECONDARY, /* forcePromote= */ false, epoch));
  }

  /// Marks `message` as replicated from `other`, where its time tick `tick` followed `previous`.
  private static WalMessage replicated(WalMessage message, long previous, long tick) {
    return replicated(message, "other", EPOCH, previous, tick);
  }

  private static WalMessage replicated(
      WalMessage message, String cluster, long epoch, long previous, long tick) {
    ReplicateHeader source =
        new ReplicateHeader(
            cluster,
            message.vchannel(),
            new MessageId(tick),
            MessageId.NONE,
            new HybridTs(tick),
            new HybridTs(previous),
            epoch);
    return message.withHeader(message.header().withReplicate(source));
  }

  private static LogEntry entry(WalMessage... messages) {
    return new LogEntry(MessageId.NONE, MessageId.NONE, List.of(messages));
  }

  private void replicate(LogEntry... entries) {
    harness.threads.await(
        harness.node.replicate(CONTEXT, new ReplicateEntries(PCHANNEL, List.of(entries))));
  }

  private LogState state() {
    return harness.threads.await(
        harness.node.pollLog(CONTEXT, new PollLog(PCHANNEL, MessageId.NONE, /* waitMs= */ 0)));
  }

  private void assertRejected(WalMessage message, String reason) {
    assertThatThrownBy(() -> harness.appendOne(message)).hasMessageContaining(reason);
  }

  @Test
  void secondaryAcceptsOnlySourceMessagesInOrderOnce() {
    follow(EPOCH);

    assertRejected(insert(1, 100, 1), "not primary");
    assertRejected(
        replicated(insert(1, 100, 1), "third", EPOCH, 0, 5), "does not replicate cluster third");
    harness.appendOne(replicated(insert(1, 1, 1), 0, 5));
    harness.appendOne(replicated(insert(1, 2, 1), 5, 7));
    assertRejected(replicated(insert(1, 2, 1), 5, 7), "already replicated");
    assertRejected(replicated(insert(1, 3, 1), 5, 6), "already replicated");

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 2L);
  }

  @Test
  void replicatedRowDoesNotKeepAFlushedLoadInTheReplay() {
    harness.with("elanus.streaming.sealSizeMb", "1").open().createCollection(1);
    harness.createCollection(2);
    harness.appendOne(alter(SECONDARY, /* forcePromote= */ false, EPOCH));

    harness.appendOne(replicated(insert(2, 1, 1), 0, 5));
    MessageId load = harness.appendOne(replicated(insert(1, 0, 100_000), 5, 7)).id();
    harness.threads.pump();

    assertThat(harness.coord.checkpoint(StreamingFixtures.vchannel(2)).position())
        .isGreaterThan(load);
  }

  @Test
  void batchStopsAtAGap() {
    follow(EPOCH);

    assertThatThrownBy(() ->
            replicate(
                entry(replicated(insert(1, 1, 1), 0, 5)),
                entry(replicated(insert(1, 3, 1), 6, 7)),
                entry(replicated(insert(1, 4, 1), 7, 8))))
        .hasMessageContaining("but the checkpoint is at");

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L);
    replicate(entry(replicated(insert(1, 2, 1), 5, 6)), entry(replicated(insert(1, 3, 1), 6, 7)));
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 2L, 3L);
  }

  @Test
  void messageOfAnotherEpochIsRejected() {
    follow(EPOCH);

    assertRejected(
        replicated(insert(1, 1, 1), "other", EPOCH - 1, 0, 5), "in epoch " + (EPOCH - 1));
    assertRejected(
        replicated(insert(1, 1, 1), "other", EPOCH + 1, 0, 5), "in epoch " + (EPOCH + 1));
  }

  @Test
  void channelWithoutACopyAcceptsOnlyLocalDdl() {
    follow(/* epoch= */ 0);

    assertRejected(replicated(insert(1, 1, 1), "other", /* epoch= */ 0, 0, 5), "in epoch 0");
    assertRejected(insert(1, 1, 1), "not primary");
    harness.createCollection(2);

    harness.appendOne(alter(SECONDARY, /* forcePromote= */ false, EPOCH));
    assertRejected(StreamingFixtures.create(collection(3)), "not primary");
  }

  @Test
  void transactionIsReplicatedWhole() {
    follow(EPOCH);
    MessageId start = state().end().next();

    replicate(entry(replicated(insert(1, 1, 1), 0, 5), replicated(insert(1, 2, 1), 0, 5)));
    // Collection 1 has no partition 99, so the transaction's first message must not take effect.
    WalMessage invalid = insert(1, new PartitionId(99), /* version= */ 1, 4, 1);
    assertThatThrownBy(
            () -> replicate(entry(replicated(insert(1, 3, 1), 5, 6), replicated(invalid, 5, 6))))
        .hasMessageContaining("partition");

    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 2L);
    assertThat(requireNonNull(state().checkpoint()).tick()).isEqualTo(new HybridTs(5));
    assertThat(
            harness
                .threads
                .await(harness.node.readLog(CONTEXT, new ReadLog(PCHANNEL, start, 1 << 20)))
                .entries())
        .singleElement()
        .satisfies(read -> assertThat(read.messages()).hasSize(2));
  }

  @Test
  void entryWithoutOneReplicateHeaderIsRejected() {
    follow(EPOCH);

    assertThatThrownBy(() -> replicate(entry(manualFlush(1))))
        .hasMessageContaining("expected replicated messages");
    assertThatThrownBy(() ->
            replicate(entry(replicated(insert(1, 1, 1), 0, 5), replicated(insert(1, 2, 1), 0, 6))))
        .hasMessageContaining("expected replicated messages");
  }

  @Test
  void replicationResumesAfterCrash() {
    follow(EPOCH);
    harness.appendOne(replicated(insert(1, 1, 1), 0, 5));
    LogState before = state();

    harness.crash();

    assertThat(state().checkpoint()).isNotNull().isEqualTo(before.checkpoint());
    assertThat(state().bytes()).isPositive().isEqualTo(before.bytes());
    assertRejected(insert(1, 100, 1), "not primary");
    assertRejected(replicated(insert(1, 1, 1), 0, 5), "already replicated");
    harness.appendOne(replicated(insert(1, 2, 1), 5, 6));
  }

  @Test
  void promotedChannelRejectsOldPrimary() {
    follow(EPOCH);
    harness.appendOne(replicated(insert(1, 1, 1), 0, 5));

    harness.appendOne(alter(STANDALONE, /* forcePromote= */ true, /* epoch= */ 0));

    assertRejected(replicated(insert(1, 2, 1), 5, 6), "does not replicate cluster other");
    assertRejected(
        replicated(alter(SECONDARY, /* forcePromote= */ false, EPOCH), 5, 7),
        "does not replicate cluster other");
    harness.appendOne(insert(1, 3, 1));
    assertThat(harness.readAll(1).insertedKeys()).containsExactly(1L, 3L);
  }

  @Test
  void salvageCheckpointSurvivesACrash() {
    follow(EPOCH);
    harness.appendOne(replicated(insert(1, 1, 1), 0, 5));
    LogState before = state();
    assertThat(before.salvage()).isNull();

    harness.appendOne(alter(STANDALONE, /* forcePromote= */ true, /* epoch= */ 0));
    harness.threads.advance(Duration.ofMinutes(1)); // Lets a checkpoint store the state.
    harness.crash();

    assertThat(state().checkpoint()).isNull();
    assertThat(state().salvage()).isNotNull().isEqualTo(before.checkpoint());
  }
}
