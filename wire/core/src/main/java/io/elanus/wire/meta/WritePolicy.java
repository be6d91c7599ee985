package io.elanus.wire.meta;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The collection properties that make writes conditional or idempotent (rules W-16 to W-18).
///
/// @param onConflict what an insert does with a primary key that exists
/// @param versionField the name of the field that decides whether a row replaces the stored one, or
///   null
/// @param versionRule how that field decides
/// @param usesRequestIds whether the request ids of clients serve as idempotency keys
public record WritePolicy(
    OnConflict onConflict,
    @Nullable String versionField,
    VersionRule versionRule,
    boolean usesRequestIds) {
  public static final String ON_CONFLICT = "elanus.insert.onConflict";
  public static final String VERSION_FIELD = "elanus.upsert.versionField";
  public static final String VERSION_RULE = "elanus.upsert.versionRule";
  public static final String REQUEST_IDS = "elanus.write.idempotentRequestIds";

  /// The value of [#ON_CONFLICT] that a collection gets if nobody chooses one. It means `replace`,
  /// and its case shows that it is no property of the client's, which gRPC would describe.
  public static final String DEFAULT_ON_CONFLICT = "Replace";

  public static final List<String> KEYS =
      List.of(ON_CONFLICT, VERSION_FIELD, VERSION_RULE, REQUEST_IDS);

  /// The values of [#ON_CONFLICT].
  public enum OnConflict {
    /// Stores a duplicate, as Milvus does.
    ALLOW,
    REPLACE,
    SKIP,
    ERROR
  }

  /// The values of [#VERSION_RULE].
  public enum VersionRule {
    GREATER,
    NEXT;

    /// Returns whether a row of the version `proposed` replaces one of the version `stored`.
    public boolean accepts(long stored, long proposed) {
      return proposed > stored && (this == GREATER || proposed == stored + 1);
    }
  }

  /// Reads the policy of a collection. Invalid values count as absent, and without [#ON_CONFLICT],
  /// duplicates are allowed.
  public static WritePolicy of(CollectionMeta collection) {
    Map<String, String> properties = collection.options().properties();
    String field = properties.get(VERSION_FIELD);
    return new WritePolicy(
        parse(OnConflict.values(), properties.get(ON_CONFLICT)).orElse(OnConflict.ALLOW),
        field != null && canHoldVersions(collection.schema(), field) ? field : null,
        parse(VersionRule.values(), properties.get(VERSION_RULE)).orElse(VersionRule.GREATER),
        Booleans.isTrue(properties.get(REQUEST_IDS)));
  }

  private static <E extends Enum<E>> Optional<E> parse(E[] values, @Nullable String text) {
    return Stream.of(values).filter(value -> value.name().equalsIgnoreCase(text)).findFirst();
  }

  private static boolean canHoldVersions(CollectionSchema schema, String name) {
    FieldSchema field = schema.field(name);
    return field != null
        && field.type() == DataType.INT64
        && !field.isPrimaryKey()
        && !schema.primaryKey().isAutoId();
  }

  /// Throws PARAMETER_INVALID for an invalid value among the properties of a collection or a
  /// database.
  public static void checkValues(Map<String, String> properties) {
    checkChoice(properties, ON_CONFLICT, OnConflict.values());
    checkChoice(properties, VERSION_RULE, VersionRule.values());
    String requestIds = properties.get(REQUEST_IDS);
    if (requestIds != null && Booleans.parse(requestIds) == null) {
      throw DbException.invalid(REQUEST_IDS, "true or false", requestIds);
    }
  }

  private static <E extends Enum<E>> void checkChoice(
      Map<String, String> properties, String key, E[] values) {
    String text = properties.get(key);
    if (text != null && parse(values, text).isEmpty()) {
      throw DbException.invalid(
          key, "one of " + Arrays.toString(values).toLowerCase(Locale.ROOT), text);
    }
  }

  /// Throws PARAMETER_INVALID unless the version field among all `properties` of a collection fits
  /// its schema.
  public static void checkVersionField(CollectionSchema schema, Map<String, String> properties) {
    String field = properties.get(VERSION_FIELD);
    if (field == null && properties.containsKey(VERSION_RULE)) {
      throw DbException.invalid(VERSION_RULE + " requires " + VERSION_FIELD + "; set or drop both");
    }
    if (field != null && !canHoldVersions(schema, field)) {
      throw DbException.invalid(
          VERSION_FIELD,
          "an INT64 field other than the primary key, in a collection without auto ids",
          field);
    }
  }

  /// Returns whether a collection has unique keys that clients may choose. Generated keys need no
  /// check.
  public static boolean checksKeys(CollectionMeta collection) {
    return of(collection).hasUniqueKeys()
        && (!collection.schema().primaryKey().isAutoId()
            || PropertyKeys.allowsInsertAutoId(collection.options().properties()));
  }

  /// Returns what an import job with these `options` does with a key that exists. The server sets
  /// that option: to `error` if the job's user may not upsert.
  public static OnConflict ofImport(Map<String, String> options) {
    return parse(OnConflict.values(), options.get(ON_CONFLICT)).orElse(OnConflict.ALLOW);
  }

  public boolean hasUniqueKeys() {
    return onConflict != OnConflict.ALLOW;
  }

  /// Returns whether the stored rows decide what an insert or an upsert writes.
  public boolean readsRows() {
    return (hasUniqueKeys() && onConflict != OnConflict.REPLACE) || versionField != null;
  }

  /// Returns whether a key identifies one row of the whole collection, rather than of a partition.
  public boolean spansPartitions() {
    return hasUniqueKeys() || versionField != null;
  }
}
