package io.elanus.role.coord.broadcast;

import static io.elanus.role.coord.broadcast.BroadcastFixture.CONTEXT;
import static java.util.Objects.requireNonNull;

import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.LockPattern;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The primary cluster `p` as the world's cluster `s` sees it, whose broadcasts come copy by copy;
/// and the consumers of `s`, which acknowledge them.
///
/// Confined to the caller.
final class FakePrimaryCluster {
  private static final List<PChannel> PCHANNELS = List.of(PChannel.of("c", 0), PChannel.of("c", 1));

  /// The world's cluster copies `p`.
  static final ReplicateConfig SECONDARY =
      new ReplicateConfig(
          List.of(
              cluster("p", List.of(PChannel.of("p", 0), PChannel.of("p", 1))),
              cluster("s", PCHANNELS)),
          List.of(new ReplicateConfig.Link("p", "s")));

  /// The world's cluster is alone.
  static final ReplicateConfig PROMOTED =
      new ReplicateConfig(List.of(cluster("s", PCHANNELS)), List.of());

  private final BroadcastFixture fixture;
  private long lastTick = 1000;

  FakePrimaryCluster(BroadcastFixture fixture) {
    this.fixture = fixture;
  }

  private static ReplicateConfig.Cluster cluster(String id, List<PChannel> pchannels) {
    return new ReplicateConfig.Cluster(
        id, new ReplicateConfig.Connection("http://" + id, ""), pchannels);
  }

  /// Makes the world's cluster a secondary one, or, with `forcePromote`, a primary one again.
  static BroadcastMessage alter(ReplicateConfig after, boolean forcePromote) {
    return new BroadcastRouter(PCHANNELS)
        .route(new Message.AlterReplicateConfig(after, forcePromote), List.of());
  }

  /// The copies of a broadcast under the key of `collection`, the control channel's first.
  List<WalMessage> broadcast(long id, String collection, BroadcastMessage message) {
    BroadcastHeader header =
        new BroadcastHeader(
            new BroadcastId(id),
            message.targets(),
            ResourceKeys.normalize(
                collection.isEmpty()
                    ? LockPattern.CLUSTER.of("", "")
                    : LockPattern.COLLECTION.of("d", collection)),
            message.ackSyncUp());
    return message.targets().stream().map(target -> copy(target, header, message)).toList();
  }

  private WalMessage copy(VChannel target, BroadcastHeader header, BroadcastMessage message) {
    ReplicateHeader origin =
        new ReplicateHeader(
            "p", target, new MessageId(++lastTick), MessageId.NONE, new HybridTs(lastTick));
    return new WalMessage(
        new MessageHeader(
            target, HybridTs.ZERO, MessageId.NONE, 0, header, origin, message.properties()),
        message.body());
  }

  /// Appends copies to the world's log and has them acknowledged to `instance`.
  void deliver(BroadcastFixture.Instance instance, WalMessage... copies) {
    for (WalMessage copy : copies) {
      append(copy);
      acknowledge(instance, copy);
    }
  }

  /// Appends a copy to the world's log; throws when that refuses it.
  void append(WalMessage copy) {
    fixture.wal.append(CONTEXT, new AppendRequest(copy.vchannel(), List.of(copy), false)).join();
  }

  /// Acknowledges the copy of this broadcast on this VChannel, as it is in the log.
  void acknowledge(BroadcastFixture.Instance instance, WalMessage copy) {
    instance.threads.await(acknowledgeAsync(instance, copy));
  }

  CompletableFuture<Done> acknowledgeAsync(BroadcastFixture.Instance instance, WalMessage copy) {
    long position = 0;
    for (WalMessage read : fixture.wal.log()) {
      if (read.vchannel().pchannel().equals(copy.vchannel().pchannel())) {
        position++;
        if (idOf(read).equals(idOf(copy)) && read.vchannel().equals(copy.vchannel())) {
          return instance.broadcaster.ack(CONTEXT, read, new MessageId(position));
        }
      }
    }
    throw new AssertionError(copy + " is not in the log");
  }

  /// Acknowledges every copy in the log that waits for its consumer.
  void acknowledgeAll(BroadcastFixture.Instance instance) {
    for (WalMessage read : List.copyOf(fixture.wal.log())) {
      if (read.header().requiresConsumerAck()) {
        acknowledge(instance, read);
      }
    }
  }

  private static BroadcastId idOf(WalMessage copy) {
    return requireNonNull(copy.header().broadcast()).id();
  }
}
