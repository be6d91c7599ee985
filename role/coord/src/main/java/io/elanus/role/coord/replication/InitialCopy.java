package io.elanus.role.coord.replication;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.role.coord.datacoord.SegmentTransfer;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.meta.SnapshotMeta;
import io.elanus.wire.service.ReplicationRequest.BeginCopy;
import io.elanus.wire.service.ReplicationRequest.FinishCopy;
import io.elanus.wire.service.ReplicationRequest.RestoreCatalog;
import io.elanus.wire.service.ReplicationRequest.RestoreSegments;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Gatherers;

/// Copies a primary's state at a sync point to a secondary (rule X-03), in this order: definitions,
/// delta logs and segments, access control, load state. The secondary builds its own indexes.
///
/// Each step is retried while the secondary is unreachable or restarts. A restart of the primary's
/// coordinator begins a new copy.
///
/// Confined to the replication loop.
final class InitialCopy {
  private static final int MESSAGES_PER_CALL = 32;

  /// Few enough that the secondary registers them long before it could take them for orphans.
  private static final int FILES_PER_CALL = SegmentTransfer.MAX_RECORDS / 5;

  private final FileShipper shipper;
  private final ChannelMapping mapping;
  private final long id;
  private long totalBytes;

  /// Creates the copy `id`, which is also the epoch of `shipper`.
  InitialCopy(FileShipper shipper, ChannelMapping mapping, long id) {
    this.shipper = shipper;
    this.mapping = mapping;
    this.id = id;
  }

  long totalBytes() {
    return totalBytes;
  }

  long copiedBytes() {
    return Math.min(totalBytes, shipper.sentBytes());
  }

  /// Makes the target an empty secondary, provided that it has no data to lose.
  CompletableFuture<?> begin(ReplicateConfig topology) {
    return shipper.send(new BeginCopy(topology, id, /* discard= */ false), /* bytes= */ 0);
  }

  CompletableFuture<?> transfer(SyncPoints.Capture capture) {
    CatalogImage image = capture.image();
    List<SnapshotMeta.Contents> files = new ArrayList<>(capture.files().values());
    for (Message.Broadcast message : image.definitions().values()) {
      if (message instanceof Message.CreateSnapshot(var snapshot)) {
        files.add(snapshot.contents());
      }
    }
    totalBytes =
        files.stream()
            .flatMap(each -> each.segments().stream())
            .mapToLong(segment -> segment.stats().sizeBytes())
            .sum();
    // Rows keep their timestamps, so the secondary's own must be later.
    return shipper
        .advanceClock()
        .thenCompose(_ -> restore(image.definitions()))
        // Only now: creating a collection removes the files that remain of its previous
        // incarnation.
        .thenCompose(_ -> Futures.forEach(image.definitions().values(), shipper::prepare))
        .thenCompose(_ ->
            Futures.forEach(
                image.collections(), each -> copyRows(each.id(), capture.filesOf(each))))
        .thenCompose(_ -> restore(image.access()))
        .thenCompose(_ -> restore(image.loads()));
  }

  /// Makes the secondary accept the log after the sync point.
  CompletableFuture<?> finish(CatalogImage image) {
    return shipper.send(
        new FinishCopy(image.topology(), id, List.copyOf(image.access().keySet())), /* bytes= */ 0);
  }

  private CompletableFuture<Void> restore(Map<String, Message.Broadcast> objects) {
    VChannel control = mapping.to().getFirst().controlChannel();
    return Futures.forEach(
        objects.values().stream().gather(Gatherers.windowFixed(MESSAGES_PER_CALL)).toList(),
        chunk -> {
          List<byte[]> encoded =
              chunk.stream()
                  .map(message -> MessageCodec.encode(WalMessage.of(control, mapping.map(message))))
                  .toList();
          return shipper.send(
              new RestoreCatalog(id, encoded),
              encoded.stream().mapToLong(each -> each.length).sum());
        });
  }

  /// Delta logs come first, so that no compaction on the secondary sees a segment without its
  /// deletes.
  private CompletableFuture<Void> copyRows(CollectionId collection, SnapshotMeta.Contents files) {
    return Futures.forEach(
            files.deltas().stream().gather(Gatherers.windowFixed(FILES_PER_CALL)).toList(),
            chunk -> copyDeltas(collection, chunk))
        .thenCompose(_ ->
            Futures.forEach(
                files.segments().stream().gather(Gatherers.windowFixed(FILES_PER_CALL)).toList(),
                chunk -> copySegments(collection, chunk)));
  }

  private CompletableFuture<?> copyDeltas(CollectionId collection, List<DeltaLogMeta> deltas) {
    return shipper
        .copyDeltas(deltas)
        .thenCompose(
            copies -> shipper.send(new RestoreSegments(id, collection, List.of(), copies), 0));
  }

  private CompletableFuture<?> copySegments(CollectionId collection, List<SegmentMeta> segments) {
    return shipper
        .copySegments(segments)
        .thenCompose(
            copies -> shipper.send(new RestoreSegments(id, collection, copies, List.of()), 0));
  }
}
