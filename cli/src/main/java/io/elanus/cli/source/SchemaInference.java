package io.elanus.cli.source;

import io.elanus.base.config.Booleans;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.cli.client.CommandException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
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
/// For a replacement, the key, the types and the searchable columns default to those of the old
/// schema. [SchemaMerge] adds the rest of it.
///
/// Not thread-safe.
public final class SchemaInference {
  /// Leaves room for the generated fields of one embedded column below the server's default limit
  /// of 64.
  private static final int MAX_COLUMNS = 58;

  static final int MAX_LENGTH = 65_535;
  static final int MAX_CAPACITY = 4096;
  static final String ENABLE_ANALYZER = "enable_analyzer";
  static final String DEFAULT_KEY = "id";

  /// The abbreviations count only at the end of a word, so that `members` is no vector.
  static final Pattern VECTOR_NAME =
      Pattern.compile(".*((?i:vector|embed)|([Vv]ec|[Ee]mb)s?(?![a-z])|(VEC|EMB)S?(?![A-Z])).*");

  /// Shorter lists under another name, such as coordinates, keep their values.
  private static final int MIN_UNNAMED_DIMENSION = 16;

  /// The schema options from the command line.
  ///
  /// @param key the column of the primary key; null for `id` if it is unique, and empty to generate
  ///   keys
  /// @param embed the columns to search by meaning and by keywords; if there are none and no
  ///   vectors either, a text made of all columns, unless only one has text
  /// @param analyzer the JSON parameters of the analyzer of those columns, or null to choose it by
  ///   their language
  /// @param types overrides the types of columns
  /// @param splits whether the first embedded column is split into passages
  /// @param syncs whether the collection is to be synchronized, which generated keys do not allow
  public record Choices(
      @Nullable String key,
      List<String> embed,
      @Nullable String analyzer,
      Map<String, DataType> types,
      boolean splits,
      boolean syncs) {}

  /// The local model `name`, whose vectors have the length `dimension`.
  public record Model(String name, int dimension) {}

  private final Map<String, ColumnProfile> columns = new LinkedHashMap<>();
  private final Choices choices;
  private final @Nullable CollectionSchema old;
  private final Consumer<String> notes;
  private final List<String> embedded;
  private final boolean splits;
  private final boolean hasDocuments;
  private final Input.Sample sample;

  /// The description of the embedded column if it is made of all others, and otherwise empty.
  private String joinedDescription = "";

  /// The column that the model reads in place of the joined one, if any.
  private @Nullable String prose;

  /// Whether rows may have columns that get no field. Without a dynamic field, a misspelled name in
  /// a later request is an error.
  private boolean needsDynamicField;

  /// Reads the sample, and throws [CommandException] if it does not fit the choices.
  ///
  /// @param old the schema of the collection to replace, or null
  /// @param notes receives the decisions that may surprise the user
  public SchemaInference(
      Input input, Choices choices, @Nullable CollectionSchema old, Consumer<String> notes) {
    this.choices = choices;
    this.old = old;
    this.notes = notes;
    ColumnTypes types = input.types();
    columns.putAll(types.columns);
    needsDynamicField = types.hasOtherColumns || (old == null && !input.hasFixedColumns());
    hasDocuments = input.passageColumn() != null;
    sample = types.sample;
    if (sample.rows() == 0) {
      throw new CommandException(
          hasDocuments
              ? "the files have no text"
              : "the input has no rows"
                  + (input.has(Format.CSV) ? "; if its only line is data, add --header=no" : ""));
    }
    requireColumns(Stream.concat(Stream.ofNullable(choices.key()), choices.embed().stream()));
    embedded = chooseEmbedded(input);
    splits = choices.splits() || (choices.key() == null && !hasDocuments && wasSplit());
    requireColumns(choices.types().keySet().stream()); // These can name a joined column.
    dropSurplusColumns();
  }

  private void requireColumns(Stream<String> names) {
    names
        .filter(name -> !name.isEmpty() && !columns.containsKey(name))
        .findFirst()
        .ifPresent(name -> {
          throw new CommandException(
              "the input has no column '" + name + "'; its columns are " + columns.keySet());
        });
  }

  private boolean isChosen(String column) {
    return column.equals(choices.key())
        || choices.embed().contains(column)
        || choices.types().containsKey(column)
        || oldField(column) != null;
  }

  private @Nullable FieldSchema oldField(String column) {
    return old == null ? null : old.field(RowConverter.fieldName(column));
  }

  /// Returns the old field of a column if the sample fits its type.
  private @Nullable FieldSchema fittingField(String column) {
    FieldSchema field = oldField(column);
    return field != null && profile(column).fits(field) ? field : null;
  }

  /// Returns the type that the user has chosen or that the column keeps, or else null.
  private @Nullable DataType declaredType(String column) {
    FieldSchema field = fittingField(column);
    DataType chosen = choices.types().get(column);
    return chosen != null || field == null ? chosen : field.type();
  }

  /// Returns the text columns that the old functions read.
  private List<String> oldInputs() {
    List<FunctionSchema> functions = old == null ? List.of() : old.functions();
    return functions.stream()
        .map(function -> function.inputs().getFirst())
        .distinct()
        .flatMap(input ->
            columns.keySet().stream().filter(name -> RowConverter.fieldName(name).equals(input)))
        .filter(this::mayBeText)
        .toList();
  }

  private boolean mayBeText(String column) {
    return Objects.requireNonNullElse(declaredType(column), DataType.VARCHAR).isString();
  }

  private boolean wasSplit() {
    return old != null
        && !embedded.isEmpty()
        && DerivedFields.isSplit(old, RowConverter.fieldName(embedded.getFirst()));
  }

  /// Leaves the last ordinary columns of a wide table to the dynamic field.
  private void dropSurplusColumns() {
    // Each further embedded column has two outputs.
    int limit = MAX_COLUMNS - 2 * Math.max(0, embedded.size() - 1);
    Set<String> vectors = vectorColumns();
    int count = columns.size();
    for (String name : List.copyOf(columns.keySet()).reversed()) {
      if (columns.size() > limit
          && !isChosen(name)
          && !embedded.contains(name)
          && !name.equals(prose)
          && !vectors.contains(name)
          && !name.equalsIgnoreCase(DEFAULT_KEY)) {
        columns.remove(name);
        needsDynamicField = true;
      }
    }
    if (columns.size() < count) {
      notes.accept("only " + limit + " columns become fields; the others go to the dynamic field");
    }
  }

  /// Returns the columns that are searched as text.
  public List<String> embeddedColumns() {
    return embedded;
  }

  private List<String> chooseEmbedded(Input input) {
    if (!choices.embed().isEmpty()) {
      return choices.embed();
    }
    List<String> inherited = oldInputs();
    FieldSchema joined = old == null ? null : DerivedFields.joinedOf(old);
    String wasJoined =
        joined == null || columns.containsKey(joined.name()) ? "" : joined.description();
    boolean hasVectors =
        !vectorColumns().isEmpty()
            || columns.keySet().stream()
                .map(this::declaredType)
                .anyMatch(type -> type != null && type.isVector());
    if (wasJoined.isEmpty() && (hasVectors || !inherited.isEmpty())) {
      return inherited;
    }
    String column =
        columns.keySet().stream()
            .filter(this::mayBeText)
            .filter(name -> profile(name).proseLength() > 0)
            .max(Comparator.comparingLong(name -> profile(name).proseLength()))
            .orElse(null);
    if (column == null || wasJoined.equals(DerivedFields.ROW_TEXT)) {
      // A collection needs a vector field.
      String name = addJoined(input, "row_text", DerivedFields.ROW_TEXT);
      notes.accept(
          "the input has neither text nor vectors, so the field %s joins its columns and is searchable; --embed COLUMN or --type COLUMN=FloatVector overrides that"
              .formatted(name));
      return List.of(name);
    }
    // The input of a model cannot be null.
    boolean isComplete =
        profile(column).isComplete(sample.rows())
            && !(sample.isPartial() && hasNulls(input, column));
    if (!choices.splits()
        && (!isComplete
            || !wasJoined.isEmpty()
            || columns.values().stream().filter(ColumnProfile::hasWords).count() > 1)) {
      boolean hasProse = isComplete && profile(column).isProse() && !wasEmbedded(joined);
      prose = inherited.isEmpty() ? (hasProse ? column : null) : inherited.getFirst();
      String name = addJoined(input, "all_text", DerivedFields.ALL_TEXT);
      notes.accept(
          "the column '%s' is searchable with all other text, which the field %s joins; --embed chooses columns"
              .formatted(column, name));
      return List.of(name);
    }
    notes.accept(
        "the column '%s' is searchable, because it has the most text; --embed chooses others"
            .formatted(column));
    return List.of(column);
  }

  private boolean wasEmbedded(@Nullable FieldSchema field) {
    return old != null
        && field != null
        && SchemaMerge.readers(old.functions(), field.name()).contains(FunctionType.TEXT_EMBEDDING);
  }

  private boolean hasNulls(Input input, String column) {
    notes.accept("checking all rows for nulls in the column '%s'".formatted(column));
    try (Input.Cursor cursor = input.open()) {
      return Stream.generate(cursor::next)
          .takeWhile(Objects::nonNull)
          .anyMatch(row -> !row.values().hasNonNull(column));
    }
  }

  /// Adds a column that joins the others as its `description` says, and returns its name.
  private String addJoined(Input input, String stem, String description) {
    String name = unusedName(stem, columns.keySet().stream().map(RowConverter::fieldName).toList());
    ColumnProfile profile = new ColumnProfile();
    input.sample(row -> {
      JsonNode text = DerivedFields.join(row, description, _ -> true);
      profile.add(text, text, row, /* mayBeKey= */ false);
    });
    columns.put(name, profile);
    joinedDescription = description;
    return name;
  }

  private ColumnProfile profile(String column) {
    return Objects.requireNonNull(columns.get(column));
  }

  private String analyzerOf(String column) {
    if (choices.analyzer() != null) {
      return choices.analyzer();
    }
    // Whatever the sample has, the analyzer keeps the words of every script that later rows bring.
    LanguageProfile language = profile(column).language();
    String analyzer =
        "{\"type\":\"multilingual\"%s%s}"
            .formatted(
                language.isEnglish() ? ",\"stop_words\":[\"_english_\"]" : "",
                language.isSoutheastAsian() ? ",\"dictionary\":true" : "");
    FieldSchema field = oldField(column);
    if (field == null
        || !(wasEmbedded(field) || Booleans.isTrue(field.typeParams().get(ENABLE_ANALYZER)))) {
      notes.accept(
          "the column '%s' gets the analyzer %s; --analyzer overrides that"
              .formatted(column, analyzer));
    }
    return analyzer;
  }

  /// Returns whether an English model suits the columns that it would read. Reads all of `input` if
  /// the sample is only a part, which costs little beside embedding it.
  public boolean isEnglish(Input input) {
    for (String column : prose == null ? embedded : List.of(prose)) {
      LanguageProfile language =
          sample.isPartial() ? languageOfAllRows(input, column) : profile(column).language();
      if (!language.isEnglish()) {
        return false;
      }
    }
    return true;
  }

  private LanguageProfile languageOfAllRows(Input input, String column) {
    notes.accept("checking the language of all rows in the column '%s'".formatted(column));
    LanguageProfile language = new LanguageProfile();
    try (Input.Cursor cursor = input.open()) {
      for (Row row = cursor.next(); row != null; row = cursor.next()) {
        JsonNode value =
            (joinedDescription.isEmpty() || prose != null)
                ? row.values().path(column)
                : DerivedFields.join(row, joinedDescription, _ -> true);
        language.add(Objects.requireNonNullElse(RowConverter.decode(value), ""));
      }
    }
    return language;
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
      if (joinedDescription.equals(DerivedFields.ALL_TEXT)
          && !column.equals(key)
          && !field.type().isVector()) {
        boolean feedsModel =
            model != null && column.equals(prose == null ? embedded.getFirst() : prose);
        field = field.withFlags(field.flags().nullable(!feedsModel));
      }
      if (fields.put(field.name(), field) != null) {
        throw new CommandException(
            "two columns would both become the field " + field.name() + "; rename one");
      }
    });
    List<FieldSchema> all = new ArrayList<>(fields.values());
    Set<String> taken = fields.keySet();
    if (key == null) {
      all.addFirst(generatedKey(taken));
    }
    if (splits) {
      all.add(
          DerivedFields.passageField(
              unusedName("passage", taken), RowConverter.fieldName(embedded.getFirst())));
    }
    List<FunctionSchema> functions = new ArrayList<>();
    for (String column : embedded) {
      String text = RowConverter.fieldName(column);
      FieldSchema.Flags output = FieldSchema.Flags.NONE.withFunctionOutput(true);
      if (model != null) {
        String read = prose == null ? text : RowConverter.fieldName(prose);
        // An empty text has no vector.
        all.add(
            FieldSchema.of(0, unusedName(read + "_dense", taken), DataType.FLOAT_VECTOR)
                .withTypeParams(Map.of(TypeParamKeys.DIM, Integer.toString(model.dimension())))
                .withFlags(output.nullable(true)));
        functions.add(
            function(
                FunctionType.TEXT_EMBEDDING,
                read,
                all.getLast(),
                Map.of("provider", "onnx", "model_name", model.name())));
      }
      all.add(
          FieldSchema.of(0, unusedName(text + "_bm25", taken), DataType.SPARSE_FLOAT_VECTOR)
              .withFlags(output));
      functions.add(function(FunctionType.BM25, text, all.getLast(), Map.of()));
    }
    if ((hasDocuments || choices.syncs()) && !all.getFirst().isAutoId()) {
      all.add(DerivedFields.checksumField(unusedName(DerivedFields.CHECKSUM_NAME, taken)));
    }
    return new CollectionSchema(
        name, "", needsDynamicField, /* version= */ 0, all, List.of(), functions);
  }

  private FieldSchema generatedKey(Set<String> taken) {
    FieldSchema former = oldGeneratedKey();
    String name = former == null ? unusedName(DEFAULT_KEY, taken) : former.name();
    boolean isDerived =
        hasDocuments || splits || choices.syncs() || (former != null && !former.isAutoId());
    return isDerived && choices.key() == null
        ? FieldSchema.of(0, name, DataType.INT64)
            .withFlags(FieldSchema.Flags.PRIMARY_KEY)
            .withDescription(DerivedFields.KEY)
        : FieldSchema.of(0, name, former == null ? DataType.INT64 : former.type())
            .withTypeParams(former == null ? Map.of() : former.typeParams())
            .withFlags(FieldSchema.Flags.AUTO_ID_PRIMARY_KEY);
  }

  /// Returns the old key if it was generated or derived, and no column has its name.
  private @Nullable FieldSchema oldGeneratedKey() {
    FieldSchema key = old == null ? null : old.primaryKey();
    return key != null && isGenerated(key) && oldKeyColumn() == null ? key : null;
  }

  private static boolean isGenerated(FieldSchema key) {
    return key.isAutoId() || DerivedFields.isKey(key.description());
  }

  private @Nullable String oldKeyColumn() {
    return columns.keySet().stream()
        .filter(name -> old != null && old.primaryKey().equals(oldField(name)))
        .findFirst()
        .orElse(null);
  }

  private boolean isSplit(String column) {
    return splits && column.equals(embedded.getFirst());
  }

  private static FunctionSchema function(
      FunctionType type, String input, FieldSchema output, Map<String, String> params) {
    return new FunctionSchema(
        /* id= */ 0, output.name(), "", type, List.of(input), List.of(output.name()), params);
  }

  private static String unusedName(String name, Collection<String> taken) {
    return taken.contains(name) ? unusedName("_" + name, taken) : name;
  }

  private @Nullable String keyColumn() {
    if (choices.key() != null) {
      return choices.key().isEmpty() ? null : choices.key();
    }
    // The passages of a row share its id.
    if (splits || oldGeneratedKey() != null) {
      return null;
    }
    String kept = oldKeyColumn();
    if (kept != null && old != null && !isGenerated(old.primaryKey())) {
      return kept;
    }
    for (Map.Entry<String, ColumnProfile> column : columns.entrySet()) {
      if (column.getKey().equalsIgnoreCase(DEFAULT_KEY)) {
        if (column.getValue().isUnique(sample.rows())) {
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
    return found;
  }

  /// Returns the old field of a column if its type suits the sample, the choices and its role.
  private @Nullable FieldSchema keptField(String column, boolean isKey) {
    FieldSchema field = fittingField(column);
    return field != null
            && field.type() == declaredType(column)
            && (!isKey || isKeyType(field.type()))
            && (!embedded.contains(column) || field.type().isString())
        ? field
        : null;
  }

  private void explainType(String column, ColumnProfile profile, boolean isVector) {
    if (profile.firstShortened != null) {
      throw new CommandException(
          "%s: the list in the column '%s' has '...' in place of its numbers; save it with tolist() or as Parquet, or --omit it"
              .formatted(profile.firstShortened, column));
    } else if (profile.firstList != null) {
      notes.accept(
          "the column %s is kept as text, because the value at %s may be a fraction or a list; --decimal comma reads fractions"
              .formatted(column, profile.firstList));
    } else if (isVector && !VECTOR_NAME.matcher(column).matches()) {
      notes.accept(
          "the column %s is a vector, and is rounded to 32-bit floats; --type '%<s=Array' keeps its values"
              .formatted(column));
    } else if (profile.strayString() != null) {
      notes.accept(
          "the column %s is kept as text, because the value at %s is not a number like the others, or is a code such as 007, or 1.10 beside 1.1; --type or --null overrides that"
              .formatted(column, profile.strayString()));
    }
    if (profile.marks.containsKey(DecimalMark.COMMA) && !profile.type().isString()) {
      notes.accept("the column %s has decimal commas; --decimal overrides that".formatted(column));
    }
    if (!isVector && profile.roundedNumber() != null) {
      notes.accept(
          "the column %s is not Double, which would round the number at %s; --type overrides that"
              .formatted(column, profile.roundedNumber()));
    }
  }

  private static boolean isKeyType(DataType type) {
    return type == DataType.INT64 || type == DataType.VARCHAR;
  }

  private FieldSchema field(String column, ColumnProfile profile, boolean isKey, boolean isVector) {
    boolean isEmbedded = embedded.contains(column);
    boolean isPage = hasDocuments && column.equals(PassageReader.PAGE);
    DataType inferred = isVector ? DataType.FLOAT_VECTOR : isPage ? DataType.INT64 : profile.type();
    DataType text = isSplit(column) ? DataType.VARCHAR : profile.stringType();
    FieldSchema kept = keptField(column, isKey);
    DataType type =
        choices
            .types()
            .getOrDefault(column, kept != null ? kept.type() : isEmbedded ? text : inferred);
    if (isKey && !isKeyType(type) && choices.types().containsKey(column)) {
      throw new CommandException(
          "the primary key " + column + " must be Int64 or VarChar, not " + type.wireName());
    }
    String name = RowConverter.fieldName(column);
    if (!name.equals(column)) {
      notes.accept("the column '" + column + "' becomes the field " + name);
    }
    if ((!isEmbedded || profile.firstShortened != null)
        && kept == null
        && !choices.types().containsKey(column)) {
      explainType(column, profile, isVector);
    }
    if (profile.hasNullMarkers() && (!isEmbedded || joinedDescription.isEmpty())) {
      notes.accept(
          "values such as NA in the column "
              + column
              + (type.isString()
                  ? " stay strings; --null overrides that"
                  : " are null; --type overrides that"));
    }
    DataType element =
        kept != null ? kept.elementType() : type == DataType.ARRAY ? profile.elementType() : null;
    Map<String, String> params = new TreeMap<>();
    if (type == DataType.VARCHAR || element == DataType.VARCHAR) {
      params.put(TypeParamKeys.MAX_LENGTH, Integer.toString(MAX_LENGTH));
    }
    if (type == DataType.ARRAY) {
      params.put(TypeParamKeys.MAX_CAPACITY, Integer.toString(MAX_CAPACITY));
    }
    if (type.isVector() && type != DataType.SPARSE_FLOAT_VECTOR) {
      // Only a list of one number per dimension shows how many there are.
      boolean isShown = profile.hasNumberLists() && type != DataType.BINARY_VECTOR;
      int dimension = kept == null || isShown ? profile.dimension() : kept.dim();
      params.put(TypeParamKeys.DIM, Integer.toString(dimension));
    }
    if (isEmbedded) {
      params.put(ENABLE_ANALYZER, "true");
      params.put("analyzer_params", analyzerOf(column));
    }
    if (isEmbedded && hasDocuments) {
      params.put(TypeParamKeys.ENABLE_MATCH, "true");
    }
    FieldSchema.Flags flags =
        isKey
            ? FieldSchema.Flags.PRIMARY_KEY
            : FieldSchema.Flags.NONE.nullable(!isEmbedded && !type.isVector());
    String description =
        isEmbedded ? joinedDescription : profile.hasBytes() ? RowConverter.BASE64 : "";
    if (hasDocuments && column.equals(PassageReader.HEADING)) {
      description = DerivedFields.HEADINGS;
    }
    return new FieldSchema(
        new FieldId(0), name, description, type, element, flags, params, /* defaultValue= */ null);
  }
}
