package io.elanus.cli.importer;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.IndexParamKeys;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.DefinitionDiff;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.SchemaMerge;
import io.elanus.cli.terminal.Terminal;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import io.elanus.frontend.grpc.convert.SchemaConverter;
import io.elanus.wire.meta.IndexMeta;
import io.elanus.wire.meta.TtlValidator;
import io.elanus.wire.meta.WritePolicy;
import io.elanus.wire.proto.milvus.IndexDescription;
import io.elanus.wire.proto.milvus.ReplicaInfo;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Derives the definition of the collection that `elanus import --replace` creates from that of its
/// predecessor. Whatever is not handled here is copied, and [DefinitionDiff] names whatever
/// changes.
///
/// Immutable.
///
/// @param old the predecessor at the start of the import
/// @param replicas its replicas at that time
record Replacement(CollectionDefinition old, List<ReplicaInfo> replicas) {
  private static final String DYNAMIC_FIELD_PROPERTY = "dynamicfield.enabled";

  /// Returns the definition of the successor.
  ///
  /// @param fresh the definition that a new collection would get for the input
  /// @param metric the metric that the command line asks for, or null
  /// @param selection the properties that store the selection
  CollectionDefinition successor(
      CollectionDefinition fresh,
      SchemaMerge.Request request,
      @Nullable String metric,
      Map<String, String> selection) {
    CollectionSchema schema =
        SchemaMerge.of(old.schema(), fresh.schema(), request, fieldsOf(old.indexes()));
    Map<String, String> properties = properties(schema);
    properties.putAll(selection);
    return new CollectionDefinition(
        old.description().toBuilder()
            .setSchema(SchemaConverter.toProto(schema, ZoneOffset.UTC))
            .clearProperties()
            .addAllProperties(KeyValuePairs.toList(properties))
            .build(),
        indexes(schema, fresh, metric),
        hasPartitionKey(schema)
            ? List.of()
            : Stream.of(
                    List.of(CollectionDefinition.DEFAULT_PARTITION),
                    old.partitions(),
                    fresh.partitions())
                .flatMap(List::stream)
                .distinct()
                .toList());
  }

  private static boolean hasPartitionKey(CollectionSchema schema) {
    return schema.fields().stream().anyMatch(field -> field.flags().partitionKey());
  }

  /// Returns the old properties, except for the selection and those that contradict `schema`.
  private Map<String, String> properties(CollectionSchema schema) {
    Map<String, String> kept = new TreeMap<>(old.properties());
    kept.keySet().removeAll(SelectionOptions.PROPERTIES);
    kept.keySet().removeAll(CollectionDefinition.MIGRATION_PROPERTIES);
    if (isRejected(() -> TtlValidator.check(schema, Map.of(), kept))) {
      kept.remove(PropertyKeys.TTL_FIELD);
    }
    if (isRejected(() -> WritePolicy.checkVersionField(schema, kept))) {
      kept.remove(WritePolicy.VERSION_FIELD);
      kept.remove(WritePolicy.VERSION_RULE);
    }
    if (!hasPartitionKey(schema) && PropertyKeys.hasPartitionKeyIsolation(kept)) {
      kept.remove(PropertyKeys.PARTITION_KEY_ISOLATION);
    }
    if (!schema.primaryKey().isAutoId() && PropertyKeys.allowsInsertAutoId(kept)) {
      kept.remove(PropertyKeys.ALLOW_INSERT_AUTO_ID);
    }
    if (schema.dynamicFieldEnabled() && Booleans.isFalse(kept.get(DYNAMIC_FIELD_PROPERTY))) {
      kept.remove(DYNAMIC_FIELD_PROPERTY);
    }
    return kept;
  }

  private static boolean isRejected(Runnable check) {
    try {
      check.run();
      return false;
    } catch (DbException _) {
      return true;
    }
  }

  /// Returns the old indexes that still fit, and those of `fresh` for new fields and for vector
  /// fields that would have none.
  private List<IndexDescription> indexes(
      CollectionSchema schema, CollectionDefinition fresh, @Nullable String metric) {
    CollectionSchema before = old.schema();
    List<IndexDescription> indexes = new ArrayList<>();
    for (IndexDescription index : old.indexes()) {
      if (contentOf(before, index).equals(contentOf(schema, index))) {
        Map<String, String> params = KeyValuePairs.toMap(index.getParamsList());
        // The server does not describe the parameters of a pending replacement.
        params.remove(IndexMeta.REPLACING);
        FieldSchema field = schema.field(index.getFieldName());
        if (metric != null && field != null && takesMetric(field)) {
          params.put(IndexParamKeys.METRIC_TYPE, metric);
        }
        indexes.add(
            index.toBuilder().clearParams().addAllParams(KeyValuePairs.toList(params)).build());
      }
    }
    Set<String> covered = fieldsOf(indexes);
    // A function that has got another model keeps the name of its output, which `fresh` may lack.
    List<IndexDescription> defaults =
        CollectionDefinition.of(schema, Objects.requireNonNullElse(metric, "COSINE")).indexes();
    Set<String> offered = fieldsOf(fresh.indexes());
    Stream.concat(
            fresh.indexes().stream(),
            defaults.stream().filter(index -> !offered.contains(index.getFieldName())))
        .filter(index -> {
          FieldSchema field = schema.field(index.getFieldName());
          return field != null
              && !covered.contains(field.name())
              && (field.type().isVector() || before.field(field.name()) == null);
        })
        .forEach(indexes::add);
    return indexes;
  }

  private static Set<String> fieldsOf(List<IndexDescription> indexes) {
    return indexes.stream().map(IndexDescription::getFieldName).collect(Collectors.toSet());
  }

  /// Returns what decides whether `index` fits its field in `schema`; empty for a dynamic key.
  private static List<Object> contentOf(CollectionSchema schema, IndexDescription index) {
    FieldSchema field = schema.field(index.getFieldName());
    if (field == null) {
      return List.of();
    }
    FunctionSchema function = schema.functionOf(field);
    return List.of(
        field.type(),
        Objects.requireNonNullElse(field.elementType(), field.type()),
        function == null || function.type() == FunctionType.TEXT_EMBEDDING ? "" : function.type());
  }

  /// Returns whether `--metric` applies to a field.
  static boolean takesMetric(FieldSchema field) {
    return field.dim() > 0
        && field.type() != DataType.BINARY_VECTOR
        && field.type() != DataType.ARRAY_OF_VECTOR;
  }

  /// Names all that the replacement of `target` by `successor` changes besides the rows.
  ///
  /// @param exported the definition in the input, if that is an export
  void report(
      RemoteCollection target,
      CollectionDefinition successor,
      @Nullable CollectionDefinition exported,
      Terminal terminal) {
    List<String> changes = new ArrayList<>(DefinitionDiff.between(old, successor));
    if (replicas.isEmpty()) {
      changes.add("load: the collection is loaded, with its default replicas");
    } else if (replicas.getFirst().getPartitionIdsCount() > 0) {
      changes.add("load: all partitions are loaded");
    }
    print("warning: the replacement changes the definition of " + target, changes, terminal);
    if (exported != null) {
      print(
          "the definition of " + target + " takes precedence over that of the export",
          DefinitionDiff.between(exported, successor),
          terminal);
    }
    if (successor.partitions().size() > 1
        && (exported == null || exported.partitions().size() < 2)) {
      terminal.note("warning: all rows go to the default partition, and the others will be empty");
    }
  }

  private static void print(String title, List<String> lines, Terminal terminal) {
    if (!lines.isEmpty()) {
      terminal.note(title + ":");
      lines.forEach(line -> terminal.note("  " + line));
    }
  }

  /// Returns the dynamic keys whose index covers only strings.
  List<String> keysIndexedAsText() {
    return old.indexes().stream()
        .filter(index -> old.schema().field(index.getFieldName()) == null)
        .filter(index ->
            "varchar"
                .equalsIgnoreCase(
                    KeyValuePairs.toMap(index.getParamsList()).get(IndexParamKeys.JSON_CAST_TYPE)))
        .map(IndexDescription::getFieldName)
        .toList();
  }

  /// Returns the resource group of each replica.
  List<String> replicaGroups() {
    return replicas.stream().map(ReplicaInfo::getResourceGroupName).toList();
  }

  /// Returns the properties that the successor has only while its rows are written. The server
  /// would give it the defaults of a new collection for those that the predecessor lacks.
  Map<String, String> placeholders() {
    Map<String, String> neutral =
        new TreeMap<>(
            Map.of(
                PropertyKeys.TIMEZONE, "UTC",
                WritePolicy.ON_CONFLICT, "allow",
                WritePolicy.REQUEST_IDS, "false"));
    neutral.keySet().removeAll(old.properties().keySet());
    return neutral;
  }

  /// Throws [CommandException] if the replacement would undo a change to `target`.
  void checkUnchanged(RemoteCollection target) {
    List<String> changes = DefinitionDiff.between(old, target.describe());
    if (!changes.isEmpty()) {
      throw new CommandException(
          "%s was altered during the import (%s); repeat the command"
              .formatted(target, String.join("; ", changes)));
    }
  }
}
