package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.common.ingest.JsonText;
import io.elanus.wire.meta.History;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/// Finds the options that would be accepted without effect although the client clearly expects one:
/// keys in this server's own namespace that do not exist where they are set, and the layout of a
/// collection given as a property. Unknown keys of other names may be Milvus's, and pass.
///
/// Thread-safe.
public final class UnknownOptions {
  /// Spellings of the arguments of a collection's creation that are not properties.
  private static final Pattern LAYOUT_KEY =
      Pattern.compile(
          "(?i)(collection\\.)?(num[._]?(shard|partition)s?|(shard|partition)s?[._]?num)");

  /// The properties in which `elanus migrate` and `elanus import` keep their state.
  private static final Pattern COMMAND_STATE =
      Pattern.compile("elanus\\.(migration(\\..+)?|import\\.(selection|root|appended))");

  /// Where an option is set, with the keys of this server that it takes.
  public enum Place {
    DATABASE,
    COLLECTION,
    INDEX,
    READ,
    /// A field, function, reranker, highlighter, load or import job.
    OTHER;

    private List<String> keys() {
      return switch (this) {
        // Which of them a database does not pass on is up to UnsupportedOptionValidator.
        case DATABASE, COLLECTION ->
            Stream.concat(
                    Stream.of(PropertyKeys.HISTORY_SECONDS, PropertyKeys.SEARCH_RECALL),
                    WritePolicy.KEYS.stream())
                .toList();
        // IndexParamsResolver tells where the recall target belongs.
        case INDEX ->
            List.of(
                IndexMeta.REPLACE,
                IndexMeta.REPLACING,
                IndexMeta.SERVED_BY,
                PropertyKeys.SEARCH_RECALL);
        case READ ->
            List.of(PropertyKeys.SEARCH_RECALL, History.AS_OF, ImportStatus.REQUIRE_NO_JOBS);
        case OTHER -> List.of();
      };
    }
  }

  /// An option that has no effect in its `place`.
  public record Unknown(Place place, String key, String value) {
    /// Returns the error, with PARAMETER_INVALID.
    public DbException rejection() {
      String reason =
          !isOwnKey(key)
              ? "it is an argument of the collection's creation, not a property"
              : switch (place) {
                case INDEX -> "expected " + IndexMeta.REPLACE;
                case READ -> "unknown search parameter; expected " + PropertyKeys.SEARCH_RECALL;
                case DATABASE, COLLECTION -> "expected one of " + place.keys();
                case OTHER -> "no option of Elanus can be set here";
              };
      return UnsupportedFeature.rejection(ErrorText.abbreviate(key, 256), reason);
    }
  }

  private UnknownOptions() {}

  /// Returns whether `key` starts with `elanus.` or `elanus_`, in any letter case.
  public static boolean isOwnKey(String key) {
    String name = key.strip();
    return Stream.of("elanus.", "elanus_")
        .anyMatch(
            prefix -> name.regionMatches(/* ignoreCase= */ true, 0, prefix, 0, prefix.length()));
  }

  /// Returns whether `key` is a spelling of the number of shards or partitions.
  public static boolean isLayoutKey(String key) {
    return LAYOUT_KEY.matcher(key).matches();
  }

  /// Returns whether the option `key` would have no effect in `place`.
  public static boolean isUnknown(Place place, String key) {
    boolean hasProperties = place == Place.DATABASE || place == Place.COLLECTION;
    return isOwnKey(key)
        ? !place.keys().contains(key) && !(hasProperties && COMMAND_STATE.matcher(key).matches())
        : hasProperties && isLayoutKey(key);
  }

  /// Throws PARAMETER_INVALID if one of `options` is unknown.
  public static void check(Place place, Map<String, String> options) {
    find(place, options)
        .findFirst()
        .ifPresent(unknown -> {
          throw unknown.rejection();
        });
  }

  /// Returns the unknown options that `request` sets. Removing an option is always allowed.
  public static List<Unknown> of(DdlRequest request) {
    Stream<Unknown> found =
        switch (request) {
          case DdlRequest.CreateDatabase create -> find(Place.DATABASE, create.properties());
          case DdlRequest.AlterDatabase alter -> find(Place.DATABASE, alter.set());
          case DdlRequest.CreateCollection create ->
              of(create.schema(), create.options().properties());
          case DdlRequest.AlterCollection alter -> find(Place.COLLECTION, alter.set());
          case DdlRequest.AlterField alter -> find(Place.OTHER, alter.set());
          case DdlRequest.AddField add -> find(Place.OTHER, add.field().typeParams());
          case DdlRequest.AddStruct add ->
              Stream.concat(
                      Stream.of(add.struct().typeParams()),
                      add.members().stream().map(FieldSchema::typeParams))
                  .flatMap(params -> find(Place.OTHER, params));
          case DdlRequest.AddFunction add -> find(Place.OTHER, add.function().params());
          case DdlRequest.AlterFunction alter -> find(Place.OTHER, alter.function().params());
          case DdlRequest.AddFunctionField add ->
              Stream.concat(
                  Stream.of(add.field().typeParams(), add.function().params())
                      .flatMap(params -> find(Place.OTHER, params)),
                  of(add.index()).stream());
          case DdlRequest.CreateIndex create -> find(Place.INDEX, create.userParams());
          case DdlRequest.AlterIndex alter -> find(Place.OTHER, alter.set());
          case DdlRequest.Import job -> find(Place.OTHER, job.options());
          default -> Stream.empty();
        };
    return found.toList();
  }

  /// Returns the unknown options of a collection's definition.
  public static Stream<Unknown> of(CollectionSchema schema, Map<String, String> properties) {
    return Stream.concat(
        find(Place.COLLECTION, properties),
        Stream.of(
                schema.fields().stream().map(FieldSchema::typeParams),
                schema.structs().stream().map(StructSchema::typeParams),
                schema.functions().stream().map(FunctionSchema::params))
            .flatMap(each -> each)
            .flatMap(params -> find(Place.OTHER, params)));
  }

  /// Returns the unknown ones of `options`, and of the JSON object in its member `params`. An empty
  /// value counts as unset.
  public static Stream<Unknown> find(Place place, Map<String, String> options) {
    String json = options.getOrDefault("params", "");
    // The test spares a search the parsing.
    Map<String, String> nested =
        json.toLowerCase(Locale.ROOT).contains("elanus") ? JsonText.members(json) : null;
    return Stream.concat(
            options.entrySet().stream(),
            nested == null ? Stream.empty() : nested.entrySet().stream())
        .filter(option -> !option.getValue().isEmpty() && isUnknown(place, option.getKey()))
        .map(option -> new Unknown(place, option.getKey(), option.getValue()));
  }
}
