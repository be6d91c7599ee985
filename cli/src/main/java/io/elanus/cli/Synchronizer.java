package io.elanus.cli;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.KeySet;
import io.elanus.cli.source.Row;
import io.elanus.cli.source.RowConverter;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.NamedColumn;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Makes a loaded collection equal to an input. Each row that it writes has a checksum, by which a
/// later run tells whether the row has changed, and that it may remove the row. That is its only
/// state, so an interrupted run resumes when it is repeated.
///
/// Not thread-safe. Methods throw [CommandException].
final class Synchronizer {
  private static final String PATH = "path";

  /// The counts of a run.
  ///
  /// @param written the rows that were new or had changed
  /// @param embedded those of them whose text was sent to a model
  record Result(long rows, long written, long embedded, long removed) {}

  private final RemoteCollection target;
  private final CollectionDefinition definition;
  private final CollectionSchema schema;
  private final RowWriter writer;
  private final RowConverter converter;
  private final String key;
  private final String checksum;

  /// The fields that a partial update cannot replace without cost: the inputs of models, and the
  /// dynamic field, which it would merge. Empty if the collection has no model.
  private final List<String> keptFields;

  private final KeySet storedChecksums = new KeySet();
  private long stored;
  private long gone;

  /// The rows of other clients that have a checksum.
  private long copies;

  private long written;
  private long embedded;

  Synchronizer(
      RemoteCollection target,
      CollectionDefinition definition,
      RowWriter writer,
      RowConverter converter) {
    this.target = target;
    this.definition = definition;
    this.schema = definition.schema();
    this.writer = writer;
    this.converter = converter;
    this.key = schema.primaryKey().name();
    this.checksum = Objects.requireNonNull(DerivedFields.checksumOf(schema)).name();
    List<String> texts = writer.embeddedFields();
    Stream<String> dynamic =
        schema.fields().stream().filter(FieldSchema::isDynamic).map(FieldSchema::name);
    this.keptFields =
        texts.isEmpty() ? texts : Stream.concat(texts.stream(), dynamic).distinct().toList();
  }

  /// Writes the rows that have passed [RowWriter#check] and differ from the stored ones, and then
  /// removes those that the input no longer has.
  ///
  /// @param isConfirmed whether more than half of the rows, or those of inaccessible files, may be
  ///   removed
  /// @param isDryRun whether the changes are only counted
  Result run(Input input, boolean isConfirmed, boolean isDryRun) {
    KeySet keys = writer.keys();
    scan(
        List.of(checksum),
        checksum + " is not null",
        page -> {
          for (int row = 0; row < page.rows(); row++) {
            boolean isInInput = keys.contains(page.keys(), row);
            if (DerivedFields.isMarked(page.keys(), page.column(checksum), row)) {
              storedChecksums.add(page.column(checksum), row);
              stored++;
              gone += isInInput ? 0 : 1;
            } else if (!isInInput) {
              copies++;
            }
          }
        });
    if (keys.isExhausted() || storedChecksums.isExhausted()) {
      throw new CommandException("--sync is limited to six million rows; use --replace instead");
    }
    if (2 * gone > stored && !isConfirmed && !isDryRun) {
      throw new CommandException(
          "this would remove %s of the %s that were imported into %s, so nothing was changed; if the path is right, add --yes"
              .formatted(Terminal.number(gone), Terminal.count(stored, "row"), target));
    }
    if (gone > 0 && input.hasInaccessibleFiles() && !isConfirmed && !isDryRun) {
      checkSourcesAreGone(input, keys);
    }
    long rows =
        writer.write("synchronizing", (batch, columns) -> writeChanged(batch, columns, isDryRun));
    if (gone > 0 && !isDryRun) {
      scan(List.of(checksum), checksum + " is not null", page -> remove(missingFrom(keys, page)));
    }
    long count = isDryRun ? rows : target.count(checksum + " is not null") - copies;
    if (count != rows && !definition.hasTimeToLive()) {
      throw new CommandException(
          "the server has %d imported rows instead of %d; if another client wrote to %s meanwhile, repeat the command"
              .formatted(count, rows, target));
    }
    return new Result(rows, written, embedded, gone);
  }

  private void checkSourcesAreGone(Input input, KeySet keys) {
    if (input.passageColumn() == null || schema.field(PATH) == null) {
      rejectRemoval(input.inaccessibleSourceOf(/* path= */ null));
      return;
    }
    scan(
        List.of(PATH),
        checksum + " is not null",
        page -> {
          for (int row = 0; row < page.rows(); row++) {
            if (!keys.contains(page.keys(), row) && !page.column(PATH).isNull(row)) {
              rejectRemoval(input.inaccessibleSourceOf(page.column(PATH).stringAt(row)));
            }
          }
        });
  }

  private static void rejectRemoval(@Nullable String obstacle) {
    if (obstacle != null) {
      throw new CommandException(
          obstacle
              + ", so nothing was changed; to remove the rows that were read from it, add --yes");
    }
  }

  private void scan(List<String> fields, String filter, Consumer<Page> action) {
    RowScanner scanner =
        new RowScanner(
            target,
            schema.primaryKey(),
            Stream.concat(Stream.of(key), fields.stream()).distinct().toList(),
            /* zone= */ "");
    for (Page page = scanner.next("", null, filter);
        page != null;
        page = scanner.next("", page.lastKey(), filter)) {
      action.accept(page);
    }
  }

  private List<String> missingFrom(KeySet keys, Page page) {
    return IntStream.range(0, page.rows())
        .filter(row -> DerivedFields.isMarked(page.keys(), page.column(checksum), row))
        .filter(row -> !keys.contains(page.keys(), row))
        .mapToObj(page::key)
        .toList();
  }

  private void remove(List<String> keys) {
    if (!keys.isEmpty()) {
      // Another client may have taken over a key since the scan.
      target.delete("", Page.keyFilter(key, keys) + " and " + checksum + " is not null");
    }
  }

  private void writeChanged(List<Row> rows, List<NamedColumn> columns, boolean isDryRun) {
    Page page = Page.of(columns, key);
    int[] changed =
        IntStream.range(0, rows.size())
            .filter(row -> !storedChecksums.contains(page.column(checksum), row))
            .toArray();
    Map<String, List<String>> storedValues = readKeptFields(page, changed);
    List<Row> replaced = new ArrayList<>();
    List<Row> updated = new ArrayList<>();
    for (int row : changed) {
      List<String> values = storedValues.get(page.key(row));
      // The server embeds a whole batch again if one of its rows lacks a vector.
      boolean keepsVectors =
          values != null && !values.contains("") && values.equals(keptValues(page, row));
      (keepsVectors ? updated : replaced).add(rows.get(row));
    }
    written += changed.length;
    embedded += keptFields.isEmpty() ? 0 : replaced.size();
    if (!replaced.isEmpty() && !isDryRun) {
      writer.upsert(target, replaced, converter.convert(replaced));
    }
    if (!updated.isEmpty() && !isDryRun) {
      target.update(converter.convertForUpdate(updated, keptFields), updated.size());
    }
  }

  /// Returns the stored values of the [#keptFields] for the keys of the `rows` of `page`.
  private Map<String, List<String>> readKeptFields(Page page, int[] rows) {
    Map<String, List<String>> values = new HashMap<>();
    // An update would not move a row to the default partition.
    if (rows.length > 0 && !keptFields.isEmpty() && definition.partitions().size() <= 1) {
      scan(
          keptFields,
          Page.keyFilter(key, IntStream.of(rows).mapToObj(page::key).toList()),
          found ->
              IntStream.range(0, found.rows())
                  .forEach(row -> values.put(found.key(row), keptValues(found, row))));
    }
    return values;
  }

  private List<String> keptValues(Page page, int row) {
    List<String> values = new ArrayList<>();
    for (String field : keptFields) {
      Column column = page.has(field) ? page.column(field) : null;
      values.add(column == null || column.isNull(row) ? "{}" : column.stringAt(row));
    }
    return values;
  }
}
