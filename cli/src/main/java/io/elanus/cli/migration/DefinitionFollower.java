package io.elanus.cli.migration;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.DefinitionDiff;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.wire.proto.schema.FieldSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Applies the changes that the definition of a source has had since the previous pass to its
/// target. The two servers may describe the same definition differently, and an administrator may
/// have tuned the target, so changes are found by comparing the source with its own earlier
/// [#digests].
///
/// It asks the target for whatever the API can alter, and then compares the changed parts. If the
/// target has refused or still differs, the collection must be copied anew. Every step can be
/// repeated. Missing partitions and indexes are left to [RemoteCollection#createParts].
///
/// Not thread-safe.
final class DefinitionFollower {
  private static final int DIGEST_LENGTH = 12;
  private static final String ID = "id ";

  /// The highest field id, which also shows a field that came and went between two passes.
  private static final String HIGHEST_ID = ID + "*";

  /// The errors with which a server refuses a change, as opposed to a caller or a moment.
  private static final List<ErrorCode> REFUSALS =
      List.of(
          ErrorCode.PARAMETER_INVALID,
          ErrorCode.PARAMETER_MISSING,
          ErrorCode.INDEX_DUPLICATE,
          ErrorCode.UNIMPLEMENTED);

  private final CollectionDefinition source;
  private final Map<String, String> earlier;
  private final Map<String, String> current;
  private final Set<String> changed;

  DefinitionFollower(CollectionDefinition source, Map<String, String> earlier) {
    this.source = source;
    this.earlier = earlier;
    this.current = digests(source);
    this.changed = new TreeSet<>(earlier.keySet());
    changed.addAll(current.keySet());
    changed.removeIf(part -> Objects.equals(earlier.get(part), current.get(part)));
  }

  /// Returns a digest of each field, function, index, property and other option, and the id of each
  /// field, by kind and name.
  static Map<String, String> digests(CollectionDefinition definition) {
    Map<String, String> digests = new TreeMap<>();
    Map<String, String> properties = definition.properties();
    properties.forEach((key, value) -> digests.put("property " + key, digest(value)));
    // The properties are kept apart, because one may have the name of an option.
    var options = definition.description().toBuilder().clearProperties();
    options.getSchemaBuilder().clearProperties();
    DefinitionDiff.parts(
            new CollectionDefinition(
                options.build(), definition.indexes(), definition.partitions()))
        .forEach((part, values) -> {
          if (part.equals("collection")) {
            values.forEach((key, value) -> digests.put("option " + key, digest(value)));
          } else if (!part.startsWith("partition ")) {
            digests.put(part, digest(values.toString()));
          }
        });
    Stream.concat(
            CollectionDefinition.MIGRATION_PROPERTIES.stream(),
            Stream.of(PropertyKeys.PRESERVE_FIELD_IDS, PropertyKeys.MAX_FIELD_ID))
        .forEach(key -> digests.remove("property " + key));
    digests.remove("field " + CollectionSchema.DYNAMIC_FIELD); // Only some servers describe it.
    fields(definition).forEach(field -> digests.put(ID + field.getName(), "" + field.getFieldID()));
    for (var struct : definition.description().getSchema().getStructArrayFieldsList()) {
      digests.put(ID + struct.getName(), "" + struct.getFieldID());
    }
    digests.put(HIGHEST_ID, properties.getOrDefault(PropertyKeys.MAX_FIELD_ID, ""));
    return digests;
  }

  private static String digest(String value) {
    return Sha256.hex(value.getBytes(StandardCharsets.UTF_8)).substring(0, DIGEST_LENGTH);
  }

  private static Stream<FieldSchema> fields(CollectionDefinition definition) {
    return definition.description().getSchema().getFieldsList().stream()
        .filter(field -> !field.getIsDynamic());
  }

  /// Returns whether the definition has changed. A saved state need not have ids.
  boolean hasChanges() {
    return changed.stream().anyMatch(part -> !part.startsWith(ID) || earlier.containsKey(part));
  }

  /// Returns whether fields may have been added or dropped, which changes rows without a write.
  boolean changesRows() {
    return changed.stream().anyMatch(part -> part.startsWith(ID));
  }

  /// Returns the digests to save before [#follow]. If that is interrupted, its parts then count as
  /// changed, even if the source has meanwhile undone the change.
  Map<String, String> pendingDigests() {
    Map<String, String> pending = new TreeMap<>(current);
    pending.putAll(earlier);
    changed.stream().filter(part -> !part.startsWith(ID)).forEach(part -> pending.put(part, ""));
    return pending;
  }

  /// Applies the changes, which may release the target. Returns why it must be copied anew, if so.
  Optional<String> follow(RemoteCollection target) {
    for (String field : changed(ID)) {
      if (earlier.containsKey(ID + field) && !HIGHEST_ID.equals(ID + field)) {
        return Optional.of("the source has dropped its field " + field);
      }
    }
    if (!hasChanges()) {
      return Optional.empty();
    }
    try {
      alter(target, target.describe());
    } catch (CommandException e) {
      if (REFUSALS.stream().noneMatch(e::is)) {
        throw e;
      }
      return Optional.of("a change of the source cannot be applied (" + e.getMessage() + ")");
    }
    Map<String, String> copy = digests(target.describe());
    return changed.stream()
        .filter(part -> Stream.of("field ", "function ", "option ").anyMatch(part::startsWith))
        .filter(part -> !Objects.equals(copy.get(part), current.get(part)))
        .map(part -> "the " + part + " has changed on the source")
        .findFirst();
  }

  /// Returns the names of the changed parts of a kind, such as `"index "`.
  private List<String> changed(String kind) {
    return changed.stream()
        .filter(part -> part.startsWith(kind))
        .map(part -> part.substring(kind.length()))
        .toList();
  }

  /// Properties come last, because they can name a new field, or require that there is no index.
  private void alter(RemoteCollection target, CollectionDefinition copy) {
    for (var index : copy.indexes()) {
      if (changed.contains("index " + index.getIndexName() + " on " + index.getFieldName())) {
        target.release();
        target.dropIndex(index.getIndexName());
      }
    }
    var schema = source.description().getSchema();
    Map<String, Map<String, String>> alterableOptions =
        Map.of(
            "option enable_dynamic_field",
            Map.of("dynamicfield.enabled", Boolean.toString(schema.getEnableDynamicField())),
            "option consistency_level",
            Map.of("consistency_level", source.description().getConsistencyLevel().name()),
            "option description",
            Map.of("collection.description", schema.getDescription()));
    changed.stream()
        .map(alterableOptions::get)
        .filter(Objects::nonNull)
        .forEach(target::setProperties);
    // In the order of the schema, which is also that of the columns in an application's inserts.
    fields(source)
        .filter(field -> changed.contains("field " + field.getName()))
        .forEach(field ->
            fields(copy)
                .filter(each -> each.getName().equals(field.getName()))
                .findFirst()
                .ifPresentOrElse(
                    existing -> alterField(target, existing, field), () -> target.addField(field)));
    Set<String> keys = new TreeSet<>(changed("property "));
    keys.removeAll(source.quotaKeys()); // They are set at the handover, not to limit the passes.
    if (!keys.isEmpty()) {
      target.release(); // Some properties cannot change while it is loaded.
      target.resetProperties(keys, source);
    }
  }

  private static void alterField(RemoteCollection target, FieldSchema copy, FieldSchema field) {
    Map<String, String> before = settings(copy);
    Map<String, String> after = settings(field);
    List<String> dropped = before.keySet().stream().filter(key -> !after.containsKey(key)).toList();
    after.entrySet().removeAll(before.entrySet());
    if (!dropped.isEmpty() || !after.isEmpty()) {
      target.release();
      target.alterField(field.getName(), after, dropped);
    }
  }

  private static Map<String, String> settings(FieldSchema field) {
    Map<String, String> settings = new TreeMap<>(KeyValuePairs.toMap(field.getTypeParamsList()));
    settings.put("field.description", field.getDescription());
    return settings;
  }
}
