package io.elanus.role.coord.context;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.engine.storage.meta.Delete;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStoreKeys;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/// Limits the heap that the records of the metadata store take once they are loaded, because a
/// store that outgrew the heap would also fail every restart.
///
/// The [FencedStore] reports every record that it loads or writes, so a new kind of record is
/// counted by default. A write is never rejected: it may complete a flush or a committed broadcast.
/// Instead, a client's change is [admitted][#admit] before its commit point.
///
/// Thread-safe.
public final class MetadataBudget {
  /// Accounts for the copies in other roles and for the encoded form read at startup.
  private static final long COPIES = 4;

  /// The estimated overhead of a record in the maps that index it, including the one here.
  private static final long ENTRY_BYTES = 192;

  /// The key of a property is a string object of its own, which the estimate of a JSON tree omits.
  private static final long PROPERTY_BYTES = 64;

  /// The string members of a typical record. Further ones are counted as properties.
  private static final long FIXED_STRING_MEMBERS = 32;

  /// A record that is read only on demand counts with this fraction of its size, which bounds the
  /// store too.
  private static final long UNLOADED_DIVISOR = 16;

  /// The parts of the limit. They are separate, so that records which wait for a timer or for
  /// another client cannot block DDL.
  public enum Share {
    /// The catalog, the segments and every record that no other share covers.
    CATALOG(50, "the catalog", "drop collections or other objects"),
    /// Unfinished import and restore jobs. New jobs are admitted only to half of the share, because
    /// their records grow as they run.
    IMPORTS(25, "the unfinished import jobs", "wait for jobs to finish, abort them"),
    /// Finished import and restore jobs, whose owner counts and evicts them.
    FINISHED_IMPORTS(7, "the finished import jobs", "wait"),
    /// Tombstones with an idempotency key, whose owner counts and evicts them.
    TOMBSTONES(8, "the idempotency keys", "wait"),
    /// Manual compactions, whose owner evicts the finished ones.
    COMPACTIONS(5, "the compaction jobs", "wait");

    private final int percent;
    private final String subject;
    private final String remedy;

    Share(int percent, String subject, String remedy) {
      this.percent = percent;
      this.subject = subject;
      this.remedy = remedy;
    }

    private static Share of(String key) {
      if (key.startsWith("import/")) {
        return IMPORTS;
      }
      return key.startsWith("segments/compaction/") ? COMPACTIONS : CATALOG;
    }
  }

  private final long limitBytes;

  @GuardedBy("this")
  private final TreeMap<String, Long> weights = new TreeMap<>(MetaStoreKeys::compare);

  /// The weights of the records and of the admitted changes in flight.
  @GuardedBy("this")
  private final Map<Share, Long> used = new EnumMap<>(Share.class);

  MetadataBudget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  public long limitBytes(Share share) {
    return limitBytes / 100 * share.percent;
  }

  /// Returns whether the stored records of `share` exceed its limit.
  public synchronized boolean isExceeded(Share share) {
    return used.getOrDefault(share, 0L) > limitBytes(share);
  }

  /// Returns the weight of stored bytes that are not loaded at startup.
  public static long weighUnloaded(long storedBytes) {
    return storedBytes / UNLOADED_DIVISOR;
  }

  /// Estimates the heap bytes of a record.
  private static long weigh(String key, byte[] value) {
    long entry = ENTRY_BYTES + key.length();
    if (key.startsWith("segments/") || key.startsWith("import/file/")) {
      return entry + 2L * value.length; // The server chooses their shape.
    }
    if (key.startsWith("catalog/collection/")) {
      // The recovery state of each shard has its own copy of the schema.
      CollectionMeta meta = WireJson.read(value, CollectionMeta.class);
      entry += meta.shards() > 1 ? (meta.shards() - 1) * weigh(WireJson.write(meta.schema())) : 0;
    }
    return entry + weigh(value);
  }

  private static long weigh(byte[] json) {
    long stringMembers = 0;
    for (int i = 1; i < json.length; i++) {
      stringMembers += json[i] == '"' && json[i - 1] == ':' ? 1 : 0;
    }
    return Math.max(COPIES * json.length, JsonHeapEstimator.estimateBytes(json, 0, json.length))
        + PROPERTY_BYTES * Math.max(0, stringMembers - FIXED_STRING_MEMBERS);
  }

  /// Counts a record that has been loaded or written, in place of its previous value.
  public void add(String key, byte[] value) {
    // An unfinished broadcast is covered by its admission, and a tombstone by its owner.
    if (!key.startsWith("broadcast/")) {
      put(key, weigh(key, value));
    }
  }

  private synchronized void put(String key, long weight) {
    Long previous = weights.put(key, weight);
    used.merge(Share.of(key), weight - (previous == null ? 0 : previous), Long::sum);
  }

  /// Stops counting records that have been deleted or are no longer loaded.
  public synchronized void remove(KeyRange range) {
    SortedMap<String, Long> removed = within(range);
    removed.forEach((key, weight) -> used.merge(Share.of(key), -weight, Long::sum));
    removed.clear();
  }

  @GuardedBy("this")
  private SortedMap<String, Long> within(KeyRange range) {
    String to = range.to();
    return to == null ? weights.tailMap(range.from()) : weights.subMap(range.from(), to);
  }

  /// Reserves the growth that `changes` would cause. Changes that add nothing are always admitted.
  ///
  /// @return releases the reservation; run it once, when the changes are committed or abandoned
  /// @throws DbException MEMORY_LIMIT_EXCEEDED if they would grow a share beyond its limit
  public Runnable admit(List<Txn> changes) {
    Map<String, Long> written = new TreeMap<>();
    for (Txn txn : changes) {
      for (Put put : txn.puts()) {
        written.put(put.key(), weigh(put.key(), put.value()));
      }
    }
    Map<Share, Long> reserved =
        reserve(written, changes.stream().flatMap(txn -> txn.deletes().stream()).toList());
    return () -> release(reserved);
  }

  private synchronized Map<Share, Long> reserve(Map<String, Long> written, List<Delete> deletes) {
    Map<Share, Long> growth = new EnumMap<>(Share.class);
    for (Map.Entry<String, Long> entry : written.entrySet()) {
      long added = entry.getValue() - weights.getOrDefault(entry.getKey(), 0L);
      growth.merge(Share.of(entry.getKey()), added, Long::sum);
    }
    for (Delete delete : deletes) {
      within(delete.range())
          .forEach((key, weight) -> growth.merge(Share.of(key), -weight, Long::sum));
    }
    growth.values().removeIf(bytes -> bytes <= 0);
    for (Map.Entry<Share, Long> entry : growth.entrySet()) {
      Share share = entry.getKey();
      long limit = share == Share.IMPORTS ? limitBytes(share) / 2 : limitBytes(share);
      if (entry.getValue() > limit - used.getOrDefault(share, 0L)) {
        throw exceeded(share);
      }
    }
    for (Map.Entry<Share, Long> entry : growth.entrySet()) {
      used.merge(entry.getKey(), entry.getValue(), Long::sum);
    }
    return growth;
  }

  private synchronized void release(Map<Share, Long> reserved) {
    for (Map.Entry<Share, Long> entry : reserved.entrySet()) {
      used.merge(entry.getKey(), -entry.getValue(), Long::sum);
    }
  }

  /// Returns the MEMORY_LIMIT_EXCEEDED error for a share that is full.
  public DbException exceeded(Share share) {
    return DbException.withMessageSuffix(
        ErrorCode.MEMORY_LIMIT_EXCEEDED,
        "%s would exceed the limit of %d MB; %s or raise %s"
            .formatted(share.subject, limitBytes(share) >> 20, share.remedy, MemoryBudget.SETTING));
  }
}
