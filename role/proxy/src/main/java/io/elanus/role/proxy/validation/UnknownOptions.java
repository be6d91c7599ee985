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
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.OptionKeys;
import io.elanus.wire.meta.OptionKeys.Place;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/// Finds the options that would be accepted without effect although the client clearly expects one:
/// keys in this server's own namespace that do not exist where they are set, and the layout of a
/// collection given as a property. Unknown keys of other names may be Milvus's, and pass.
///
/// Thread-safe.
public final class UnknownOptions {
  /// An option that has no effect in its `place`.
  public record Unknown(Place place, String key, String value) {
    /// Returns the error, with PARAMETER_INVALID.
    public DbException rejection() {
      String reason =
          !OptionKeys.isOwnKey(key)
              ? "it is an argument of the collection's creation, not a property"
              : switch (place) {
                case INDEX -> "expected " + IndexMeta.REPLACE;
                case READ ->
                    "unknown search parameter; expected %s, %s, %s, %s or %s"
                        .formatted(
                            PropertyKeys.SEARCH_RECALL,
                            PropertyKeys.CANDIDATES,
                            PropertyKeys.FUZZINESS,
                            PropertyKeys.PREFIX,
                            History.AS_OF);
                case DATABASE, COLLECTION -> "expected one of " + place.keys();
                case OTHER -> "no option of Elanus can be set here";
              };
      return UnsupportedFeature.rejection(ErrorText.abbreviate(key, 256), reason);
    }
  }

  private UnknownOptions() {}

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
          // Only the server sets the rule for conflicts; DdlAuthorizer rejects that of a client.
          case DdlRequest.Import job ->
              find(Place.OTHER, job.options())
                  .filter(option -> !option.key().equals(WritePolicy.ON_CONFLICT));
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
        .filter(
            option -> !option.getValue().isEmpty() && OptionKeys.isUnknown(place, option.getKey()))
        .map(option -> new Unknown(place, option.getKey(), option.getValue()));
  }
}
