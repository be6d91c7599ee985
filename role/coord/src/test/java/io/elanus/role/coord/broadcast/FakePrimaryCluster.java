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

/// Plays the primary cluster `p`, whose broadcasts a test delivers copy by copy to the fixture's
/// cluster `s`. Also plays the consumers of `s` that acknowledge them.
///
/// Not thread-safe.
final class FakePrimaryCluster {
  private static final List<PChannel> PCHANNELS = List.of(PChannel.of("c", 0), PChannel.of("c", 1));

  /// The topology in which `s` replicates from `p`.
  static final ReplicateConfig SECONDARY =
      new ReplicateConfig(
          List.of(
              cluster("p", List.of(PChannel.of("p", 0), PChannel.of("p", 1))),
              cluster("s", PCHANNELS)),
          List.of(new ReplicateConfig.Link("p", "s")));

  /// The topology that contains only `s`.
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

  /// Returns the broadcast that changes the topology to `after`.
  static BroadcastMessage alter(ReplicateConfig after, boolean forcePromote) {
    return new BroadcastRouter(PCHANNELS)
        .route(new Message.AlterReplicateConfig(after, forcePromote), List.of());
  }

  /// Returns the copies of a replicated broadcast, the control channel's first. It locks
  /// `collection`, or the cluster if that is empty.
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
            "p",
            target,
            new MessageId(++lastTick),
            MessageId.NONE,
            new HybridTs(lastTick),
            HybridTs.ZERO,
            /* epoch= */ 1);
    return new WalMessage(
        new MessageHeader(
            target,
            HybridTs.ZERO,
            MessageId.NONE,
            /* txnId= */ 0,
            header,
            origin,
            message.properties()),
        message.body());
  }

  /// Appends the copies to the secondary's WAL and acknowledges them.
  void deliver(BroadcastFixture.Instance instance, WalMessage... copies) {
    for (WalMessage copy : copies) {
      append(copy);
      acknowledge(instance, copy);
    }
  }

  /// Appends a copy to the secondary's WAL; throws if it is rejected.
  void append(WalMessage copy) {
    fixture
        .wal
        .append(CONTEXT, new AppendRequest(copy.vchannel(), List.of(copy), /* atomic= */ false))
        .join();
  }

  /// Finds `copy` in the WAL and acknowledges it with its position there.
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

  /// Acknowledges every copy in the WAL that requires it.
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
