package io.elanus.cli.importer;

import io.elanus.base.column.Column;
import io.elanus.base.config.Booleans;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.cli.Invocation;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.KeySet;
import io.elanus.cli.source.Row;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.source.Sections;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.NamedColumn;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Passes over the rows of an input in batches, to check or to write them. It holds one batch in
/// memory, whatever the size of the input.
///
/// Not thread-safe.
final class RowWriter {
  private static final long BATCH_BYTES = 4 << 20;
  private static final int BATCH_ROWS = 10_000;
  private static final int MAX_REPORTED_ROWS = 10;

  /// A check sends no request, and the garbage collector copies little of a small batch.
  private static final int CHECKED_BATCH_ROWS = 1000;

  /// Small enough for the progress bar to move while a model embeds the rows.
  private static final int EMBEDDED_BATCH_ROWS = 128;

  final Input input;
  final CollectionDefinition definition;
  final RowConverter converter;
  private final FieldSchema key;
  private final Terminal terminal;
  private final List<String> embeddedFields;
  private final boolean skipsInvalid;

  /// Whether a synchronization may remove the rows.
  private final boolean marksRows;

  /// Whether a repeated key is an invalid row even in an export.
  private final boolean needsDistinctKeys;

  private KeySet keys = new KeySet();
  private long finishedRows;
  private long skippedRows;
  private int passes;
  private boolean appends;

  /// Creates a writer.
  ///
  /// @param replaces whether the rows are for the successor of a collection
  RowWriter(
      Invocation invocation,
      Input input,
      CollectionDefinition definition,
      Set<String> typedColumns,
      boolean replaces) {
    CollectionSchema schema = definition.schema();
    this.input = input;
    this.definition = definition;
    this.key = schema.primaryKey();
    this.converter = new RowConverter(input, schema, typedColumns);
    this.skipsInvalid = invocation.has("skip-invalid");
    this.terminal = invocation.terminal();
    this.marksRows = !invocation.has("append") && !input.isExport();
    this.needsDistinctKeys = replaces && definition.hasUniqueKeys();
    this.embeddedFields =
        schema.functions().stream()
            .filter(function -> !input.isExport() && function.type() == FunctionType.TEXT_EMBEDDING)
            .map(function -> function.inputs().getFirst())
            .toList();
  }

  /// Returns the number of invalid rows that the last pass omitted.
  long skippedRows() {
    return skippedRows;
  }

  /// Returns the keys of the rows of the last pass.
  KeySet keys() {
    return keys;
  }

  /// Returns whether the server runs a model on the rows, which takes far longer than a [#check].
  boolean embeds() {
    return !embeddedFields.isEmpty();
  }

  List<String> embeddedFields() {
    return embeddedFields;
  }

  /// Validates all rows without writing them, and returns their number.
  ///
  /// @param isExisting whether the rows are for an existing collection, whose properties may forbid
  ///   some fields
  long check(boolean isExisting) {
    appends = isExisting;
    Map<String, Long> longTexts = new TreeMap<>();
    long count =
        pass(
            "checking",
            CHECKED_BATCH_ROWS,
            (rows, columns) -> {
              converter.validate(rows, columns);
              columns.forEach(column -> countLongTexts(column, longTexts));
              if (isExisting) {
                columns.forEach(column -> rejectGenerated(rows.getFirst(), column.name()));
              }
              if (isExisting && finishedRows == 0) {
                describeAppend(columns);
              }
              String partition = partitionOf(rows.getFirst());
              if (!partition.isEmpty() && !definition.partitions().contains(partition)) {
                throw rows.getFirst().invalid("the collection has no partition " + partition);
              }
            });
    if (count > 0) {
      converter.checkInputsSupplied();
    }
    longTexts.forEach((field, texts) ->
        terminal.note(
            "the model may read only the beginning of %s in the field %s; in a new collection, --split makes a row of each passage of the first --embed column"
                .formatted(Terminal.count(texts, "long text"), field)));
    return count;
  }

  private void countLongTexts(NamedColumn named, Map<String, Long> counts) {
    if (embeddedFields.contains(named.name())) {
      Column texts = named.column();
      IntStream.range(0, texts.rows())
          .filter(row -> !texts.isNull(row) && Sections.isLong(texts.stringAt(row)))
          .forEach(_ -> counts.merge(named.name(), 1L, Long::sum));
    }
  }

  /// Reports what a user may not expect of appending rows with these columns.
  private void describeAppend(List<NamedColumn> columns) {
    List<String> names = columns.stream().map(NamedColumn::name).toList();
    List<String> missing =
        definition.schema().fields().stream()
            .filter(field -> field.isNullable() || field.defaultValue() != null)
            .filter(field -> !field.flags().functionOutput())
            .filter(field -> !DerivedFields.isChecksum(field.description()))
            .map(FieldSchema::name)
            .filter(name -> !names.contains(name))
            .toList();
    if (!missing.isEmpty()) {
      terminal.note(
          "the input has no column for " + missing + ", so its rows get null or the default there");
    }
    if (!input.isExport() && columns.stream().anyMatch(NamedColumn::dynamic)) {
      terminal.note("columns that match no field go to the dynamic field");
    }
    if (!marksRows && !input.isExport() && DerivedFields.checksumOf(definition.schema()) != null) {
      terminal.note(
          "--sync does not remove appended rows, unless it has found them in its input since");
    }
    if (key.isAutoId() && !names.contains(key.name())) {
      terminal.note(
          "the collection generates its keys, so no row is replaced; --replace starts over instead");
    }
  }

  private void rejectGenerated(Row row, String name) {
    String property = definition.propertyToSupply(name);
    if (property != null && !Booleans.isTrue(definition.properties().get(property))) {
      throw row.invalid(
          "the collection generates the field %s; remove that column, or set the collection's property %s to true"
              .formatted(name, property));
    }
  }

  /// Inserts all rows into a new collection, and returns their number.
  long insert(RemoteCollection target) {
    return write(
        "importing",
        (rows, columns) -> {
          try {
            target.insert(partitionOf(rows.getFirst()), columns, rows.size());
          } catch (CommandException e) {
            converter.validate(rows);
            throw e;
          }
        });
  }

  /// Writes rows that have passed [#check] to an existing collection, and returns their number.
  long append(RemoteCollection target) {
    try {
      return write("importing", (rows, columns) -> upsert(target, rows, columns));
    } catch (CommandException e) {
      terminal.note(
          "the first %s remain in %s; %s"
              .formatted(
                  Terminal.count(finishedRows, "row"),
                  target,
                  key.isAutoId()
                      ? "unless the input has their keys, repeating the command would add them again"
                      : "it is safe to repeat the command"));
      throw e;
    }
  }

  /// Writes one batch to an existing collection.
  void upsert(RemoteCollection target, List<Row> rows, List<NamedColumn> columns) {
    String partition = partitionOf(rows.getFirst());
    Page page = pageOf(columns);
    if (page == null) {
      target.insert(partition, columns, rows.size());
    } else if (key.isAutoId()) {
      // An upsert would generate new keys.
      target.delete(/* partition= */ "", page.keyFilter(key.name()));
      try {
        target.insert(partition, columns, rows.size());
      } catch (CommandException e) {
        throw new CommandException(
            e.getMessage()
                + "; the earlier rows with the keys of this batch were deleted, so repeat the command",
            e);
      }
    } else {
      target.upsert(partition, columns, rows.size());
      deleteFromOtherPartitions(target, partition, page);
    }
  }

  /// Passes the valid rows with distinct keys to `sink` in batches of the size of a write, and
  /// returns their number.
  long write(String label, BiConsumer<List<Row>, List<NamedColumn>> sink) {
    return pass(label, embeds() ? EMBEDDED_BATCH_ROWS : BATCH_ROWS, sink);
  }

  /// An upsert replaces rows only within its own partition.
  private void deleteFromOtherPartitions(RemoteCollection target, String partition, Page page) {
    String own = partition.isEmpty() ? CollectionDefinition.DEFAULT_PARTITION : partition;
    definition.partitions().stream()
        .filter(other -> !other.equals(own))
        .forEach(other -> target.delete(other, page.keyFilter(key.name())));
  }

  private long pass(String label, int maxRows, BiConsumer<List<Row>, List<NamedColumn>> sink) {
    finishedRows = 0;
    skippedRows = 0;
    passes++;
    keys = new KeySet();
    try (Input.Cursor cursor = input.open();
        Progress progress = new Progress(terminal, label, "rows")) {
      DerivedFields rows = new DerivedFields(cursor, converter, marksRows);
      Row next = rows.next();
      while (next != null) {
        List<Row> batch = new ArrayList<>();
        String partition = partitionOf(next);
        for (long bytes = 0;
            next != null
                && bytes < BATCH_BYTES
                && batch.size() < maxRows
                && partitionOf(next).equals(partition);
            next = rows.next()) {
          batch.add(next);
          bytes += next.sizeBytes();
        }
        process(skipsInvalid ? converter.withoutInvalid(batch, this::reject) : batch, sink);
        progress.updateFraction(finishedRows, cursor.fraction());
      }
    }
    if (finishedRows == 0 && skippedRows > 0) {
      throw new CommandException("every row is invalid");
    }
    return finishedRows;
  }

  private void process(List<Row> rows, BiConsumer<List<Row>, List<NamedColumn>> sink) {
    if (rows.isEmpty()) {
      return;
    }
    List<NamedColumn> columns = converter.convert(rows);
    List<Row> distinct = withoutRepeatedKeys(rows, columns);
    if (!distinct.isEmpty()) {
      sink.accept(distinct, distinct.size() == rows.size() ? columns : converter.convert(distinct));
      finishedRows += distinct.size();
    }
  }

  /// Throws the error of a row, unless invalid rows are skipped.
  private void reject(CommandException error) {
    if (!skipsInvalid) {
      throw error;
    }
    if (++skippedRows <= MAX_REPORTED_ROWS && passes == 1) {
      terminal.note(
          "skipping " + String.valueOf(error.getMessage()).replace(RowConverter.SKIP_HINT, ""));
    }
  }

  private String partitionOf(Row row) {
    // A replacement may keep a partition key that the exported collection did not have.
    boolean isRouted = !appends && definition.partitions().isEmpty();
    return input.isExport() && !isRouted
        ? row.values().path(CollectionDefinition.PARTITION_COLUMN).asString("")
        : "";
  }

  /// The server would store both rows, but return only one of them.
  private List<Row> withoutRepeatedKeys(List<Row> rows, List<NamedColumn> columns) {
    Page page = pageOf(columns);
    // One exported file repeats a key only where the collection did, in different partitions. A new
    // collection keeps those rows, but in an append one would replace the other.
    if (page == null
        || (input.isExport() && input.fileCount() == 1 && !appends && !needsDistinctKeys)) {
      return rows;
    }
    List<Row> distinct = new ArrayList<>();
    for (int i = 0; i < rows.size(); i++) {
      if (keys.add(page.keys(), i)) {
        distinct.add(rows.get(i));
      } else {
        reject(
            rows.get(i)
                .invalid(
                    "an earlier row has the same primary key "
                        + page.key(i)
                        + (input.isExport()
                            ? ""
                            : "; --skip-invalid keeps only the first, and another --primary-key or --auto-id keeps all")));
      }
    }
    return distinct;
  }

  /// Returns null if the columns have no keys.
  private @Nullable Page pageOf(List<NamedColumn> columns) {
    return Page.find(columns, key.name()).isPresent() ? Page.of(columns, key.name()) : null;
  }
}
