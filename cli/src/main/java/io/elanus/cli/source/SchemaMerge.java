package io.elanus.cli.source;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.ModelId;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.schema.StructSchema;
import io.elanus.base.schema.TypeParamKeys;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Changes the schema of a replaced collection as far as the new input and the command line
/// require. Fields are matched by name.
///
/// Confined to the caller.
public final class SchemaMerge {
  /// What the command line asks to change.
  ///
  /// @param isExport whether the rows hold the outputs of the input's own functions
  /// @param embed whether the searchable columns are chosen
  /// @param model whether the model is chosen
  /// @param analyzer whether the analyzer is chosen
  /// @param omitted the fields of the omitted columns
  /// @param typed the fields of the columns whose type is chosen
  public record Request(
      boolean isExport,
      boolean embed,
      boolean model,
      boolean analyzer,
      Set<String> omitted,
      Set<String> typed) {}

  /// The server's default limit.
  private static final int MAX_FIELDS = 64;

  /// The parameters that apply to a field of any type.
  private static final List<String> STORAGE_KEYS =
      List.of(PropertyKeys.MMAP, PropertyKeys.MMAP_ALIAS, PropertyKeys.WARMUP);

  private static final List<String> ANALYZER_KEYS =
      List.of(SchemaInference.ENABLE_ANALYZER, "analyzer_params", "multi_analyzer_params");

  private final CollectionSchema old;
  private final CollectionSchema fresh;
  private final Request request;
  private final List<FunctionSchema> functions = new ArrayList<>();

  /// The fields of the result, before those that exist in both schemas are combined.
  private final Map<String, FieldSchema> fields = new LinkedHashMap<>();

  private final List<StructSchema> structs = new ArrayList<>();

  private SchemaMerge(CollectionSchema old, CollectionSchema fresh, Request request) {
    this.old = old;
    this.fresh = fresh;
    this.request = request;
  }

  /// Returns the schema of the successor of `old`, without a field for `$meta`.
  ///
  /// @param fresh the schema of an export, or one that [SchemaInference] has derived for `old`
  /// @param indexed the fields and dynamic keys that have an index in the old collection
  public static CollectionSchema of(
      CollectionSchema old, CollectionSchema fresh, Request request, Set<String> indexed) {
    return new SchemaMerge(old, fresh, request).merge(indexed);
  }

  private CollectionSchema merge(Set<String> indexed) {
    for (FieldSchema field : fresh.fields()) {
      // As a field, the column would no longer be covered by the index on its dynamic key.
      boolean staysDynamic =
          indexed.contains(field.name()) && old.field(field.name()) == null && isPlain(field);
      if (!field.isDynamic() && !field.flags().functionOutput() && !staysDynamic) {
        fields.put(field.name(), field);
      }
    }
    structs.addAll(fresh.structs());
    old.structs().forEach(this::keepStruct);
    old.functions().forEach(this::keepFunction);
    fresh.functions().stream().filter(this::isNeeded).forEach(function -> add(function, fresh));
    old.fields().stream()
        .filter(this::mayStayEmpty)
        .filter(field -> !fields.containsKey(field.name()))
        .limit(Math.max(0, MAX_FIELDS - fields.size()))
        .toList()
        .forEach(field -> fields.put(field.name(), field));
    List<FieldSchema> merged =
        Stream.concat(old.fields().stream().map(FieldSchema::name), fields.keySet().stream())
            .distinct()
            .flatMap(name -> Stream.ofNullable(fields.get(name)))
            .map(this::combine)
            .toList();
    return new CollectionSchema(
        old.name(),
        old.description(),
        old.dynamicFieldEnabled() || fresh.dynamicFieldEnabled(),
        /* version= */ 0,
        merged,
        structs,
        functions);
  }

  /// Returns whether nothing depends on a column being this field.
  private boolean isPlain(FieldSchema field) {
    return !request.isExport()
        && field.isNullable()
        && !request.typed().contains(field.name())
        && readers(fresh.functions(), field.name()).isEmpty();
  }

  /// Inference takes a list of objects for JSON.
  private void keepStruct(StructSchema struct) {
    FieldSchema column = fields.get(struct.name());
    boolean fits =
        column == null
            ? old.isNullable(struct) && !request.omitted().contains(struct.name())
            : isPlain(column);
    if (fits && fresh.struct(struct.name()) == null) {
      fields.remove(struct.name());
      structs.add(struct);
      old.membersOf(struct).forEach(member -> fields.put(member.name(), member));
    }
  }

  private void keepFunction(FunctionSchema function) {
    boolean hasTexts =
        function.inputs().stream()
            .map(fields::get)
            .allMatch(input -> input != null && input.type().isString());
    boolean isDeselected =
        request.embed() && readers(fresh.functions(), function.inputs().getFirst()).isEmpty();
    // An export is copied without embedding its rows.
    boolean isSuperseded =
        request.isExport()
            ? isEmbedding(function) || function.outputs().stream().anyMatch(fresh::hasFieldOrStruct)
            : function.outputs().stream().anyMatch(fields::containsKey);
    if (!hasTexts || isDeselected || isSuperseded) {
      return;
    }
    FunctionSchema rival = counterpart(function, fresh.functions());
    if (!request.model()
        || !isEmbedding(function)
        || (rival != null && modelOf(rival).equals(modelOf(function)))) {
      add(function, old);
    } else if (rival != null) {
      changeModel(function, rival);
    }
  }

  /// Keeps the names, by which applications search.
  private void changeModel(FunctionSchema function, FunctionSchema chosen) {
    functions.add(
        new FunctionSchema(
            function.id(),
            function.name(),
            function.description(),
            function.type(),
            function.inputs(),
            function.outputs(),
            chosen.params()));
    String output = function.outputs().getFirst();
    fields.put(
        output, Objects.requireNonNull(fresh.field(chosen.outputs().getFirst())).withName(output));
  }

  /// Returns whether a function of the input's schema is added. A column that is searchable already
  /// gets one only on request, or in place of a function that has lost its column.
  private boolean isNeeded(FunctionSchema function) {
    boolean isMissed = count(functions, function.type()) < count(old.functions(), function.type());
    return request.isExport()
        || (counterpart(function, functions) == null
            && (readers(functions, function.inputs().getFirst()).isEmpty()
                || request.embed()
                || (request.model() && isEmbedding(function))
                || isMissed));
  }

  private void add(FunctionSchema function, CollectionSchema source) {
    functions.add(function);
    function
        .outputs()
        .forEach(output -> fields.put(output, Objects.requireNonNull(source.field(output))));
  }

  /// Returns whether a field remains although the input has no column for it. Applications may
  /// write it. The fields of documents must go, because other commands recognize documents by them.
  private boolean mayStayEmpty(FieldSchema field) {
    if (DerivedFields.isChecksum(field.description())) {
      return !fresh.primaryKey().isAutoId();
    }
    return (field.isNullable() || field.defaultValue() != null)
        && !field.flags().functionOutput()
        && old.structOf(field) == null
        && fresh.struct(field.name()) == null
        && !DerivedFields.isMarker(field.description())
        && !request.omitted().contains(field.name())
        && DerivedFields.holdsDocuments(old::hasFieldOrStruct)
            == DerivedFields.holdsDocuments(fresh::hasFieldOrStruct);
  }

  /// Returns a field with all that it can keep of its namesake in the old schema.
  private FieldSchema combine(FieldSchema field) {
    FieldSchema former = old.field(field.name());
    if (former == null) {
      // Only the old collection decides how the rows are distributed.
      return field.withFlags(flags(field, FieldSchema.Flags.NONE, field.isNullable()));
    }
    boolean hasSameType =
        former.type() == field.type() && former.elementType() == field.elementType();
    boolean fits = hasSameType && former.isPrimaryKey() == field.isPrimaryKey();
    // Inference knows whether a function can read nulls.
    boolean hasSameReaders =
        readers(old.functions(), field.name()).equals(readers(functions, field.name()));
    boolean isNullable =
        (fits && (hasSameReaders || former.flags().partitionKey()))
            ? former.isNullable()
            : field.isNullable();
    boolean isMarked =
        DerivedFields.isMarker(field.description()) || DerivedFields.isMarker(former.description());
    return new FieldSchema(
        field.id(),
        field.name(),
        isMarked ? field.description() : former.description(),
        field.type(),
        field.elementType(),
        flags(field, fits ? former.flags() : FieldSchema.Flags.NONE, isNullable),
        params(former, field, hasSameType),
        fits ? former.defaultValue() : field.defaultValue());
  }

  private FieldSchema.Flags flags(FieldSchema field, FieldSchema.Flags kept, boolean isNullable) {
    return new FieldSchema.Flags(
        field.isPrimaryKey(),
        // An export has its keys, whichever way they came about.
        (request.isExport() && kept.primaryKey()) ? kept.autoId() : field.isAutoId(),
        kept.partitionKey(),
        kept.clusteringKey(),
        /* dynamic= */ false,
        isNullable,
        field.flags().functionOutput());
  }

  private Map<String, String> params(FieldSchema former, FieldSchema field, boolean hasSameType) {
    Map<String, String> given = field.typeParams();
    Map<String, String> params = new TreeMap<>(former.typeParams());
    if (!hasSameType && !(former.type().isString() && field.type().isString())) {
      params.keySet().retainAll(STORAGE_KEYS);
    }
    if (!hasSameType) {
      given.forEach(params::putIfAbsent);
    }
    params.computeIfPresent(TypeParamKeys.DIM, (key, _) -> given.get(key));
    if ((request.analyzer() || readers(functions, field.name()).contains(FunctionType.BM25))
        && given.containsKey(SchemaInference.ENABLE_ANALYZER)) {
      if (request.analyzer() || !Booleans.isTrue(params.get(SchemaInference.ENABLE_ANALYZER))) {
        ANALYZER_KEYS.forEach(key -> params.compute(key, (_, _) -> given.get(key)));
      }
      // The ranking of documents matches phrases.
      if (!request.isExport()) {
        params.computeIfAbsent(TypeParamKeys.ENABLE_MATCH, given::get);
      }
    }
    return params;
  }

  private static @Nullable FunctionSchema counterpart(
      FunctionSchema function, List<FunctionSchema> others) {
    return others.stream()
        .filter(other -> other.type() == function.type())
        .filter(other -> other.inputs().equals(function.inputs()))
        .findFirst()
        .orElse(null);
  }

  /// Returns the types of the functions that read a field.
  static Set<FunctionType> readers(List<FunctionSchema> functions, String field) {
    return functions.stream()
        .filter(function -> function.inputs().contains(field))
        .map(FunctionSchema::type)
        .collect(Collectors.toSet());
  }

  private static long count(List<FunctionSchema> functions, FunctionType type) {
    return functions.stream().filter(function -> function.type() == type).count();
  }

  private static boolean isEmbedding(FunctionSchema function) {
    return function.type() == FunctionType.TEXT_EMBEDDING;
  }

  private static String modelOf(FunctionSchema function) {
    ModelId model = ModelId.of(function.params());
    return model == null ? "" : model.name();
  }
}
