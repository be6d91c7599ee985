package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/// An atomic change to one collection's records: a metadata transaction, and the matching in-memory
/// updates that [SegmentCatalog] applies after the commit. Mutators return this change.
///
/// Not thread-safe.
public final class SegmentChange {
  public static final String SEGMENTS = "segments/seg/";
  public static final String DELTAS = "segments/delta/";
  static final String CHECKPOINTS = "segments/checkpoint/";

  private final CollectionId collection;
  private final Txn.Builder txn = Txn.builder();
  private final List<Consumer<CollectionSegments>> effects = new ArrayList<>();

  SegmentChange(CollectionId collection) {
    this.collection = collection;
  }

  static String prefixOf(String kind, CollectionId collection) {
    return kind + FencedStore.idInKey(collection.value()) + "/";
  }

  /// Returns the key of a shard's [ChannelCheckpoint] in the metadata store.
  public static String checkpointKey(CollectionId collection, VChannel vchannel) {
    return prefixOf(CHECKPOINTS, collection) + vchannel.name();
  }

  private String key(String kind, long id) {
    return prefixOf(kind, collection) + FencedStore.idInKey(id);
  }

  /// Adds or replaces a segment's record.
  public SegmentChange put(SegmentRecord record) {
    txn.put(key(SEGMENTS, record.id().value()), WireJson.write(record));
    effects.add(state -> state.put(record));
    return this;
  }

  /// Removes a segment's record, but not its files.
  public SegmentChange remove(SegmentId segment) {
    txn.delete(key(SEGMENTS, segment.value()));
    effects.add(state -> state.removeSegment(segment));
    return this;
  }

  /// Adds the record of a delta log.
  public SegmentChange put(DeltaLogMeta delta) {
    txn.put(key(DELTAS, delta.id()), WireJson.write(delta));
    effects.add(state -> state.put(delta));
    return this;
  }

  /// Removes the record of a delta log, but not its file.
  public SegmentChange removeDelta(long delta) {
    txn.delete(key(DELTAS, delta));
    effects.add(state -> state.removeDelta(delta));
    return this;
  }

  /// Replaces a channel's checkpoint. The caller must ensure that it does not move back.
  public SegmentChange put(ChannelCheckpoint checkpoint) {
    txn.put(checkpointKey(collection, checkpoint.vchannel()), WireJson.write(checkpoint));
    effects.add(state -> state.put(checkpoint));
    return this;
  }

  /// Runs `action` together with the in-memory updates, once the change is durable.
  public SegmentChange afterCommit(Runnable action) {
    effects.add(_ -> action.run());
    return this;
  }

  /// Adds a record of another component to the transaction.
  public SegmentChange put(String key, byte[] value) {
    txn.put(key, value);
    return this;
  }

  /// Removes all segment, delta log and checkpoint records of the collection.
  public SegmentChange removeAll() {
    txn.deletePrefix(prefixOf(SEGMENTS, collection));
    txn.deletePrefix(prefixOf(DELTAS, collection));
    txn.deletePrefix(prefixOf(CHECKPOINTS, collection));
    effects.add(CollectionSegments::clear);
    return this;
  }

  boolean isEmpty() {
    return txn.isEmpty();
  }

  Txn.Builder txn() {
    return txn;
  }

  void applyTo(CollectionSegments state) {
    effects.forEach(effect -> effect.accept(state));
  }
}
