package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.StreamingService.LogEntry;
import java.util.ArrayList;
import java.util.List;

/// Rewrites messages for another cluster, whose i-th PChannel follows the i-th PChannel of `from`.
/// The ids of databases, collections, partitions and indexes are the same in both clusters.
public record ChannelMapping(List<PChannel> from, List<PChannel> to) {
  PChannel map(PChannel pchannel) {
    int index = from.indexOf(pchannel);
    if (index < 0 || index >= to.size()) {
      throw DbException.invalid(pchannel + " is not part of the replication topology");
    }
    return to.get(index);
  }

  VChannel map(VChannel vchannel) {
    PChannel pchannel = vchannel.pchannel();
    return new VChannel(map(pchannel).name() + vchannel.name().substring(pchannel.name().length()));
  }

  private List<VChannel> map(List<VChannel> vchannels) {
    return vchannels.stream().map(this::map).toList();
  }

  private CollectionMeta map(CollectionMeta meta) {
    return new CollectionMeta(
        meta.owner(),
        meta.schema(),
        map(meta.vchannels()),
        meta.partitions(),
        meta.options(),
        meta.createdTs(),
        meta.updateTs(),
        meta.policies());
  }

  /// Returns the replicated form of a log entry.
  ///
  /// @param previous the tick of the preceding entry of the epoch
  LogEntry map(LogEntry entry, String source, long epoch, HybridTs previous) {
    VChannel origin = entry.head().vchannel();
    VChannel vchannel = map(origin);
    ReplicateHeader replicate =
        new ReplicateHeader(
            source, origin, entry.last(), entry.first(), entry.tick(), previous, epoch);
    List<WalMessage> messages = new ArrayList<>(entry.messages().size());
    for (WalMessage message : entry.messages()) {
      BroadcastHeader broadcast = message.header().broadcast();
      MessageHeader header =
          new MessageHeader(
              vchannel,
              HybridTs.ZERO,
              MessageId.NONE,
              /* txnId= */ 0,
              broadcast == null
                  ? null
                  : new BroadcastHeader(
                      broadcast.id(),
                      map(broadcast.targets()),
                      broadcast.keys(),
                      broadcast.ackSyncUp()),
              replicate,
              message.header().properties());
      messages.add(new WalMessage(header, map(message.body())));
    }
    return new LogEntry(entry.first(), entry.last(), messages);
  }

  /// Returns the body with the channels of the other cluster.
  public Message map(Message body) {
    return switch (body) {
      case Message.Insert insert -> insert.withSegment(Message.Insert.UNASSIGNED);
      case Message.CreateCollection create ->
          new Message.CreateCollection(map(create.collection()), create.restore());
      case Message.AlterCollection alter ->
          new Message.AlterCollection(
              map(alter.after()), alter.nameBefore(), alter.schemaChanged(), alter.index());
      case Message.CreateSnapshot create -> new Message.CreateSnapshot(map(create.snapshot()));
      // A topology lists the channels of every cluster, so it is the same in all of them.
      case Message.AlterReplicateConfig _ -> body;
      // These name no channel. They are listed so that a new message does not compile unexamined.
      case Message.TimeTick _,
          Message.Delete _,
          Message.BeginTxn _,
          Message.CommitTxn _,
          Message.RollbackTxn _,
          Message.CreateSegment _,
          Message.Flush _,
          Message.ManualFlush _,
          Message.DropCollection _,
          Message.UndropCollection _,
          Message.CreatePartition _,
          Message.DropPartition _,
          Message.TruncateCollection _,
          Message.CreateIndex _,
          Message.AlterIndex _,
          Message.DropIndex _,
          Message.AlterLoadConfig _,
          Message.DropLoadConfig _,
          Message.CreateDatabase _,
          Message.AlterDatabase _,
          Message.DropDatabase _,
          Message.FlushAll _,
          Message.SyncPoint _,
          Message.AlterAlias _,
          Message.DropAlias _,
          Message.AlterAccess _,
          Message.AlterPrincipalTags _,
          Message.AlterResourceGroups _,
          Message.DropResourceGroup _,
          Message.Import _,
          Message.DropSnapshot _,
          Message.PinSnapshot _,
          Message.AddFileResource _,
          Message.RemoveFileResource _,
          Message.EndImport _,
          Message.CommitImport _ ->
          body;
    };
  }

  /// Returns the segment as the other cluster stores it under its own `id`.
  public SegmentMeta map(SegmentMeta segment, SegmentId id) {
    SegmentMeta.Location origin = segment.location();
    SegmentMeta.Location location =
        new SegmentMeta.Location(
            origin.collectionId(), origin.partitionId(), map(origin.vchannel()));
    return new SegmentMeta(
        id,
        location,
        segment.state(),
        location.directory(id),
        segment.stats(),
        segment.deletesAppliedTs(),
        List.of());
  }

  /// Returns the delta log as the other cluster stores it under its own `id`.
  public DeltaLogMeta map(DeltaLogMeta delta, long id) {
    VChannel vchannel = map(delta.vchannel());
    String path = ObjectPaths.DELTAS + delta.collectionId() + "/" + vchannel + "/" + id;
    return new DeltaLogMeta(
        id, delta.collectionId(), vchannel, path, delta.entries(), delta.minTs(), delta.maxTs());
  }

  /// Returns the snapshot with files of its own. Their paths depend only on ids, so mapping a
  /// mapped snapshot changes nothing but the channels.
  public SnapshotMeta map(SnapshotMeta snapshot) {
    String suffix = "-snapshot-" + snapshot.id();
    SnapshotMeta.Contents contents = snapshot.contents();
    SnapshotMeta.Contents mapped =
        new SnapshotMeta.Contents(
            contents.ts(),
            contents.segments().stream().map(segment -> map(segment, segment.id())).toList(),
            contents.deltas().stream().map(delta -> map(delta, delta.id())).toList());
    return new SnapshotMeta(
            snapshot.id(),
            snapshot.name(),
            snapshot.description(),
            map(snapshot.collection()),
            snapshot.indexes(),
            mapped,
            snapshot.pins())
        .relocate(path -> path + suffix);
  }
}
