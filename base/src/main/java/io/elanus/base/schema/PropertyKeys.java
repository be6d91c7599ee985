package io.elanus.base.schema;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The keys of collection and database properties, with the parsers that several modules share.
/// Unknown keys are stored and returned unchanged. A key that only one class interprets, such as a
/// quota, is declared in that class.
public final class PropertyKeys {
  /// The IANA time zone of timestamps without an offset. Also a search and query parameter.
  public static final String TIMEZONE = "timezone";

  /// The time to live of all rows, in seconds; 0 and -1 disable expiry.
  public static final String TTL_SECONDS = "collection.ttl.seconds";

  /// The name of the field that holds each row's expiry time.
  public static final String TTL_FIELD = "ttl_field";

  /// How far back a collection can be read, in seconds; 0 rejects reads of the past.
  public static final String HISTORY_SECONDS = "elanus.history.seconds";

  /// The recall that searches aim at, from 0.5 to 1, or 0 to take their parameters literally. Also
  /// a search parameter, a property of a database and a setting.
  public static final String SEARCH_RECALL = "elanus.search.recall";

  /// The search parameter for the number of hits that are reranked or sorted.
  public static final String CANDIDATES = "elanus.candidates";

  /// The edits by which a word of a BM25 query may differ from a term: 0, 1, 2 or `auto`. Also a
  /// search parameter.
  public static final String FUZZINESS = "elanus.fuzziness";

  /// Whether the last word of a BM25 query may be the start of a term. Also a search parameter.
  public static final String PREFIX = "elanus.prefix";

  /// Whether loaded data is memory-mapped. Also valid on fields and indexes.
  public static final String MMAP = "mmap.enabled";

  /// The spelling of [#MMAP] that some clients use on fields.
  public static final String MMAP_ALIAS = "mmap_enabled";

  /// Milvus's lazy loading switch. Cannot be changed while the collection is loaded.
  public static final String LAZY_LOAD = "lazyload.enabled";

  /// The warm-up policy of one field or index: `sync`, `async` or `disable`.
  public static final String WARMUP = "warmup";

  /// The default warm-up policy of a collection's scalar fields.
  public static final String WARMUP_SCALAR_FIELD = "warmup.scalarField";

  /// The default warm-up policy of a collection's scalar indexes.
  public static final String WARMUP_SCALAR_INDEX = "warmup.scalarIndex";

  /// The default warm-up policy of a collection's vector fields.
  public static final String WARMUP_VECTOR_FIELD = "warmup.vectorField";

  /// The default warm-up policy of a collection's vector indexes.
  public static final String WARMUP_VECTOR_INDEX = "warmup.vectorIndex";

  /// Whether every search must filter on a single partition key value.
  public static final String PARTITION_KEY_ISOLATION = "partitionkey.isolation";

  /// Selects the result size limits. The only valid value is [#QUERY_MODE_LARGE_TOPK].
  public static final String QUERY_MODE = "query_mode";

  /// The value of [#QUERY_MODE] that raises the top-k limit.
  public static final String QUERY_MODE_LARGE_TOPK = "large_topk";

  /// Whether clients may supply the primary keys of an auto-id collection.
  public static final String ALLOW_INSERT_AUTO_ID = "allow_insert_auto_id";

  /// The highest field id that the collection has assigned. It is derived from the schema when a
  /// collection is described, and never stored.
  public static final String MAX_FIELD_ID = "max_field_id";

  /// Milvus's switch for creating a collection with the field ids of the request.
  public static final String PRESERVE_FIELD_IDS = "preserve_field_ids";

  /// The prefix of the database properties that each deny a class of requests.
  public static final String FORCE_DENY_PREFIX = "database.force.deny.";

  /// The database property that denies all DDL within the database.
  public static final String FORCE_DENY_DDL = FORCE_DENY_PREFIX + "ddl";

  /// The maximum size of a database's flushed segments, in MiB.
  public static final String DATABASE_DISK_QUOTA = "database.diskQuota.mb";

  /// The maximum size of a collection's flushed segments, in MiB.
  public static final String COLLECTION_DISK_QUOTA = "collection.diskProtection.diskQuota.mb";

  /// The maximum size of the flushed segments of each partition of a collection, in MiB.
  public static final String PARTITION_DISK_QUOTA = "partition.diskProtection.diskQuota.mb";

  /// Whether a collection is compacted automatically.
  public static final String AUTO_COMPACTION = "collection.autocompaction.enabled";

  /// Whether a loaded collection is closed while it is idle.
  public static final String IDLE_CLOSE = "collection.idleClose.enabled";

  /// The maximum number of collections in a database.
  public static final String MAX_COLLECTIONS = "database.max.collections";

  /// The number of replicas of a load that specifies none.
  public static final String COLLECTION_REPLICAS = "collection.replica.number";

  /// The comma-separated resource groups of a load that specifies none.
  public static final String COLLECTION_RESOURCE_GROUPS = "collection.resource_groups";

  /// A database's default for [#COLLECTION_REPLICAS].
  public static final String DATABASE_REPLICAS = "database.replica.number";

  /// A database's default for [#COLLECTION_RESOURCE_GROUPS].
  public static final String DATABASE_RESOURCE_GROUPS = "database.resource_groups";

  private PropertyKeys() {}

  /// Returns the [#TIMEZONE] of validated properties, or UTC if it is not set.
  public static ZoneId timezone(Map<String, String> properties) {
    String zone = properties.get(TIMEZONE);
    return zone == null ? ZoneOffset.UTC : ZoneId.of(zone);
  }

  /// Validates [#TIMEZONE], if it is set.
  ///
  /// @throws DbException `PARAMETER_INVALID` if it is not an IANA time zone id
  public static void checkTimezone(Map<String, String> properties) {
    String zone = properties.get(TIMEZONE);
    if (zone != null && !ZoneId.getAvailableZoneIds().contains(zone)) {
      throw DbException.invalid("unknown or invalid IANA Time Zone ID: " + zone);
    }
  }

  /// Returns [#TTL_SECONDS] in milliseconds, or 0 if rows do not expire by age.
  public static long ttlMs(Map<String, String> properties) {
    return toMillis(properties.get(TTL_SECONDS));
  }

  /// Returns [#HISTORY_SECONDS] in milliseconds.
  public static long historyMs(Map<String, String> properties) {
    return toMillis(properties.get(HISTORY_SECONDS));
  }

  private static long toMillis(@Nullable String seconds) {
    try {
      return seconds == null
          ? 0
          : Math.max(0, Math.multiplyExact(Long.parseLong(seconds.strip()), 1000L));
    } catch (ArithmeticException | NumberFormatException e) {
      return 0; // Only a version with weaker validation can have stored such a value.
    }
  }

  /// Returns [#MMAP], falling back to [#MMAP_ALIAS], or null if neither is set.
  public static @Nullable Boolean mmap(Map<String, String> properties) {
    String value = properties.getOrDefault(MMAP, properties.get(MMAP_ALIAS));
    return value == null ? null : Booleans.isTrue(value);
  }

  /// Returns whether [#PARTITION_KEY_ISOLATION] is enabled.
  public static boolean hasPartitionKeyIsolation(Map<String, String> properties) {
    return Booleans.isTrue(properties.get(PARTITION_KEY_ISOLATION));
  }

  /// Returns those properties of a database that govern requests: the force-deny switches that are
  /// on, [#DATABASE_DISK_QUOTA] and [#SEARCH_RECALL].
  public static Map<String, String> databaseQuotas(Map<String, String> properties) {
    Map<String, String> quotas = new TreeMap<>();
    properties.forEach((key, value) -> {
      if (key.equals(DATABASE_DISK_QUOTA)
          || key.equals(SEARCH_RECALL)
          || (key.startsWith(FORCE_DENY_PREFIX) && Booleans.isTrue(value))) {
        quotas.put(key, value);
      }
    });
    return quotas;
  }

  /// Returns whether [#ALLOW_INSERT_AUTO_ID] is enabled.
  public static boolean allowsInsertAutoId(Map<String, String> properties) {
    return Booleans.isTrue(properties.get(ALLOW_INSERT_AUTO_ID));
  }

  /// Returns the recall target of the searches that set none: that of the collection, or else of
  /// its database, or else of the server.
  public static double searchRecall(
      Map<String, String> ofCollection, Map<String, String> ofDatabase, double ofServer) {
    Double target = tryParseRecall(ofCollection.get(SEARCH_RECALL));
    target = target == null ? tryParseRecall(ofDatabase.get(SEARCH_RECALL)) : target;
    return target == null ? ofServer : target;
  }

  /// Parses a recall target, or returns null unless it is 0 or from 0.5 to 1.
  public static @Nullable Double tryParseRecall(@Nullable String text) {
    if (text == null) {
      return null;
    }
    try {
      double value = Double.parseDouble(text);
      return value == 0 || (value >= 0.5 && value <= 1) ? value : null;
    } catch (NumberFormatException e) {
      return null;
    }
  }
}
