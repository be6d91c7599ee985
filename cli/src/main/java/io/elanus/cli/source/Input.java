package io.elanus.cli.source;

import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Terminal;
import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.io.IOUtils;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// The rows of a file, or of the files in a directory. All of them are read either as tables or as
/// documents. A document in a directory that cannot be parsed is skipped.
///
/// Not thread-safe. Methods throw [CommandException].
public final class Input implements AutoCloseable {
  private static final int MAX_NOTES = 50;
  private static final int MAX_SAMPLE_ROWS = 20_000;
  private static final long MAX_SAMPLE_BYTES = 32 << 20;

  private static final String METADATA = "(dataset[-_](infos?|metadata)|datapackage)\\.json";

  /// The extensions that both prose and delimited tables have.
  private static final Set<String> UNTYPED = Set.of("", "txt", "dat", "data");

  /// The documents that accompany a data set.
  private static final Pattern COMPANION =
      Pattern.compile("(?i)(readme|licen[cs]e|copying|notice|citation|_).*|" + METADATA);

  /// A table, or a document if it has no `format`.
  private record Entry(Path file, @Nullable Format format, long sizeBytes) {}

  /// The number of valid `rows` at the start of the input, and whether more may follow.
  record Sample(int rows, boolean isPartial) {}

  private final Path root;
  private final ReadOptions options;
  private final Selection selection;
  private final Consumer<String> notes;
  private final Set<String> noted = new HashSet<>();
  private final SkippedFiles skipped = new SkippedFiles();
  private final Documents documents;
  private final Set<Path> tablesWithKeys = new HashSet<>();
  private final Set<Path> unreadable = new HashSet<>();
  private final Set<String> omitted = new HashSet<>();
  private final List<Entry> entries = new ArrayList<>();
  private final @Nullable CollectionDefinition exported;
  private @Nullable ColumnTypes types;

  /// Whether semicolons separate the values of a file that has been opened.
  boolean hasSemicolons;

  /// Finds the files at `root`.
  ///
  /// @param notes receives each guess about the files once, however often they are read
  public Input(Path root, ReadOptions options, Selection selection, Consumer<String> notes) {
    this.root = root;
    this.options = options;
    this.selection = selection;
    this.notes = notes;
    this.documents = new Documents(selection.allowsSecrets(), options.encoding());
    try {
      BasicFileAttributes attributes = Files.readAttributes(root, BasicFileAttributes.class);
      if (attributes.isOther()) {
        throw new IOException("expected a regular file or a directory");
      } else if (!attributes.isDirectory()
          && !(selection.includes().isEmpty() && selection.excludes().isEmpty())) {
        throw new IOException("--include and --exclude apply only to a directory");
      }
      choose(attributes.isDirectory() ? FileWalker.list(root, selection, skipped) : List.of(root));
    } catch (IOException e) {
      throw CommandException.of(root, e);
    }
    this.exported = definitionIn(entries.getFirst());
    checkOptions();
  }

  private void choose(List<Path> files) throws IOException {
    boolean mayBeCsv = files.equals(List.of(root)) && UNTYPED.contains(Format.extension(root));
    boolean isCsv = mayBeCsv && Objects.equals(selection.asDocuments(), false);
    List<Entry> all = new ArrayList<>();
    for (Path file : files) {
      if (!selection.allowsSecrets() && Secrets.isSecretFile(file)) {
        skip(file, new Secrets.SecretException(SkippedFiles.SECRET_FILE));
      } else {
        all.add(new Entry(file, isCsv ? Format.CSV : Format.of(file), Files.size(file)));
      }
    }
    List<Entry> tables = all.stream().filter(this::isTable).toList();
    List<Entry> texts = all.stream().filter(entry -> !isTable(entry) && isDocument(entry)).toList();
    if (Objects.requireNonNullElseGet(selection.asDocuments(), () -> !isDataSet(tables, texts))) {
      Stream.concat(texts.stream(), tables.stream().filter(this::isDocument))
          .map(text -> new Entry(text.file, /* format= */ null, text.sizeBytes))
          .filter(this::hasValidEncoding)
          .forEach(entries::add);
      note(
          "reading "
              + Terminal.count(entries.size(), "file")
              + " as text"
              + (tables.isEmpty()
                  ? (mayBeCsv ? "; --as tables reads it as CSV" : "")
                  : "; --as tables reads only the CSV, JSON and Parquet files, by columns"));
    } else {
      tables.stream().filter(this::hasValidEncoding).forEach(entries::add);
      tables.stream()
          .filter(table -> table.sizeBytes == 0)
          .forEach(table -> note(table.file + " is empty"));
      texts.forEach(text -> skipped.add("not a table; see --as documents", text.file));
    }
    if (entries.isEmpty()) {
      skipped.lines().forEach(notes);
      throw new IOException(
          "found no documents and no tables ending in .csv, .tsv, .json, .jsonl or .parquet");
    }
  }

  private boolean isTable(Entry entry) {
    return entry.format != null
        && (entry.file.equals(root) || !String.valueOf(entry.file.getFileName()).matches(METADATA));
  }

  /// A repository has many `.json` files, and notes may have a large CSV file among them.
  private static boolean isDataSet(List<Entry> tables, List<Entry> texts) {
    List<Entry> others =
        texts.stream()
            .filter(text -> !COMPANION.matcher(String.valueOf(text.file.getFileName())).matches())
            .toList();
    long dataFiles =
        tables.stream().filter(table -> !Format.extension(table.file).equals("json")).count();
    return !tables.isEmpty()
        && (dataFiles > 0
            ? dataFiles >= others.size() && totalBytes(tables) >= totalBytes(others)
            : others.isEmpty() && totalBytes(tables) >= totalBytes(texts));
  }

  private boolean isDocument(Entry entry) {
    try {
      String obstacle = documents.obstacle(entry.file, entry.file.equals(root));
      if (obstacle != null) {
        skipped.add(obstacle, entry.file);
      }
      return obstacle == null;
    } catch (IOException e) {
      skip(entry.file, e);
      return false;
    }
  }

  /// A single table is not read in advance, and reports the line instead. `--encoding` may be meant
  /// for only some files of a directory, but is obeyed for a single one.
  private boolean hasValidEncoding(Entry entry) {
    boolean isNamed = entry.file.equals(root);
    boolean isUnchecked = options.encoding() != null || (entry.format != null && !isNamed);
    try {
      String fault =
          isUnchecked && entry.format != Format.PARQUET
              ? documents.encodingFault(entry.file)
              : null;
      if (fault != null && isNamed) {
        note("warning: " + entry.file + ": " + fault);
      } else if (fault != null) {
        skip(entry.file, new IOException(fault));
        if (entry.format != null) {
          // The rows of a table do not name their file.
          skipped.inaccessibleDirectory = entry.file + " cannot be parsed";
        }
      }
      return fault == null || isNamed;
    } catch (IOException e) {
      throw CommandException.of(entry.file, e);
    }
  }

  private void skip(Path file, IOException cause) {
    CommandException error = CommandException.of(file, cause);
    if (file.equals(root)) {
      throw error;
    }
    unreadable.add(file);
    String fault =
        cause instanceof InterruptedIOException ? SkippedFiles.TIMED_OUT : SkippedFiles.UNREADABLE;
    skipped.add(cause instanceof Secrets.SecretException secret ? secret.reason : fault, file);
    notes.accept("skipping " + Terminal.cell(String.valueOf(error.getMessage()), 500));
  }

  private void checkOptions() {
    if (options.needsCsv() && !has(Format.CSV)) {
      throw new CommandException(
          "--delimiter, --quotes, --header, --skip-lines, --skip-footer, --fill-short-rows and --decimal apply only to CSV files");
    } else if (options.encoding() != null
        && entries.stream().allMatch(entry -> entry.format == Format.PARQUET)) {
      throw new CommandException("--encoding does not apply to Parquet files");
    } else if (selection.rows() != null && !has(Format.JSON)) {
      throw new CommandException("--rows applies only to JSON files");
    } else if ((selection.requiresNulls() || !selection.expected().isEmpty()) && !isPlainTable()) {
      throw new CommandException(
          "--null and --omit apply neither to documents nor to an export; if the collection has stored them, --reselect discards them");
    }
  }

  private boolean isPlainTable() {
    return passageColumn() == null && !isExport();
  }

  boolean has(Format format) {
    return entries.stream().anyMatch(entry -> entry.format == format);
  }

  private static long totalBytes(List<Entry> entries) {
    return entries.stream().mapToLong(Entry::sizeBytes).sum();
  }

  /// Returns whether every row has the same columns as the first.
  public boolean hasFixedColumns() {
    Format format = entries.getFirst().format;
    return format == null || (entries.size() == 1 && format != Format.JSON);
  }

  public int fileCount() {
    return entries.size();
  }

  /// Returns the files that are not read, which are all known after one pass.
  public SkippedFiles skippedFiles() {
    return skipped;
  }

  /// Returns whether a file or directory was skipped although the selection includes it.
  public boolean hasInaccessibleFiles() {
    return !skipped.inaccessible.isEmpty();
  }

  /// Returns the inaccessible file or directory that a stored row may be from and its fault, as a
  /// message, or null.
  ///
  /// @param path the row's path if it is a passage, or null if its file is unknown
  public @Nullable String inaccessibleSourceOf(@Nullable String path) {
    if (path == null) {
      return skipped.inaccessibleDirectory; // Or a table in another encoding.
    }
    Path source = SkippedFiles.realPath(root).resolve(path);
    while (source != null && !skipped.inaccessible.containsKey(source)) {
      source = source.getParent();
    }
    return source == null ? null : skipped.inaccessible.get(source);
  }

  /// Returns the column with the text of a passage if the files are documents, and otherwise null.
  public @Nullable String passageColumn() {
    return entries.getFirst().format == null ? PassageReader.TEXT : null;
  }

  /// Returns the collection that the first file was exported from, or null if it is no export.
  public @Nullable CollectionDefinition exportedCollection() {
    return exported;
  }

  public boolean isExport() {
    return exported != null;
  }

  /// Returns the collections that any of the files were exported from.
  public Stream<CollectionDefinition> exportedCollections() {
    return entries.stream().flatMap(entry -> Stream.ofNullable(definitionIn(entry)));
  }

  private static @Nullable CollectionDefinition definitionIn(Entry entry) {
    if (entry.format != Format.PARQUET) {
      return null;
    }
    try (ParquetFileReader reader = new ParquetFileReader(entry.file, _ -> true)) {
      String definition = reader.metadata(CollectionDefinition.METADATA_KEY);
      return definition == null ? null : CollectionDefinition.decode(definition);
    } catch (IOException e) {
      throw CommandException.of(entry.file, e);
    }
  }

  private void note(String guess) {
    if (noted.size() <= MAX_NOTES && noted.add(guess)) {
      notes.accept(noted.size() > MAX_NOTES ? "further notes on the files are omitted" : guess);
    }
  }

  /// Reads the sample on the first call.
  ColumnTypes types() {
    types = types == null ? new ColumnTypes(this, options.decimalMark()) : types;
    return types;
  }

  /// Passes the first rows to `action`. Those with a defect may have their values in the wrong
  /// columns, and are left out.
  Sample sample(Consumer<Row> action) {
    int count = 0;
    long bytes = 0;
    CommandException defect = null;
    try (Cursor cursor = open()) {
      for (Row row = cursor.next(); row != null; row = cursor.next()) {
        if (row.defect() != null) {
          defect = defect == null ? row.invalid(row.defect()) : defect;
          continue;
        }
        action.accept(row);
        bytes += row.sizeBytes();
        if (++count == MAX_SAMPLE_ROWS || bytes > MAX_SAMPLE_BYTES) {
          return new Sample(count, /* isPartial= */ true);
        }
      }
    }
    if (count == 0 && defect != null) {
      throw defect;
    }
    return new Sample(count, /* isPartial= */ false);
  }

  private boolean omits(String column) {
    boolean omits = selection.omitted().contains(column);
    if (omits) {
      omitted.add(column);
    }
    return omits;
  }

  /// Applies the [Selection] to a row. NaN is how pandas writes a missing number.
  private Row select(Row row) {
    ObjectNode values = row.values();
    if (!selection.omitted().isEmpty()) {
      values.remove(values.propertyNames().stream().filter(this::omits).toList());
    }
    for (Map.Entry<String, JsonNode> cell : values.properties()) {
      JsonNode value = cell.getValue();
      if ((value.isDouble() || value.isFloat()) && Double.isNaN(value.doubleValue())) {
        note("NaN in the column " + cell.getKey() + " is read as null");
        cell.setValue(values.nullNode());
      } else if (!selection.nulls().isEmpty()
          && isPlainTable()
          && value.isValueNode()
          && selection.nulls().contains(value.asString("").strip())) {
        cell.setValue(values.nullNode());
      }
    }
    return row;
  }

  @Override
  public void close() {
    documents.close();
  }

  /// Starts reading at the first row.
  public Cursor open() {
    return new Cursor();
  }

  /// A position in the rows. Not thread-safe.
  public final class Cursor implements AutoCloseable {
    private final long totalBytes = Math.max(1, totalBytes(entries));

    /// Documents are checked as a whole, and an export must yield an exact copy.
    private final boolean skipsRowsWithKeys = !selection.allowsSecrets() && isPlainTable();

    private int index;
    private long finishedBytes;
    private Secrets.KeyLine keyLine = Secrets.KeyLine.NONE;
    private @Nullable FileReader reader;

    private Cursor() {}

    /// Returns the next row, or null after the last one.
    public @Nullable Row next() {
      for (; index < entries.size(); index++) {
        Entry entry = entries.get(index);
        try {
          reader = reader == null ? open(entry) : reader;
          Row row = reader == null ? null : nextSelected(entry, reader);
          if (row != null) {
            return row;
          }
        } catch (IOException e) {
          throw CommandException.of(entry.file, e);
        }
        close();
        finishedBytes += entry.sizeBytes;
        keyLine = Secrets.KeyLine.NONE;
      }
      List<String> unknown =
          selection.expected().stream().filter(name -> !omitted.contains(name)).toList();
      if (!unknown.isEmpty()) {
        throw new CommandException(
            "the input has none of the columns "
                + unknown
                + " of --omit; if the collection has stored that option, --reselect discards it");
      }
      return null;
    }

    /// A key costs a table only its row, because the table may be all of a large data set.
    private @Nullable Row nextSelected(Entry entry, FileReader rows) throws IOException {
      for (Row row = rows.next(); row != null; row = rows.next()) {
        Row selected = select(row);
        if (skipsRowsWithKeys && entry.format == Format.CSV) {
          keyLine = keyLine.next(selected.values());
        }
        if (keyLine == Secrets.KeyLine.NONE
            && (!skipsRowsWithKeys || !Secrets.containsKey(selected.values()))) {
          return selected;
        }
        if (tablesWithKeys.add(entry.file)) {
          skipped.add("rows with a private key", entry.file);
          notes.accept(
              "skipping the rows of %s that contain a private key; --allow-secrets imports them"
                  .formatted(Terminal.cell(entry.file.toString(), 500)));
        }
      }
      return null;
    }

    private @Nullable FileReader openDocument(Entry entry) {
      Path name = entry.file.equals(root) ? root.getFileName() : root.relativize(entry.file);
      try {
        return unreadable.contains(entry.file)
            ? null
            : documents.open(
                entry.file,
                String.valueOf(name).replace(File.separatorChar, '/'),
                Input.this::note);
      } catch (IOException e) {
        skip(entry.file, e);
        return null;
      }
    }

    private @Nullable FileReader open(Entry entry) throws IOException {
      return switch (entry.format) {
        case CSV -> {
          CsvFileReader csv = new CsvFileReader(entry.file, options, Input.this::note);
          hasSemicolons |= csv.separator == ';';
          yield csv;
        }
        case JSON ->
            new JsonFileReader(
                entry.file,
                selection.rows(),
                options.encoding(),
                entries.size() == 1,
                Input.this::note);
        case PARQUET -> new ParquetFileReader(entry.file, Input.this::omits);
        case null -> openDocument(entry);
      };
    }

    /// Returns the share of the input that has been read, from 0 to 1.
    public double fraction() {
      return (finishedBytes
              + (reader == null ? 0 : reader.fraction() * entries.get(index).sizeBytes))
          / totalBytes;
    }

    @Override
    public void close() {
      IOUtils.closeQuietly(reader);
      reader = null;
    }
  }
}
