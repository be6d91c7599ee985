package io.elanus.cli;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.KeySet;
import io.elanus.cli.source.Row;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.NamedColumn;
import java.util.ArrayList;
import java.util.List;

/// Passes over the rows of an input in batches, to check or to write them. It holds one batch in
/// memory, whatever the size of the input.
///
/// Not thread-safe.
final class RowWriter {
  private static final long BATCH_BYTES = 4 << 20;
  private static final int BATCH_ROWS = 10_000;

  /// Small enough for the progress bar to move while a model embeds the rows.
  private static final int EMBEDDED_BATCH_ROWS = 128;

  private interface Sink {
    void accept(List<Row> rows, List<NamedColumn> columns);
  }

  private final Input input;
  private final CollectionDefinition definition;
  private final FieldSchema key;
  private final boolean isExport;
  private final RowConverter converter;
  private final Terminal terminal;
  private final int batchRows;
  private long finishedRows;

  /// Creates a writer.
  ///
  /// @param isExport whether the input comes from `elanus export`
  RowWriter(Input input, CollectionDefinition definition, boolean isExport, Terminal terminal) {
    CollectionSchema schema = definition.schema();
    this.input = input;
    this.definition = definition;
    this.key = schema.primaryKey();
    this.isExport = isExport;
    this.converter = new RowConverter(schema, isExport);
    this.terminal = terminal;
    boolean embeds =
        !isExport
            && schema.functions().stream()
                .anyMatch(function -> function.type() == FunctionType.TEXT_EMBEDDING);
    this.batchRows = embeds ? EMBEDDED_BATCH_ROWS : BATCH_ROWS;
  }

  boolean isExport() {
    return isExport;
  }

  /// Validates all rows without writing them, and returns their number.
  long check() {
    return pass(
        "checking",
        BATCH_ROWS,
        (rows, _) -> {
          converter.validate(rows);
          String partition = partitionOf(rows.getFirst());
          if (!partition.isEmpty() && !definition.partitions().contains(partition)) {
            throw rows.getFirst().invalid("the collection has no partition " + partition);
          }
        });
  }

  /// Inserts all rows into a new collection, and returns their number.
  long insert(RemoteCollection target) {
    return pass(
        "importing",
        batchRows,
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
      return pass(
          "importing",
          batchRows,
          (rows, columns) -> {
            if (key.isAutoId()) {
              target.insert(partitionOf(rows.getFirst()), columns, rows.size());
            } else {
              target.upsert(partitionOf(rows.getFirst()), columns, rows.size());
            }
          });
    } catch (CommandException e) {
      terminal.note(
          "the first %s remain in %s; %s"
              .formatted(
                  Terminal.count(finishedRows, "row"),
                  target,
                  key.isAutoId()
                      ? "repeating the command would add them again"
                      : "it is safe to repeat the command"));
      throw e;
    }
  }

  private long pass(String label, int maxRows, Sink sink) {
    finishedRows = 0;
    KeySet keys = new KeySet();
    try (Input.Cursor cursor = input.open();
        Progress progress = new Progress(terminal, label, "rows")) {
      Row next = cursor.next();
      while (next != null) {
        List<Row> batch = new ArrayList<>();
        String partition = partitionOf(next);
        for (long bytes = 0;
            next != null
                && bytes < BATCH_BYTES
                && batch.size() < maxRows
                && partitionOf(next).equals(partition);
            next = cursor.next()) {
          batch.add(next);
          bytes += next.sizeBytes();
        }
        List<NamedColumn> columns = converter.convert(batch);
        rejectRepeatedKeys(keys, batch, columns);
        sink.accept(batch, columns);
        finishedRows += batch.size();
        progress.updateFraction(finishedRows, cursor.fraction());
      }
    }
    return finishedRows;
  }

  private String partitionOf(Row row) {
    return isExport ? row.values().path(CollectionDefinition.PARTITION_COLUMN).asString("") : "";
  }

  /// The server would store both rows, but return only one of them.
  private void rejectRepeatedKeys(KeySet seen, List<Row> rows, List<NamedColumn> columns) {
    for (NamedColumn column : columns) {
      for (int i = 0; !isExport && column.name().equals(key.name()) && i < rows.size(); i++) {
        if (!seen.add(column.column(), i)) {
          String value = new Page(columns, column.column()).key(i);
          throw rows.get(i)
              .invalid(
                  "an earlier row has the same primary key "
                      + value
                      + "; --auto-id generates keys instead");
        }
      }
    }
  }
}
