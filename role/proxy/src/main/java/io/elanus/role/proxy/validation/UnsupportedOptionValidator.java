package io.elanus.role.proxy.validation;

import static java.util.Map.entry;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.common.ingest.RowAssembler;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.fuzzy.Tolerance.Fuzziness;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Rejects options that would change results or protect data, but that this server cannot apply.
/// Other options pass unless they are [UnknownOptions]; see docs/reference/compatibility.md.
public final class UnsupportedOptionValidator {
  /// The search parameter that asks for the recall of each query.
  public static final String CALCULATE_RECALL = "enable_recall_calculation";

  private static final Map<String, UnsupportedFeature> FEATURES =
      Map.ofEntries(
          entry("cipher.", UnsupportedFeature.ENCRYPTION),
          entry("ezk", UnsupportedFeature.ENCRYPTION),
          entry("namespace.", UnsupportedFeature.NAMESPACES),
          entry("replicate.", UnsupportedFeature.REPLICATION_TARGET),
          entry("collection.insert.idempotency.enabled", UnsupportedFeature.IDEMPOTENT_WRITES),
          entry("collection.external_source", UnsupportedFeature.EXTERNAL_COLLECTIONS),
          entry("collection.external_spec", UnsupportedFeature.EXTERNAL_COLLECTIONS),
          entry(PropertyKeys.PRESERVE_FIELD_IDS, UnsupportedFeature.PRESERVED_FIELD_IDS),
          entry("start_ts", UnsupportedFeature.BACKUP_TIME_RANGE),
          entry("startts", UnsupportedFeature.BACKUP_TIME_RANGE),
          entry("end_ts", UnsupportedFeature.BACKUP_TIME_RANGE),
          entry("endts", UnsupportedFeature.BACKUP_TIME_RANGE));

  /// The boolean options of unsupported features, besides those that end in `.enabled`.
  private static final Set<String> SWITCHES = Set.of(PropertyKeys.PRESERVE_FIELD_IDS);

  private static final Map<String, UnsupportedFeature> READ_FEATURES =
      new TreeMap<>(
          Map.of(
              "namespace", UnsupportedFeature.NAMESPACES,
              "rls_principal", UnsupportedFeature.NESTED_PRINCIPAL));

  /// The values with which clients send a parameter that the application did not set.
  private static final Set<String> UNSET = Set.of("", "0", "false", "null");

  private static final Set<String> BOOLEAN_KEYS =
      Set.of(
          PropertyKeys.ALLOW_INSERT_AUTO_ID,
          PropertyKeys.AUTO_COMPACTION,
          PropertyKeys.IDLE_CLOSE,
          PropertyKeys.PREFIX,
          RowAssembler.ALLOW_FUNCTION_OUTPUTS,
          FieldAnalyzer.ENABLE_ANALYZER,
          TypeParamKeys.ENABLE_MATCH);

  private static final Set<String> DENY_KEYS =
      keysOf(RateClass::denyProperty, PropertyKeys.FORCE_DENY_DDL);

  private static final Set<String> LIMIT_KEYS =
      withRateKeys(
          PropertyKeys.DATABASE_DISK_QUOTA,
          PropertyKeys.COLLECTION_DISK_QUOTA,
          PropertyKeys.PARTITION_DISK_QUOTA,
          PropertyKeys.MAX_COLLECTIONS);

  /// The limits, protections and placement that only a database has.
  private static final Set<String> DATABASE_KEYS =
      Set.of(
          PropertyKeys.DATABASE_DISK_QUOTA,
          PropertyKeys.MAX_COLLECTIONS,
          PropertyKeys.DATABASE_REPLICAS,
          PropertyKeys.DATABASE_RESOURCE_GROUPS);

  /// The same for a collection, which does not inherit them from its database.
  private static final Set<String> COLLECTION_KEYS =
      withRateKeys(
          PropertyKeys.COLLECTION_DISK_QUOTA,
          PropertyKeys.PARTITION_DISK_QUOTA,
          PropertyKeys.TTL_SECONDS,
          PropertyKeys.TTL_FIELD,
          PropertyKeys.HISTORY_SECONDS,
          PropertyKeys.FUZZINESS,
          PropertyKeys.PREFIX,
          WritePolicy.VERSION_FIELD,
          WritePolicy.VERSION_RULE,
          PropertyKeys.PARTITION_KEY_ISOLATION,
          PropertyKeys.COLLECTION_REPLICAS,
          PropertyKeys.COLLECTION_RESOURCE_GROUPS);

  private UnsupportedOptionValidator() {}

  private static Set<String> keysOf(Function<RateClass, String> property, String... others) {
    Set<String> keys = new TreeSet<>(List.of(others));
    Stream.of(RateClass.values()).map(property).filter(key -> !key.isEmpty()).forEach(keys::add);
    return keys;
  }

  private static Set<String> withRateKeys(String... others) {
    Set<String> keys = keysOf(RateClass::rateProperty, others);
    keys.addAll(RowSecurity.RATE_KEYS);
    return keys;
  }

  /// Checks every option that a DDL request sets, and throws PARAMETER_INVALID for an unsupported
  /// one. Removing an option is always allowed.
  public static void check(DdlRequest request) {
    switch (request) {
      case DdlRequest.CreateDatabase create -> check(create.properties(), /* ofDatabase= */ true);
      case DdlRequest.AlterDatabase alter -> check(alter.set(), /* ofDatabase= */ true);
      case DdlRequest.CreateCollection create -> {
        checkCollection(create.options().properties());
        create.schema().fields().forEach(field -> check(field.typeParams()));
        create.schema().structs().forEach(struct -> check(struct.typeParams()));
      }
      case DdlRequest.AlterCollection alter -> checkCollection(alter.set());
      case DdlRequest.AlterField alter -> check(alter.set());
      case DdlRequest.AddField add -> check(add.field().typeParams());
      case DdlRequest.AddFunctionField add -> check(add.field().typeParams());
      case DdlRequest.AddStruct add -> {
        check(add.struct().typeParams());
        add.members().forEach(member -> check(member.typeParams()));
      }
      case DdlRequest.CreateIndex create -> check(create.userParams());
      case DdlRequest.AlterIndex alter -> check(alter.set());
      case DdlRequest.Import job -> check(job.options());
      default -> {}
    }
  }

  private static void checkCollection(Map<String, String> properties) {
    Map<String, String> others = new TreeMap<>(properties);
    for (String key : RowSecurity.KEYS) {
      String value = others.remove(key);
      if (value != null && !value.isEmpty() && Booleans.parse(value) == null) {
        throw UnsupportedFeature.rejection(key, "expected true or false");
      }
    }
    check(others);
  }

  /// Checks other properties, type parameters or import options, and throws PARAMETER_INVALID for
  /// an unsupported one.
  public static void check(Map<String, String> options) {
    check(options, /* ofDatabase= */ false);
  }

  private static void check(Map<String, String> options, boolean ofDatabase) {
    WritePolicy.checkValues(options);
    options.forEach((key, value) -> {
      if (value.isEmpty()) {
        return;
      }
      String normalized = key.strip().toLowerCase(Locale.ROOT);
      if ((normalized.startsWith("rls.") || key.equals(RowSecurity.PRINCIPAL_IS_USER))
          && !Booleans.isFalse(value)) {
        throw UnsupportedFeature.rejection(
            key,
            "row-level security is set by these properties of a collection: " + RowSecurity.KEYS);
      }
      UnsupportedFeature feature = featureOf(normalized, value);
      if (feature != null) {
        throw feature.rejection(key);
      }
      String reason =
          normalized.startsWith(PropertyKeys.FORCE_DENY_PREFIX)
              ? whyNotDenied(key, value, ofDatabase)
              : whyIgnored(key, value, ofDatabase);
      if (reason != null) {
        throw UnsupportedFeature.rejection(key, reason);
      }
    });
  }

  /// Returns the feature that an option turns on, or null if there is none or it is supported.
  /// `ezk` is Milvus's import option for an encryption zone key.
  private static @Nullable UnsupportedFeature featureOf(String key, String value) {
    boolean isSwitch = key.endsWith(".enabled") || SWITCHES.contains(key);
    if (isSwitch && Booleans.isFalse(value)) {
      return null;
    }
    if (key.equals("namespace.mode") && value.equals("partition_key")) {
      return null; // Milvus's default.
    }
    // A key that ends in a dot stands for its whole group.
    return FEATURES.getOrDefault(key, FEATURES.get(key.substring(0, key.indexOf('.') + 1)));
  }

  /// Returns why a force-deny property would not take effect, or null if it does.
  private static @Nullable String whyNotDenied(String key, String value, boolean ofDatabase) {
    if (Booleans.parse(value) == null) {
      return "expected true or false";
    }
    if (Booleans.isFalse(value)) {
      return null;
    }
    if (!DENY_KEYS.contains(key)) {
      return "expected one of " + DENY_KEYS;
    }
    return ofDatabase ? null : "it is a property of a database";
  }

  /// Returns why a switch or limit would count as absent, or null if it takes effect.
  private static @Nullable String whyIgnored(String key, String value, boolean ofDatabase) {
    if (value.equals("null") || value.equals("None")) {
      return null; // How pymilvus sends an option that is None.
    }
    if ((ofDatabase ? COLLECTION_KEYS : DATABASE_KEYS).contains(key)) {
      return "it is a property of a " + (ofDatabase ? "collection" : "database");
    }
    if (key.equals(PropertyKeys.HISTORY_SECONDS) && !value.matches("[0-9]{1,9}")) {
      return "expected a whole number of seconds below one billion";
    }
    if (key.equals(PropertyKeys.SEARCH_RECALL) && PropertyKeys.tryParseRecall(value) == null) {
      return "expected " + PropertyKeys.SEARCH_RECALL + " with " + RequestParams.RECALL_VALUES;
    }
    if (key.equals(PropertyKeys.FUZZINESS) && Fuzziness.parse(value) == null) {
      return "expected " + Fuzziness.VALUES;
    }
    if (BOOLEAN_KEYS.contains(key) && Booleans.parse(value) == null) {
      return "expected true or false";
    }
    return LIMIT_KEYS.contains(key) && RequestParams.tryParseDouble(value) == null
        ? "expected a number"
        : null;
  }

  /// Checks the parameters of a search or query, whose values may be quoted as in JSON. Throws
  /// PARAMETER_INVALID for an unsupported one.
  public static void checkRead(Map<String, String> params) {
    checkSearch(params);
    if (asksForRecall(params)) {
      throw recallRejection();
    }
    for (String key : List.of(PropertyKeys.FUZZINESS, PropertyKeys.PREFIX)) {
      if (isSet(params.get(key))) {
        throw UnsupportedFeature.rejection(
            key, "set it on a BM25 search or sub-search, or pass it to text_match");
      }
    }
  }

  private static boolean isSet(@Nullable String value) {
    return value != null && !UNSET.contains(value.replace("\"", "").toLowerCase(Locale.ROOT));
  }

  /// Returns whether [#CALCULATE_RECALL] is true. Throws `PARAMETER_INVALID` if it is no boolean.
  public static boolean asksForRecall(Map<String, String> params) {
    String value = params.getOrDefault(CALCULATE_RECALL, "").replace("\"", "");
    return !UNSET.contains(value.toLowerCase(Locale.ROOT))
        && RequestParams.getBoolean(Map.of(CALCULATE_RECALL, value), CALCULATE_RECALL);
  }

  /// Returns the error for a read that cannot apply [#CALCULATE_RECALL].
  public static DbException recallRejection() {
    return UnsupportedFeature.RECALL_CALCULATION.rejection(CALCULATE_RECALL);
  }

  /// Like [#checkRead], but accepts [#CALCULATE_RECALL].
  public static void checkSearch(Map<String, String> params) {
    READ_FEATURES.forEach((key, feature) -> {
      if (isSet(params.get(key))) {
        throw feature.rejection(key);
      }
    });
    UnknownOptions.check(OptionKeys.Place.READ, params);
  }
}
