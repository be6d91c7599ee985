package io.elanus.role.coord.context;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.work.FairKey;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.engine.storage.meta.Delete;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.CollectionMeta;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Limits the heap that the records of the metadata store take once they are loaded, because a
/// store that outgrew the heap would also fail every restart.
///
/// The [FencedStore] reports every record that it loads or writes, so a new kind of record is
/// counted by default. A write is never rejected: it may complete a flush or a committed broadcast.
/// Instead, a client's change is [admitted][#admit] before its commit point.
///
/// The third component of a key names the record's *owner*, usually a collection. A share that has
/// reached its limit still has a *reserve* for owners that hold little, so that one tenant cannot
/// block the others. The reserve is half as large again for databases that hold little.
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

  /// An owner may use the reserve while this many times as much as it holds remains free.
  private static final long RESERVE_FACTOR = 4;

  private static final DatabaseId NO_DATABASE = new DatabaseId(-1);

  /// The kinds of records, with their limits and reserves in percent. They are separate, so that
  /// records which wait for a timer or for another client cannot block DDL.
  public enum Share {
    /// The catalog and every record that no other share covers.
    CATALOG(50, 20, "the catalog", "drop collections or other objects"),
    /// Segments, delta logs and checkpoints. A collection without room accepts no writes.
    SEGMENTS(50, 30, "the segment records", "flush less often, compact or drop data"),
    /// Unfinished import and restore jobs, each of which is an owner.
    IMPORTS(25, 10, "the unfinished import jobs", "wait for jobs to finish, abort them"),
    /// Finished import and restore jobs, which are counted and evicted where they are kept.
    FINISHED_IMPORTS(7, 0, "the finished import jobs", "wait"),
    /// Tombstones with an idempotency key, which are counted and evicted where they are kept.
    TOMBSTONES(8, 0, "the idempotency keys", "wait"),
    /// Manual compactions, of which the finished ones are evicted.
    COMPACTIONS(5, 0, "the compaction jobs", "wait");

    private final int percent;
    private final int reservePercent;
    private final String subject;
    private final String remedy;

    Share(int percent, int reservePercent, String subject, String remedy) {
      this.percent = percent;
      this.reservePercent = reservePercent;
      this.subject = subject;
      this.remedy = remedy;
    }

    private static Share of(String key) {
      if (key.startsWith("segments/")) {
        return key.startsWith("segments/compaction/") ? COMPACTIONS : SEGMENTS;
      }
      return key.startsWith("import/") ? IMPORTS : CATALOG;
    }
  }

  private record Owner(Share share, String name) {
    static Owner of(String key) {
      int start = key.indexOf('/', key.indexOf('/') + 1) + 1;
      int end = key.indexOf('/', start);
      return new Owner(Share.of(key), key.substring(start, end < 0 ? key.length() : end));
    }

    static Owner of(Share share, long id) {
      return new Owner(share, share == Share.CATALOG ? Long.toString(id) : FencedStore.idInKey(id));
    }
  }

  private final long limitBytes;

  /// In the natural order, which is faster than that of the store and has the same prefix ranges.
  @GuardedBy("this")
  private final TreeMap<String, Long> weights = new TreeMap<>();

  /// The weights of the records and of the admitted changes in flight.
  @GuardedBy("this")
  private final Map<Share, Long> used = new EnumMap<>(Share.class);

  @GuardedBy("this")
  private final Map<Owner, Long> owned = new HashMap<>();

  private volatile @Nullable CatalogView catalog;

  MetadataBudget(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /// Sets the catalog by which the records of collections are charged to their databases.
  public void attach(CatalogView view) {
    catalog = view;
  }

  /// Returns the database that is charged for a collection, as the tenant, and the collection. All
  /// purged collections share one tenant.
  public FairKey ownerOf(CollectionId collection) {
    return new FairKey(databaseOf(collection), collection);
  }

  private DatabaseId databaseOf(CollectionId collection) {
    CollectionMeta meta = catalog == null ? null : catalog.storedCollection(collection);
    return meta == null ? NO_DATABASE : meta.owner().databaseId();
  }

  public long limitBytes(Share share) {
    return limitBytes / 100 * share.percent;
  }

  /// Returns the weight of the records of `share` and of its admitted changes.
  public synchronized long usedBytes(Share share) {
    return used.getOrDefault(share, 0L);
  }

  /// Returns the weight of the records whose owner is `id`.
  public synchronized long ownedBytes(Share share, long id) {
    return owned.getOrDefault(Owner.of(share, id), 0L);
  }

  /// Returns the weight of the records of a database and its collections. Visits all collections.
  private synchronized long databaseBytes(Share share, DatabaseId database) {
    List<CollectionMeta> all = catalog == null ? List.of() : catalog.storedCollections();
    return ownedBytes(share, database.value())
        + all.stream()
            .filter(each -> each.owner().databaseId().equals(database))
            .mapToLong(each -> ownedBytes(share, each.id().value()))
            .sum();
  }

  /// Returns whether an owner that holds `ownedBytes`, in a database that holds `databaseBytes`,
  /// may add to `share`.
  public boolean hasRoom(Share share, long ownedBytes, LongSupplier databaseBytes) {
    return fits(share, usedBytes(share), ownedBytes, databaseBytes);
  }

  /// Returns why a collection may not get more segments and delta logs, or null if it may.
  public @Nullable String segmentDenial(CollectionId collection) {
    boolean hasRoom =
        hasRoom(
            Share.SEGMENTS,
            ownedBytes(Share.SEGMENTS, collection.value()),
            () -> databaseBytes(Share.SEGMENTS, databaseOf(collection)));
    return hasRoom ? null : describeLimit(Share.SEGMENTS);
  }

  private boolean fits(Share share, long usedBytes, long ownedBytes, LongSupplier databaseBytes) {
    long excess = usedBytes - limitBytes(share);
    long reserve = limitBytes / 100 * share.reservePercent;
    long extended = reserve + reserve / 2;
    return excess <= 0
        || excess + RESERVE_FACTOR * ownedBytes <= reserve
        || (excess + RESERVE_FACTOR * ownedBytes <= extended
            && excess + RESERVE_FACTOR * databaseBytes.getAsLong() <= extended);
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
      int copies = additionalShards(value);
      if (copies > 0) {
        entry +=
            copies * weigh(WireJson.write(WireJson.read(value, CollectionMeta.class).schema()));
      }
    }
    return entry + weigh(value);
  }

  /// Returns the number of shards after the first in an encoded [CollectionMeta]. Decoding it would
  /// delay the start of a server with many collections. The member's name cannot match inside a
  /// string, where quotes are escaped.
  private static int additionalShards(byte[] collection) {
    String json = new String(collection, StandardCharsets.ISO_8859_1);
    int commas = 0;
    for (int i = json.indexOf("\"vchannels\":["); i >= 0 && json.charAt(i) != ']'; i++) {
      commas += json.charAt(i) == ',' ? 1 : 0;
    }
    return commas;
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
    // An unfinished broadcast is covered by its admission, and a tombstone by its keeper.
    if (!key.startsWith("broadcast/")) {
      put(key, weigh(key, value));
    }
  }

  private synchronized void put(String key, long weight) {
    Long previous = weights.put(key, weight);
    count(key, weight - (previous == null ? 0 : previous));
  }

  @GuardedBy("this")
  private void count(String key, long bytes) {
    Owner owner = Owner.of(key);
    used.merge(owner.share(), bytes, Long::sum);
    if (bytes != 0) {
      owned.merge(owner, bytes, (a, b) -> a + b == 0 ? null : a + b);
    }
  }

  /// Stops counting records that have been deleted or are no longer loaded.
  public synchronized void remove(KeyRange range) {
    SortedMap<String, Long> removed = within(range);
    for (Map.Entry<String, Long> entry : removed.entrySet()) {
      count(entry.getKey(), -entry.getValue());
    }
    removed.clear();
  }

  @GuardedBy("this")
  private SortedMap<String, Long> within(KeyRange range) {
    String to = range.to();
    return to == null ? weights.tailMap(range.from()) : weights.subMap(range.from(), to);
  }

  /// Reserves the growth that `changes` would cause. Changes that add nothing are always admitted.
  ///
  /// @param database the database that the changes belong to, or null if there is none
  /// @return releases the reservation; run it once, when the changes are committed or abandoned
  /// @throws DbException MEMORY_LIMIT_EXCEEDED if a share has no room for them
  public Runnable admit(List<Txn> changes, @Nullable DatabaseId database) {
    Map<String, Long> written = new TreeMap<>();
    for (Txn txn : changes) {
      for (Put put : txn.puts()) {
        written.put(put.key(), weigh(put.key(), put.value()));
      }
    }
    Map<Share, Long> reserved =
        reserve(
            written, changes.stream().flatMap(txn -> txn.deletes().stream()).toList(), database);
    return () -> release(reserved);
  }

  private synchronized Map<Share, Long> reserve(
      Map<String, Long> written, List<Delete> deletes, @Nullable DatabaseId database) {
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
    List<Owner> owners = written.keySet().stream().map(Owner::of).distinct().toList();
    for (Map.Entry<Share, Long> entry : growth.entrySet()) {
      Share share = entry.getKey();
      long ownedBytes = entry.getValue();
      for (Owner owner : owners) {
        ownedBytes += owner.share() == share ? owned.getOrDefault(owner, 0L) : 0;
      }
      LongSupplier databaseBytes =
          () -> entry.getValue() + (database == null ? 0 : databaseBytes(share, database));
      if (!fits(share, usedBytes(share) + entry.getValue(), ownedBytes, databaseBytes)) {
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

  /// Exports the usage of the shares that only an operator can free.
  public void registerGauges(MeterRegistry registry) {
    for (Share share : List.of(Share.CATALOG, Share.SEGMENTS)) {
      Gauge.builder(
              "elanus_metadata_usage_ratio", () -> (double) usedBytes(share) / limitBytes(share))
          .description("Estimated size of the stored metadata, divided by its limit.")
          .tag("share", share.name().toLowerCase(Locale.ROOT))
          .register(registry);
    }
  }

  /// Returns the MEMORY_LIMIT_EXCEEDED error for a share that is full.
  public DbException exceeded(Share share) {
    return DbException.withMessageSuffix(ErrorCode.MEMORY_LIMIT_EXCEEDED, describeLimit(share));
  }

  private String describeLimit(Share share) {
    return "%s would exceed the limit of %d MB; %s or raise %s"
        .formatted(share.subject, limitBytes(share) >> 20, share.remedy, MemoryBudget.SETTING);
  }
}
