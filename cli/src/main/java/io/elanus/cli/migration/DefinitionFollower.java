package io.elanus.cli.migration;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.DefinitionDiff;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.milvus.IndexDescription;
import io.elanus.wire.proto.schema.FieldSchema;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Applies the changes that the definition of a source has had since the previous pass to its
/// target. The two servers may describe the same definition differently, and an administrator may
/// have tuned the target, so changes are found by comparing the source with its own earlier
/// [#digests]. Every step can be repeated.
///
/// Missing partitions and indexes are left to [RemoteCollection#createParts].
record DefinitionFollower(RemoteCollection target, CollectionDefinition source) {
  private static final int DIGEST_LENGTH = 12;

  /// Returns a digest of each field, function, index, property and other option, by kind and name.
  static Map<String, String> digests(CollectionDefinition definition) {
    Map<String, String> digests = new TreeMap<>();
    Map<String, String> properties = definition.properties();
    DefinitionDiff.parts(definition.withoutProperties(CollectionDefinition.MIGRATION_PROPERTIES))
        .forEach((part, values) -> {
          if (part.equals("collection")) {
            values.forEach((key, value) ->
                digests.put(
                    (properties.containsKey(key) ? "property " : "option ") + key, digest(value)));
          } else if (!part.startsWith("partition ")) {
            digests.put(part, digest(values.toString()));
          }
        });
    digests.remove("property " + PropertyKeys.PRESERVE_FIELD_IDS);
    return digests;
  }

  private static String digest(String value) {
    return Sha256.hex(value.getBytes(StandardCharsets.UTF_8)).substring(0, DIGEST_LENGTH);
  }

  /// Applies the changes since `earlier`, and returns whether a field is among them. May release
  /// the target. Throws [CommandException] for a change that needs a new copy.
  boolean follow(Map<String, String> earlier) {
    Map<String, String> current = digests(source);
    Set<String> changed = new TreeSet<>(earlier.keySet());
    changed.addAll(current.keySet());
    changed.removeIf(part -> Objects.equals(earlier.get(part), current.get(part)));
    if (changed.contains("option enable_dynamic_field")) {
      target.setProperties(
          Map.of("dynamicfield.enabled", Boolean.toString(source.schema().dynamicFieldEnabled())));
    }
    // In the order of the schema, which is also that of the columns in an application's inserts.
    source.description().getSchema().getFieldsList().stream()
        .filter(field -> changed.contains("field " + field.getName()) && !field.getIsDynamic())
        .forEach(this::followField);
    for (String part : changed) {
      String name = part.substring(part.indexOf(' ') + 1);
      switch (part.substring(0, part.indexOf(' '))) {
        case "property" -> followProperty(name);
        case "option" -> followOption(name);
        case "index" -> dropIndex(name.substring(0, name.indexOf(" on ")));
        case "field" -> require(findField(source, name) != null, part);
        default -> require(/* isPossible= */ false, part);
      }
    }
    return changed.stream().anyMatch(part -> part.startsWith("field "));
  }

  private void followField(FieldSchema field) {
    String part = "field " + field.getName();
    FieldSchema copy = findField(target.describe(), field.getName());
    if (copy == null) {
      require(!field.getIsFunctionOutput(), part);
      target.addField(field);
      return;
    }
    List<KeyValuePair> params =
        field.getTypeParamsList().stream()
            .filter(param -> !copy.getTypeParamsList().contains(param))
            .toList();
    require(withoutParams(field).equals(withoutParams(copy)), part);
    if (!params.isEmpty()) {
      target.release();
      target.alterField(field.getName(), params);
    }
  }

  private static FieldSchema withoutParams(FieldSchema field) {
    return field.toBuilder().clearTypeParams().clearIndexParams().clearFieldID().build();
  }

  private static @Nullable FieldSchema findField(CollectionDefinition definition, String name) {
    return definition.description().getSchema().getFieldsList().stream()
        .filter(field -> field.getName().equals(name))
        .findFirst()
        .orElse(null);
  }

  private void followProperty(String key) {
    if (source.quotaKeys().contains(key)) {
      return; // It is set at the handover, because it would limit the passes.
    }
    target.release(); // Some properties cannot change while it is loaded.
    target.resetProperties(Set.of(key), source);
  }

  private void followOption(String name) {
    switch (name) {
      case "consistency_level" ->
          target.setProperties(Map.of(name, source.description().getConsistencyLevel().name()));
      case "description" ->
          target.setProperties(
              Map.of("collection.description", source.description().getSchema().getDescription()));
      default -> require(name.equals("enable_dynamic_field"), "option " + name);
    }
  }

  private void dropIndex(String name) {
    if (target.describe().indexes().stream()
        .map(IndexDescription::getIndexName)
        .anyMatch(name::equals)) {
      target.release();
      target.dropIndex(name);
    }
  }

  private static void require(boolean isPossible, String part) {
    if (!isPossible) {
      throw new CommandException(
          "the %s has changed on the source in a way that the target cannot follow; drop the collection on the target and run the command again"
              .formatted(part));
    }
  }
}
