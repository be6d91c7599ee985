package io.elanus.role.coord.load;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.LoadMode;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.WarmupPolicy;
import io.elanus.wire.service.DataCoordService.ChannelRecovery;
import io.elanus.wire.service.DelegatorService.ParkShard;
import io.elanus.wire.service.DelegatorService.QueryView;
import io.elanus.wire.service.DelegatorService.ViewSegment;
import io.elanus.wire.service.DelegatorService.WatchShard;
import io.elanus.wire.service.QueryCoordService.StoredShard;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Describes a shard so that the owner of its channel can read it without a load.
///
/// Confined to the coordinator's data loop.
final class StoredShards {
  /// Most reads need only the keys, so the other files are read on demand.
  private static final LoadMode UNREAD = new LoadMode(/* isMapped= */ true, WarmupPolicy.DISABLE);

  private StoredShards() {}

  /// Implements [io.elanus.wire.service.QueryCoordService#describeShard].
  static StoredShard describe(LoadContext context, VChannel vchannel) {
    ChannelRecovery recovery = context.dataCoord.recovery(vchannel);
    CollectionMeta collection = recovery.collection();
    CollectionId id = collection.id();
    NodeId owner = context.topology.owner(vchannel.pchannel());
    ImportPhase commit = context.dataCoord.importCommitIn(id);
    // The catalog may lack the shard's latest schema, or rows that have their timestamps already.
    if (owner == null
        || (commit != null && commit.lacksRows())
        || context.isBeingAltered.test(id)
        || context.dataCoord.importDelaysLoad(id)) {
      throw DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", vchannel)
          .asRetriable();
    }
    Map<Long, LoadMode> fields = new TreeMap<>();
    collection.schema().fields().forEach(field -> fields.put(field.id().value(), UNREAD));
    LoadModes modes = new LoadModes(fields, /* indexes= */ Map.of());
    CollectionSegments stored = context.dataCoord.segmentCatalog().of(id);
    List<LoadSegment> segments = new ArrayList<>();
    List<SegmentId> replaced = new ArrayList<>();
    HybridTs readableFrom = stored.readableFrom(vchannel);
    for (SegmentRecord record : stored.recordsOf(vchannel)) {
      SegmentMeta segment = record.meta().withIndexes(List.of());
      if (record.isLive()) {
        segments.add(new LoadSegment(segment, stored.deltasFor(segment), modes));
        readableFrom = HybridTs.max(readableFrom, segment.deletesAppliedTs());
      } else {
        replaced.add(record.id());
      }
    }
    QueryView view =
        new QueryView(
            ParkShard.VIEW_VERSION,
            segments.stream()
                .map(each -> new ViewSegment(each.segment().id(), ParkShard.NODE))
                .toList(),
            replaced,
            recovery.checkpoint().tick(),
            readableFrom);
    LoadMeta load =
        new LoadMeta(
            id,
            /* wholeCollection= */ true,
            collection.partitions().stream().map(PartitionMeta::id).toList(),
            /* fields= */ List.of(),
            /* replicas= */ 1,
            HybridTs.ZERO);
    HybridTs reset = context.dataCoord.timeline().reset();
    WatchShard watch =
        new WatchShard(recovery, load, /* indexes= */ List.of(), view, /* replica= */ 0, reset);
    return new StoredShard(owner, new ParkShard(context.nextVersion(), watch, segments));
  }
}
