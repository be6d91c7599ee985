package io.elanus.role.coord.segment;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Invariants;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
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

  // The writes are kept as values too, because the transaction has only their encoded form.
  private final Map<SegmentId, SegmentRecord> records = new TreeMap<>();
  private final List<SegmentId> removedRecords = new ArrayList<>();
  private final Set<Long> addedDeltas = new TreeSet<>();
  private final Set<Long> removedDeltas = new TreeSet<>();
  private final List<ChannelCheckpoint> checkpoints = new ArrayList<>();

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
    records.put(record.id(), record);
    return this;
  }

  /// Removes a segment's record, but not its files.
  public SegmentChange remove(SegmentId segment) {
    txn.delete(key(SEGMENTS, segment.value()));
    effects.add(state -> state.removeSegment(segment));
    removedRecords.add(segment);
    return this;
  }

  /// Adds the record of a delta log.
  public SegmentChange put(DeltaLogMeta delta) {
    txn.put(key(DELTAS, delta.id()), WireJson.write(delta));
    effects.add(state -> state.put(delta));
    addedDeltas.add(delta.id());
    return this;
  }

  /// Removes the record of a delta log, but not its file.
  public SegmentChange removeDelta(long delta) {
    txn.delete(key(DELTAS, delta));
    effects.add(state -> state.removeDelta(delta));
    removedDeltas.add(delta);
    return this;
  }

  /// Replaces a channel's checkpoint, which must not move back.
  public SegmentChange put(ChannelCheckpoint checkpoint) {
    txn.put(checkpointKey(collection, checkpoint.vchannel()), WireJson.write(checkpoint));
    effects.add(state -> state.put(checkpoint));
    checkpoints.add(checkpoint);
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

  /// Checks that this change takes `state` to a valid one. Only the records that it writes are
  /// examined, so a defect of the stored state does not keep the coordinator from other work.
  void check(CollectionSegments state, Invariants invariants) {
    Map<Long, Integer> addedOwners = new TreeMap<>();
    for (SegmentRecord after : records.values()) {
      SegmentRecord before = state.record(after.id());
      if (before != null) {
        checkTransition(before, after, state, invariants);
        before.knownDeletes().logs().forEach(log -> addedOwners.merge(log, -1, Integer::sum));
      }
      after.knownDeletes().logs().forEach(log -> addedOwners.merge(log, 1, Integer::sum));
    }
    // A segment's own delta logs may have the only copy of its deletes, so it can be neither loaded
    // nor compacted without one of them.
    addedOwners.forEach((log, added) ->
        invariants.check(
            added <= 0 || addedDeltas.contains(log) || state.delta(log) != null,
            "a segment of collection %s lists the unknown delta log %d",
            collection,
            log));
    for (long log : removedDeltas) {
      invariants.check(
          state.ownersOf(log) + addedOwners.getOrDefault(log, 0) == 0,
          "delta log %d is removed while a segment lists it",
          log);
    }
    removedRecords.forEach(segment -> checkRemoval(segment, state, invariants));
    checkpoints.forEach(checkpoint -> checkProgress(checkpoint, state, invariants));
  }

  private void checkTransition(
      SegmentRecord before, SegmentRecord after, CollectionSegments state, Invariants invariants) {
    // QueryNodes and snapshots know a segment by its id, and never read its record again.
    invariants.check(
        before
            .meta()
            .withState(after.meta().state())
            .withIndexes(after.meta().indexes())
            .equals(after.meta()),
        "segment %s changes its contents from %s to %s",
        before.id(),
        before.meta(),
        after.meta());
    // The deletion of its files may have begun, and so may that of the delta logs that it needs.
    invariants.check(
        !before.isDropped() || after.isDropped(), "dropped segment %s is revived", before.id());
    if (before.replacedBy().equals(after.replacedBy())) {
      return;
    }
    // Each row is in exactly one live segment, so rows move from the inputs of a compaction to its
    // outputs in one transaction. Only a repair moves them back, by giving up all outputs.
    if (before.isLive()) {
      invariants.check(
          after.replacedBy().stream().allMatch(output -> isNewOutput(output, before, state)),
          "segment %s is replaced by %s, which are not new live segments of its shard and partition",
          before.id(),
          after.replacedBy());
    } else {
      invariants.check(
          after.isLive() && before.replacedBy().stream().allMatch(this::drops),
          "the rows of segment %s are in %s, but its successors become %s",
          before.id(),
          before.replacedBy(),
          after.replacedBy());
    }
  }

  private boolean isNewOutput(SegmentId id, SegmentRecord input, CollectionSegments state) {
    SegmentRecord output = records.get(id);
    return id.equals(SegmentRecord.NO_ROWS)
        || (output != null
            && output.isLive()
            && state.record(id) == null
            && output.meta().location().equals(input.meta().location()));
  }

  private boolean drops(SegmentId id) {
    SegmentRecord record = records.get(id);
    return record != null && record.isDropped();
  }

  /// Without the record, a replay of the WAL would take the segment's rows for growing ones, and
  /// the chain from its inputs to its outputs would be broken.
  private static void checkRemoval(SegmentId id, CollectionSegments state, Invariants invariants) {
    SegmentRecord record = state.record(id);
    invariants.check(
        record == null
            || (record.isDropped()
                && state.inputsOf(id).isEmpty()
                && state
                    .checkpointTick(record.meta().location().vchannel())
                    .isAtLeast(record.meta().stats().maxTs())),
        "the record of segment %s is removed while it is needed",
        id);
  }

  /// The WAL, delta logs and segment records before a checkpoint may already be deleted. Its other
  /// two ticks reject the reads that would miss rows which are gone.
  private static void checkProgress(
      ChannelCheckpoint after, CollectionSegments state, Invariants invariants) {
    ChannelCheckpoint before = state.checkpoint(after.vchannel());
    if (before == null) {
      return;
    }
    invariants.check(
        !before.position().isAfter(after.position())
            && after.tick().isAtLeast(before.tick())
            && after.truncationTick().isAtLeast(before.truncationTick())
            && after.emptyCompactionTick().isAtLeast(before.emptyCompactionTick()),
        "a checkpoint moves back from %s to %s",
        before,
        after);
  }

  void applyTo(CollectionSegments state) {
    effects.forEach(effect -> effect.accept(state));
  }
}
