package io.elanus.server.repair.channel;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.role.coord.catalog.CatalogKeys;
import io.elanus.role.coord.scrub.DataFile;
import io.elanus.role.coord.segment.SegmentChange;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.meta.ReplicationState;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/// The records that refer to stored data, read directly from a metadata store.
///
/// @param segments by key, like `deltas` and `snapshots`
public record StoredCatalog(
    List<CollectionMeta> collections,
    Map<String, SegmentRecord> segments,
    Map<String, DeltaLogMeta> deltas,
    Map<String, SnapshotMeta> snapshots,
    List<FileResourceMeta> resources,
    List<PChannel> pchannels,
    ReplicationState replication) {

  public static StoredCatalog read(MetaStore meta) {
    return new StoredCatalog(
        List.copyOf(read(meta, CatalogKeys.COLLECTIONS, CollectionMeta.class).values()),
        read(meta, SegmentChange.SEGMENTS, SegmentRecord.class),
        read(meta, SegmentChange.DELTAS, DeltaLogMeta.class),
        read(meta, CatalogKeys.SNAPSHOTS, SnapshotMeta.class),
        List.copyOf(read(meta, CatalogKeys.FILE_RESOURCES, FileResourceMeta.class).values()),
        read(meta, ChannelAssignment.PREFIX, ChannelAssignment.class).values().stream()
            .map(ChannelAssignment::pchannel)
            .toList(),
        read(meta, CatalogKeys.REPLICATION_STATE, ReplicationState.class)
            .getOrDefault(CatalogKeys.REPLICATION_STATE, ReplicationState.NONE));
  }

  private static <T> Map<String, T> read(MetaStore meta, String prefix, Class<T> type) {
    Map<String, T> records = new TreeMap<>();
    for (KeyValue entry : meta.range(KeyRange.prefix(prefix)).join().entries()) {
      records.put(entry.key(), WireJson.read(entry.value(), type));
    }
    return records;
  }

  public List<DataFile> files() {
    var segmentsOf = byCollection(segments, each -> each.meta().location().collectionId());
    var deltasOf = byCollection(deltas, DeltaLogMeta::collectionId);
    var snapshotsOf = byCollection(snapshots, each -> each.collection().id());
    List<DataFile> files = new ArrayList<>();
    resources.forEach(resource -> files.add(DataFile.of(resource)));
    for (CollectionMeta collection : collections) {
      CollectionId id = collection.id();
      files.addAll(
          DataFile.listAll(
                  collection, segmentsOf.apply(id), deltasOf.apply(id), snapshotsOf.apply(id))
              .values());
    }
    return files;
  }

  private static <T> Function<CollectionId, List<T>> byCollection(
      Map<String, T> records, Function<T, CollectionId> owner) {
    Map<CollectionId, List<T>> groups =
        records.values().stream().collect(Collectors.groupingBy(owner));
    return id -> groups.getOrDefault(id, List.of());
  }

  public Map<VChannel, CollectionMeta> shardsOf(PChannel pchannel) {
    Map<VChannel, CollectionMeta> shards = new TreeMap<>();
    for (CollectionMeta collection : collections) {
      collection.vchannels().stream()
          .filter(vchannel -> vchannel.pchannel().equals(pchannel))
          .forEach(vchannel -> shards.put(vchannel, collection));
    }
    return shards;
  }
}
