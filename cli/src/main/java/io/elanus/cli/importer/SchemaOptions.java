package io.elanus.cli.importer;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.ModelId;
import io.elanus.cli.DefaultModel;
import io.elanus.cli.Invocation;
import io.elanus.cli.ServerModels;
import io.elanus.cli.UsageException;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.source.SchemaInference;
import io.elanus.cli.source.SchemaInference.Choices;
import io.elanus.cli.source.SchemaInference.Model;
import io.elanus.cli.source.SchemaMerge;
import io.elanus.frontend.grpc.convert.KeyValuePairs;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.node.JsonNodeFactory;

/// The options of `elanus import` that shape the schema of a new collection.
///
/// Confined to the command's thread.
final class SchemaOptions {
  private static final String NO_MODEL = "none";
  private static final List<String> NAMES =
      List.of("embed", "split", "model", "analyzer", "primary-key", "auto-id", "type", "metric");
  private static final List<DataType> CHOOSABLE_TYPES =
      Stream.of(DataType.values()).filter(SchemaOptions::isChoosable).toList();

  private final Invocation invocation;
  private final Choices choices;
  private final String metric;

  /// The value of `--model`, or empty.
  private final String modelName;

  /// Reads the options, or throws [UsageException].
  SchemaOptions(Invocation invocation, Input input) {
    this.invocation = invocation;
    invocation.checkExclusive("auto-id", "primary-key", "split");
    invocation.checkExclusive("auto-id", "sync");
    modelName = invocation.option("model", "");
    metric = invocation.option("metric", "COSINE").toUpperCase(Locale.ROOT);
    if (!Set.of("COSINE", "L2", "IP").contains(metric)) {
      throw new UsageException("--metric needs COSINE, L2 or IP");
    }
    if (invocation.has("split") && input.passageColumn() != null) {
      throw new UsageException("--split applies to tables; documents are always split");
    }
    String analyzer = invocation.option("analyzer");
    choices =
        new Choices(
            invocation.has("auto-id") ? "" : invocation.option("primary-key"),
            invocation.has("embed")
                ? invocation.options("embed").stream().distinct().toList()
                : Optional.ofNullable(input.passageColumn()).stream().toList(),
            analyzer == null || analyzer.startsWith("{")
                ? analyzer
                : JsonNodeFactory.instance.objectNode().put("type", analyzer).toString(),
            types(invocation),
            invocation.has("split"),
            invocation.has("sync"));
    if (!choices.embed().stream()
        .allMatch(column -> choices.types().getOrDefault(column, DataType.VARCHAR).isString())) {
      throw new UsageException("the column of --embed must be a VarChar or a Text");
    }
  }

  private static boolean isChoosable(DataType type) {
    return switch (type.kind()) {
      case BOOLEAN, INTEGER, FLOAT, DOUBLE, JSON, ARRAY, FLOAT_VECTOR, SPARSE_VECTOR -> true;
      case STRING -> type != DataType.STRING;
      case BYTE_VECTOR, VECTOR_ARRAY, STRUCT_ARRAY -> false;
    };
  }

  private static Map<String, DataType> types(Invocation invocation) {
    Map<String, DataType> types = new TreeMap<>();
    for (String pair : invocation.options("type")) {
      int equals = pair.lastIndexOf('=');
      DataType type =
          CHOOSABLE_TYPES.stream()
              .filter(each ->
                  equals > 0
                      && each.wireName()
                          .equalsIgnoreCase(pair.substring(equals + 1).replace("_", "")))
              .findFirst()
              .orElseThrow(() ->
                  new UsageException(
                      "--type needs COLUMN=TYPE with one of "
                          + CHOOSABLE_TYPES.stream().map(DataType::wireName).toList()));
      types.put(pair.substring(0, equals), type);
    }
    return types;
  }

  /// Returns whether no option other than `allowed` is given.
  boolean hasOnly(String allowed) {
    return NAMES.stream().filter(invocation::has).allMatch(allowed::equals);
  }

  /// Returns the columns whose type the user has chosen.
  Set<String> typedColumns() {
    return choices.types().keySet();
  }

  /// Returns the definition of the collection `name` for `input`, and installs its model.
  ///
  /// @param old the schema of the collection to replace, or null
  CollectionDefinition infer(
      Input input, String name, @Nullable CollectionSchema old, ServerModels models) {
    SchemaInference inference =
        new SchemaInference(input, choices, old, invocation.terminal()::note);
    boolean hasText = !inference.embeddedColumns().isEmpty();
    boolean namesModel = invocation.has("model") && !modelName.equals(NO_MODEL);
    if (!hasText && (namesModel || invocation.has("analyzer") || invocation.has("split"))) {
      throw new UsageException(
          "--model, --analyzer and --split need --embed, because a list of numbers is taken for the vector");
    }
    ModelId modelId = hasText ? model(inference, input, old) : ModelId.unpinned(NO_MODEL);
    Model model;
    try {
      model = modelId.name().equals(NO_MODEL) ? null : models.install(modelId);
    } catch (CommandException e) {
      throw new CommandException(e.getMessage() + "; --model none searches by keywords alone", e);
    }
    if (model == null && !modelId.name().equals(NO_MODEL)) {
      models
          .terminal()
          .note("the schema omits the vectors of that model, whose dimension is not yet known");
    }
    CollectionSchema schema = inference.schema(name, model);
    if (old == null && modelName.equals(NO_MODEL)) {
      checkMetricApplies(schema);
    }
    return CollectionDefinition.of(schema, metric);
  }

  private void checkMetricApplies(CollectionSchema schema) {
    if (invocation.has("metric") && schema.fields().stream().noneMatch(Replacement::takesMetric)) {
      throw new UsageException("--metric applies to dense vectors, and the collection has none");
    }
  }

  /// A collection that is searched by text keeps its local model, or its lack of one.
  private ModelId model(SchemaInference inference, Input input, @Nullable CollectionSchema old) {
    boolean isNamed = invocation.has("model");
    if (old == null || old.functions().isEmpty()) {
      return ModelId.unpinned(isNamed ? modelName : defaultModel(inference, input).modelName);
    }
    ModelId kept =
        ModelId.allOf(old)
            .filter(model -> !isNamed || model.name().equals(modelName))
            .findFirst()
            .orElse(ModelId.unpinned(invocation.option("model", NO_MODEL)));
    if (!isNamed
        && kept.name().equals(DefaultModel.ENGLISH.modelName)
        && !inference.isEnglish(input)) {
      invocation
          .terminal()
          .note(
              "the collection keeps its model, which understands only English; --model %s changes it"
                  .formatted(DefaultModel.MULTILINGUAL.modelName));
    }
    return kept;
  }

  private DefaultModel defaultModel(SchemaInference inference, Input input) {
    if (inference.isEnglish(input)) {
      return DefaultModel.ENGLISH;
    }
    invocation
        .terminal()
        .note(
            "the text is not only English, so it gets the model %s; --model overrides that"
                .formatted(DefaultModel.MULTILINGUAL.modelName));
    return DefaultModel.MULTILINGUAL;
  }

  /// Returns the definition that a replacement gets with these options.
  ///
  /// @param fresh the definition in the input if that `isExport`, or else the inferred one
  CollectionDefinition successor(
      Replacement replacement,
      CollectionDefinition fresh,
      boolean isExport,
      SelectionOptions selection) {
    SchemaMerge.Request request =
        new SchemaMerge.Request(
            isExport,
            invocation.has("embed"),
            !isExport && invocation.has("model"),
            invocation.has("analyzer"),
            fieldNames(invocation.options("omit")),
            fieldNames(typedColumns()));
    CollectionDefinition successor =
        replacement.successor(
            fresh, request, invocation.has("metric") ? metric : null, selection.properties());
    if (!invocation.has("dry-run") || modelName.equals(NO_MODEL)) {
      checkMetricApplies(successor.schema()); // A dry run may lack the model, and so its vectors.
    }
    return successor;
  }

  private static Set<String> fieldNames(Collection<String> columns) {
    return columns.stream().map(RowConverter::fieldName).collect(Collectors.toSet());
  }

  /// Checks that an existing collection has what the options ask for, so that the command that
  /// created it can be repeated. Throws [CommandException] otherwise.
  void checkMatches(CollectionDefinition definition) {
    for (String option : NAMES) {
      if (invocation.has(option) && !matches(option, definition)) {
        throw new CommandException(
            "--%s differs from the existing collection; omit it, or add --replace to create the collection again"
                .formatted(option));
      }
    }
  }

  private boolean matches(String option, CollectionDefinition definition) {
    CollectionSchema schema = definition.schema();
    Set<String> texts =
        schema.functions().stream()
            .map(function -> function.inputs().getFirst())
            .collect(Collectors.toSet());
    return switch (option) {
      case "embed" -> texts.equals(fieldNames(choices.embed()));
      case "split" -> DerivedFields.passageOf(schema) != null;
      case "model" ->
          modelName.equals(
              schema.functions().stream()
                  .map(FunctionSchema::params)
                  .flatMap(params -> Stream.ofNullable(params.get("model_name")))
                  .findFirst()
                  .orElse(NO_MODEL));
      case "analyzer" ->
          schema.fields().stream()
              .filter(field -> texts.contains(field.name()))
              .allMatch(field ->
                  Objects.equals(field.typeParams().get("analyzer_params"), choices.analyzer()));
      case "primary-key" ->
          schema.primaryKey().equals(fieldOf(schema, invocation.required("primary-key")));
      case "type" ->
          choices.types().entrySet().stream()
              .allMatch(each ->
                  Optional.ofNullable(fieldOf(schema, each.getKey()))
                      .filter(field -> field.type() == each.getValue())
                      .isPresent());
      case "metric" ->
          definition.indexes().stream()
              .map(index -> KeyValuePairs.toMap(index.getParamsList()).get("metric_type"))
              .anyMatch(metric::equals);
      default -> false;
    };
  }

  private static @Nullable FieldSchema fieldOf(CollectionSchema schema, String column) {
    return schema.field(RowConverter.fieldName(column));
  }
}
