package io.elanus.cli.source;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.cli.client.CommandException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;

/// Derives a schema from the first rows of an input. Later rows that contradict it are invalid,
/// except that further keys of JSON rows go to the dynamic field.
///
/// Not thread-safe.
public final class SchemaInference {
  private static final int MAX_SAMPLE_ROWS = 20_000;
  private static final long MAX_SAMPLE_BYTES = 32 << 20;

  /// Leaves room for the generated fields below the server's default limit of 64.
  private static final int MAX_COLUMNS = 58;

  private static final String MAX_LENGTH = "65535";
  private static final String MAX_CAPACITY = "4096";
  private static final String DEFAULT_KEY = "id";

  /// The abbreviations count only at the end of a word, so that `members` is no vector.
  private static final Pattern VECTOR_NAME =
      Pattern.compile(".*((?i:vector|embed)|([Vv]ec|[Ee]mb)s?(?![a-z])|(VEC|EMB)S?(?![A-Z])).*");

  /// Shorter lists under another name, such as coordinates, are vectors only if nothing else is.
  private static final int MIN_UNNAMED_DIMENSION = 16;

  /// The schema options from the command line.
  ///
  /// @param key the column of the primary key; null for `id` if it is unique, and empty to generate
  ///   keys
  /// @param embed the column to search by meaning and by keywords, or null
  /// @param analyzer the JSON parameters of the analyzer of that column
  /// @param types overrides the types of columns
  public record Choices(
      @Nullable String key, @Nullable String embed, String analyzer, Map<String, DataType> types) {}

  /// The local model `name`, whose vectors have the length `dimension`.
  public record Model(String name, int dimension) {}

  private final Map<String, ColumnProfile> columns = new LinkedHashMap<>();
  private final Choices choices;
  private final Consumer<String> notes;
  private int rows;

  /// Whether rows may have columns that get no field. Without a dynamic field, a misspelled name in
  /// a later request is an error.
  private boolean needsDynamicField;

  /// Reads the sample, and throws [CommandException] if it does not fit the choices.
  ///
  /// @param notes receives the decisions that may surprise the user
  public SchemaInference(Input input, Choices choices, Consumer<String> notes) {
    this.choices = choices;
    this.notes = notes;
    String key = Objects.requireNonNullElse(choices.key(), DEFAULT_KEY);
    needsDynamicField = !input.hasFixedColumns();
    long bytes = 0;
    try (Input.Cursor cursor = input.open()) {
      for (Row row = cursor.next(); row != null; row = cursor.next()) {
        for (Map.Entry<String, JsonNode> cell : row.values().properties()) {
          String name = cell.getKey();
          if (name.equals(CollectionSchema.DYNAMIC_FIELD)) {
            needsDynamicField = true;
          } else if (columns.size() < MAX_COLUMNS || columns.containsKey(name) || isChosen(name)) {
            columns
                .computeIfAbsent(name, _ -> new ColumnProfile())
                .add(cell.getValue(), row, name.equalsIgnoreCase(key));
          } else {
            needsDynamicField = true;
          }
        }
        bytes += row.sizeBytes();
        if (++rows == MAX_SAMPLE_ROWS || bytes > MAX_SAMPLE_BYTES) {
          break;
        }
      }
    }
    if (rows == 0) {
      throw new CommandException("the input has no rows");
    }
    Stream.concat(Stream.of(choices.key(), choices.embed()), choices.types().keySet().stream())
        .filter(name -> name != null && !name.isEmpty() && !columns.containsKey(name))
        .findFirst()
        .ifPresent(name -> {
          throw new CommandException(
              "the input has no column '" + name + "'; its columns are " + columns.keySet());
        });
  }

  private boolean isChosen(String column) {
    return column.equals(choices.key())
        || column.equals(choices.embed())
        || choices.types().containsKey(column)
        || (VECTOR_NAME.matcher(column).matches() && columns.size() < MAX_COLUMNS + 2);
  }

  /// Returns the schema of the collection `name`.
  ///
  /// @param model embeds the chosen column; if null, that is searched by keywords only
  public CollectionSchema schema(String name, @Nullable Model model) {
    String key = keyColumn();
    Set<String> vectors = vectorColumns();
    Map<String, FieldSchema> fields = new LinkedHashMap<>();
    columns.forEach((column, profile) -> {
      FieldSchema field = field(column, profile, column.equals(key), vectors.contains(column));
      if (fields.put(field.name(), field) != null) {
        throw new CommandException(
            "two columns would both become the field " + field.name() + "; rename one");
      }
    });
    List<FieldSchema> all = new ArrayList<>(fields.values());
    if (key == null) {
      all.addFirst(
          FieldSchema.of(0, unusedName(DEFAULT_KEY, fields), DataType.INT64)
              .withFlags(FieldSchema.Flags.AUTO_ID_PRIMARY_KEY));
    }
    List<FunctionSchema> functions = new ArrayList<>();
    if (choices.embed() != null) {
      String text = RowConverter.fieldName(choices.embed());
      FieldSchema.Flags output = FieldSchema.Flags.NONE.withFunctionOutput(true);
      if (model != null) {
        all.add(
            FieldSchema.of(0, unusedName(text + "_dense", fields), DataType.FLOAT_VECTOR)
                .withTypeParams(Map.of(TypeParamKeys.DIM, Integer.toString(model.dimension())))
                .withFlags(output));
        functions.add(
            function(
                FunctionType.TEXT_EMBEDDING,
                text,
                all.getLast(),
                Map.of("provider", "onnx", "model_name", model.name())));
      }
      all.add(
          FieldSchema.of(0, unusedName(text + "_bm25", fields), DataType.SPARSE_FLOAT_VECTOR)
              .withFlags(output));
      functions.add(function(FunctionType.BM25, text, all.getLast(), Map.of()));
    }
    if (all.stream().noneMatch(field -> field.type().isVector())) {
      throw new CommandException(
          "the input has no column of vectors; to search one of the text columns "
              + columns.keySet().stream()
                  .filter(column ->
                      Objects.requireNonNull(columns.get(column)).type() == DataType.VARCHAR)
                  .toList()
              + ", add --embed COLUMN, or name the vectors with --type COLUMN=FloatVector");
    }
    return new CollectionSchema(
        name, "", needsDynamicField, /* version= */ 0, all, List.of(), functions);
  }

  private static FunctionSchema function(
      FunctionType type, String input, FieldSchema output, Map<String, String> params) {
    return new FunctionSchema(
        /* id= */ 0, output.name(), "", type, List.of(input), List.of(output.name()), params);
  }

  private static String unusedName(String name, Map<String, FieldSchema> fields) {
    return fields.containsKey(name) ? unusedName("_" + name, fields) : name;
  }

  private @Nullable String keyColumn() {
    if (choices.key() != null) {
      return choices.key().isEmpty() ? null : choices.key();
    }
    for (Map.Entry<String, ColumnProfile> column : columns.entrySet()) {
      if (column.getKey().equalsIgnoreCase(DEFAULT_KEY)) {
        if (column.getValue().isUnique(rows)) {
          return column.getKey();
        }
        notes.accept(
            "keys are generated, because the column "
                + column.getKey()
                + " does not have a unique integer or string in every row");
      }
    }
    return null;
  }

  private Set<String> vectorColumns() {
    Set<String> found = new LinkedHashSet<>();
    columns.forEach((name, profile) -> {
      if (VECTOR_NAME.matcher(name).matches()
          ? profile.hasNumberLists()
          : profile.looksLikeVectors() && profile.dimension() >= MIN_UNNAMED_DIMENSION) {
        found.add(name);
      }
    });
    if (found.isEmpty()
        && choices.embed() == null
        && !choices.types().containsValue(DataType.FLOAT_VECTOR)) {
      columns.keySet().stream()
          .filter(name -> Objects.requireNonNull(columns.get(name)).looksLikeVectors())
          .findFirst()
          .ifPresent(found::add);
    }
    return found;
  }

  private FieldSchema field(String column, ColumnProfile profile, boolean isKey, boolean isVector) {
    boolean isEmbedded = column.equals(choices.embed());
    DataType inferred = isVector ? DataType.FLOAT_VECTOR : profile.type();
    DataType type = choices.types().getOrDefault(column, isEmbedded ? DataType.VARCHAR : inferred);
    if (isKey
        && type != DataType.INT64
        && type != DataType.VARCHAR
        && choices.types().containsKey(column)) {
      throw new CommandException(
          "the primary key " + column + " must be Int64 or VarChar, not " + type.wireName());
    }
    String name = RowConverter.fieldName(column);
    if (!name.equals(column)) {
      notes.accept("the column '" + column + "' becomes the field " + name);
    }
    if (!isEmbedded && !choices.types().containsKey(column) && profile.strayString() != null) {
      notes.accept(
          "the column %s is kept as text, because the value at %s is not a number or starts with 0 or +; --type overrides that"
              .formatted(column, profile.strayString()));
    }
    if (!isEmbedded
        && !isVector
        && !choices.types().containsKey(column)
        && profile.roundedNumber() != null) {
      notes.accept(
          "the column %s is not Double, which would round the number at %s; --type overrides that"
              .formatted(column, profile.roundedNumber()));
    }
    DataType element = type == DataType.ARRAY ? profile.elementType() : null;
    Map<String, String> params = new TreeMap<>();
    if (type == DataType.VARCHAR || element == DataType.VARCHAR) {
      params.put(TypeParamKeys.MAX_LENGTH, MAX_LENGTH);
    }
    if (type == DataType.ARRAY) {
      params.put(TypeParamKeys.MAX_CAPACITY, MAX_CAPACITY);
    }
    if (type.isVector() && type != DataType.SPARSE_FLOAT_VECTOR) {
      params.put(TypeParamKeys.DIM, Integer.toString(profile.dimension()));
    }
    if (isEmbedded) {
      params.put("enable_analyzer", "true");
      params.put("analyzer_params", choices.analyzer());
    }
    FieldSchema.Flags flags =
        isKey
            ? FieldSchema.Flags.PRIMARY_KEY
            : FieldSchema.Flags.NONE.nullable(!isEmbedded && !type.isVector());
    return new FieldSchema(
        new FieldId(0), name, "", type, element, flags, params, /* defaultValue= */ null);
  }
}
