package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.Delete;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.engine.storage.meta.MetaStoreKeys;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.TxnResult;
import io.elanus.engine.storage.meta.WatchEvent;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The uncommitted changes of one group commit, layered over the stored entries so that each
/// transaction observes its predecessors in the group.
///
/// Not thread-safe.
final class CommitGroup {
  /// The new state of a key; a null `entry` denotes deletion.
  record Change(@Nullable KeyValue entry) {}

  private final EntryStore base;
  private final LeaseTable leases;
  private final TreeMap<String, Change> changes = new TreeMap<>(MetaStoreKeys::compare);
  private final List<WatchEvent> events = new ArrayList<>();
  private long revision;

  CommitGroup(EntryStore base, LeaseTable leases, long revision) {
    this.base = base;
    this.leases = leases;
    this.revision = revision;
  }

  long revision() {
    return revision;
  }

  SortedMap<String, Change> changes() {
    return changes;
  }

  List<WatchEvent> events() {
    return events;
  }

  @Nullable KeyValue get(String key) {
    Change change = changes.get(key);
    return change == null ? base.get(key) : change.entry();
  }

  /// Applies `txn` atomically. Throws IO_KEY_NOT_FOUND if it refers to an unknown lease.
  TxnResult apply(Txn txn) {
    for (Compare compare : txn.compares()) {
      if (!evaluate(compare)) {
        return new TxnResult(false, revision);
      }
    }
    for (Put put : txn.puts()) {
      if (!leases.isAlive(put.lease())) {
        throw LeaseTable.notFound(put.lease());
      }
    }
    TreeSet<String> deletedKeys = new TreeSet<>(MetaStoreKeys::compare);
    for (Delete delete : txn.deletes()) {
      addExisting(delete.range(), deletedKeys);
    }
    if (deletedKeys.isEmpty() && txn.puts().isEmpty()) {
      return new TxnResult(true, revision);
    }
    revision++;
    deletedKeys.forEach(this::delete);
    List<Put> puts = new ArrayList<>(txn.puts());
    puts.sort((a, b) -> MetaStoreKeys.compare(a.key(), b.key()));
    puts.forEach(this::put);
    return new TxnResult(true, revision);
  }

  /// Removes `lease` and deletes its keys.
  TxnResult revoke(LeaseId lease) {
    List<String> keys = leases.remove(lease);
    if (!keys.isEmpty()) {
      revision++;
      keys.forEach(this::delete);
    }
    return new TxnResult(true, revision);
  }

  private boolean evaluate(Compare compare) {
    KeyValue entry = get(compare.key());
    return switch (compare) {
      case Compare.Absent _ -> entry == null;
      case Compare.ModRevision c -> entry != null && entry.modRevision() == c.revision();
      case Compare.Value c -> entry != null && Arrays.equals(entry.value(), c.value());
    };
  }

  /// Adds to `keys` the keys in `range` that exist after this group's changes so far.
  private void addExisting(KeyRange range, Set<String> keys) {
    if (range.isSingle()) {
      if (get(range.from()) != null) {
        keys.add(range.from());
      }
      return;
    }
    for (KeyValue entry : base.range(range, Integer.MAX_VALUE)) {
      keys.add(entry.key());
    }
    SortedMap<String, Change> changed =
        range.to() == null
            ? changes.tailMap(range.from())
            : changes.subMap(range.from(), range.to());
    changed.forEach((key, change) -> {
      if (change.entry() == null) {
        keys.remove(key);
      } else {
        keys.add(key);
      }
    });
  }

  private void put(Put put) {
    KeyValue before = get(put.key());
    long created = before == null ? revision : before.createRevision();
    KeyValue entry = new KeyValue(put.key(), put.value(), created, revision, put.lease());
    if (before != null) {
      leases.detach(before.lease(), put.key());
    }
    leases.attach(put.lease(), put.key());
    changes.put(put.key(), new Change(entry));
    events.add(new WatchEvent.Updated(entry));
  }

  private void delete(String key) {
    KeyValue before = get(key);
    if (before == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_INTERNAL, "delete of missing key " + key);
    }
    leases.detach(before.lease(), key);
    changes.put(key, new Change(null));
    events.add(new WatchEvent.Deleted(key, revision));
  }
}
