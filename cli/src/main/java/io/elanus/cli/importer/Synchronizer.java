package io.elanus.cli.importer;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.source.DerivedFields;
import io.elanus.cli.source.Input;
import io.elanus.cli.source.KeySet;
import io.elanus.cli.source.Row;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.NamedColumn;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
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
  /// @param kept the number of rows that stay because their file cannot be read, by its fault
  record Result(long rows, long written, long embedded, long removed, Map<String, Long> kept) {}

  private final RemoteCollection target;
  private final CollectionSchema schema;
  private final RowWriter writer;
  private final String key;
  private final String checksum;

  /// The fields that a partial update cannot replace without cost: the inputs of models, and the
  /// dynamic field, which it would merge. Empty if the collection has no model.
  private final List<String> keptFields;

  private final KeySet storedChecksums = new KeySet();
  private final Map<String, Long> kept = new TreeMap<>();
  private long stored;
  private long gone;

  /// The rows of other clients that have a checksum.
  private long copies;

  private long written;
  private long embedded;

  Synchronizer(RemoteCollection target, RowWriter writer) {
    this.target = target;
    this.schema = writer.definition.schema();
    this.writer = writer;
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
  /// @param isConfirmed whether more than half of the rows may be removed
  /// @param isDryRun whether the changes are only counted
  /// @param beforeChanges runs once the checks have passed, except in a dry run
  Result run(boolean isConfirmed, boolean isDryRun, Runnable beforeChanges) {
    Input input = writer.input;
    KeySet keys = writer.keys();
    boolean needsPaths = input.hasInaccessibleFiles() && hasPaths(schema, input);
    scan(
        needsPaths ? List.of(checksum, PATH) : List.of(checksum),
        checksum + " is not null",
        eachRow((page, row) -> classify(input, page, row, needsPaths)));
    long keptRows = kept.values().stream().mapToLong(Long::longValue).sum();
    // The rows of a table do not name their file, so they may also be missing from the wrong path.
    if (!needsPaths && 2 * keptRows > stored && !isConfirmed && !isDryRun) {
      throw new CommandException(
          "%s, and the other files lack most rows of %s, so nothing was changed; if the path is right, add --yes"
              .formatted(input.inaccessibleSourceOf(/* path= */ null), target));
    }
    if (2 * gone > stored && !isConfirmed && !isDryRun) {
      throw new CommandException(
          "this would remove %s of the %s that were imported into %s, so nothing was changed; if the path is right, add --yes"
              .formatted(Terminal.number(gone), Terminal.count(stored, "row"), target));
    }
    if (!isDryRun) {
      beforeChanges.run();
    }
    long rows =
        writer.write("synchronizing", (batch, columns) -> writeChanged(batch, columns, isDryRun));
    if (gone > 0 && !isDryRun) {
      scan(List.of(checksum), checksum + " is not null", page -> removeMissing(keys, page));
    }
    long count = isDryRun ? rows : target.count(checksum + " is not null") - copies - keptRows;
    if (count != rows && !writer.definition.hasTimeToLive()) {
      throw new CommandException(
          "the server has %d imported rows instead of %d; if another client wrote to %s meanwhile, repeat the command"
              .formatted(count, rows, target));
    }
    return new Result(rows, written, embedded, gone, kept);
  }

  /// Counts a stored row, and adds its key to the writer's if it must stay although the input lacks
  /// it.
  private void classify(Input input, Page page, int row, boolean hasPath) {
    KeySet keys = writer.keys();
    boolean isInInput = keys.contains(page.keys(), row);
    if (!DerivedFields.isMarked(page.keys(), page.column(checksum), row)) {
      copies += isInInput ? 0 : 1;
      return;
    }
    storedChecksums.add(page.column(checksum), row);
    stored++;
    if (isInInput) {
      return;
    }
    String fault =
        hasPath ? faultOfSource(input, page, row) : input.inaccessibleSourceOf(/* path= */ null);
    if (fault == null) {
      gone++;
    } else {
      keys.add(page.keys(), row);
      kept.merge(fault, 1L, Long::sum);
    }
  }

  private static boolean hasPaths(CollectionSchema schema, Input input) {
    FieldSchema path = schema.field(PATH);
    return (input.passageColumn() != null || DerivedFields.holdsDocuments(schema::hasFieldOrStruct))
        && path != null
        && path.type().isString();
  }

  private static @Nullable String faultOfSource(Input input, Page page, int row) {
    Column paths = page.column(PATH);
    return input.inaccessibleSourceOf(paths.isNull(row) ? null : paths.stringAt(row));
  }

  /// Throws if `old` has rows of a file that a pass over `input` could not read. May load `old`.
  static void checkReplaceable(RemoteCollection old, Input input, Terminal terminal) {
    if (!input.hasInaccessibleFiles()) {
      return;
    }
    CollectionSchema schema = old.describe().schema();
    if (!hasPaths(schema, input)) {
      rejectReplacement(input.inaccessibleSourceOf(/* path= */ null));
      return;
    }
    old.load(terminal);
    scan(
        old,
        schema.primaryKey(),
        List.of(PATH),
        /* filter= */ "",
        eachRow((page, row) -> rejectReplacement(faultOfSource(input, page, row))));
  }

  private static void rejectReplacement(@Nullable String fault) {
    if (fault != null) {
      throw new CommandException(
          fault + ", so its rows would be lost; correct that, or --exclude it");
    }
  }

  private void scan(List<String> fields, String filter, Consumer<Page> action) {
    scan(target, schema.primaryKey(), fields, filter, action);
  }

  private static void scan(
      RemoteCollection target,
      FieldSchema key,
      List<String> fields,
      String filter,
      Consumer<Page> action) {
    List<String> all = Stream.concat(Stream.of(key.name()), fields.stream()).distinct().toList();
    new RowScanner(target, key, all, /* zone= */ "")
        .scan(List.of(""), filter, /* onlyShared= */ false, (_, page) -> action.accept(page));
  }

  private static Consumer<Page> eachRow(ObjIntConsumer<Page> action) {
    return page -> IntStream.range(0, page.rows()).forEach(row -> action.accept(page, row));
  }

  private void removeMissing(KeySet keys, Page page) {
    List<String> missing =
        IntStream.range(0, page.rows())
            .filter(row -> DerivedFields.isMarked(page.keys(), page.column(checksum), row))
            .filter(row -> !keys.contains(page.keys(), row))
            .mapToObj(page::key)
            .toList();
    if (!missing.isEmpty()) {
      // Another client may have taken over a key since the scan.
      target.delete("", Page.keyFilter(key, missing) + " and " + checksum + " is not null");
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
      writer.upsert(target, replaced, writer.converter.convert(replaced));
    }
    if (!updated.isEmpty() && !isDryRun) {
      target.update(writer.converter.convertForUpdate(updated, keptFields), updated.size());
    }
  }

  /// Returns the stored values of the [#keptFields] for the keys of the `rows` of `page`.
  private Map<String, List<String>> readKeptFields(Page page, int[] rows) {
    Map<String, List<String>> values = new HashMap<>();
    // An update would not move a row to the default partition.
    if (rows.length > 0 && !keptFields.isEmpty() && writer.definition.partitions().size() <= 1) {
      scan(
          keptFields,
          Page.keyFilter(key, IntStream.of(rows).mapToObj(page::key).toList()),
          eachRow((found, row) -> values.put(found.key(row), keptValues(found, row))));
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
