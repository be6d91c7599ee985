package io.elanus.cli;

import io.elanus.base.column.Column;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.cli.client.CollectionDefinition;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.client.Page;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.client.RowScanner;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.ingest.ExactJson;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.StringEncodedTypes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Compares every value of a source collection with its copy. Rows that have expired on the source
/// since they were copied are deleted from the copy, where their time to live has started again.
///
/// Not thread-safe.
final class Verification {
  private final RemoteCollection source;
  private final RemoteCollection target;
  private final CollectionDefinition definition;
  private final CollectionSchema schema;
  private final Terminal terminal;
  private final RowScanner originals;
  private final RowScanner copies;

  Verification(
      RemoteCollection source,
      RemoteCollection target,
      CollectionDefinition definition,
      Terminal terminal) {
    this.source = source;
    this.target = target;
    this.definition = definition;
    this.schema = definition.schema();
    this.terminal = terminal;
    this.originals = new RowScanner(source, definition);
    this.copies = new RowScanner(target, definition);
  }

  /// Returns the number of rows, or throws [CommandException] at the first difference.
  long run(long expectedRows) {
    long rows = 0;
    try (Progress progress = new Progress(terminal, "verifying " + target, "rows")) {
      for (String partition : definition.scanUnits()) {
        String after = null;
        for (Page page = originals.next(partition, after, "");
            page != null;
            page = originals.next(partition, after, "")) {
          compare(page, partition, after);
          after = page.lastKey();
          rows += page.rows();
          progress.update(rows, expectedRows);
        }
        if (definition.hasTimeToLive()) {
          target.delete(partition, originals.keysAfter(after));
        }
      }
    }
    long stored = target.count("");
    if (stored > rows || (stored < rows && !definition.hasTimeToLive())) {
      throw difference("the copy has %d rows, and the source %d".formatted(stored, rows));
    }
    return rows;
  }

  private void compare(Page original, String partition, @Nullable String after) {
    Map<String, Integer> pending = new LinkedHashMap<>();
    for (int row = 0; row < original.rows(); row++) {
      pending.put(original.key(row), row);
    }
    String range = schema.primaryKey().name() + " <= " + original.lastKey();
    String position = after;
    List<String> expired = new ArrayList<>();
    while (!pending.isEmpty()) {
      Page copy = copies.next(partition, position, range);
      if (copy == null
          && definition.hasTimeToLive()
          && source.count(keyIn(pending.keySet())) == 0) {
        break;
      }
      if (copy == null) {
        throw difference("the copy lacks the row " + pending.keySet().iterator().next());
      }
      Map<String, Column> columns = new HashMap<>();
      copy.columns().forEach(column -> columns.put(column.name(), column.column()));
      for (int row = 0; row < copy.rows(); row++) {
        Integer match = pending.remove(copy.key(row));
        if (match == null && definition.hasTimeToLive()) {
          expired.add(copy.key(row));
          continue;
        }
        if (match == null) {
          throw difference("the source lacks the row " + copy.key(row));
        }
        for (NamedColumn column : original.columns()) {
          if (!isEqual(column, match, Objects.requireNonNull(columns.get(column.name())), row)) {
            throw difference("the row " + copy.key(row) + " differs in the field " + column.name());
          }
        }
      }
      position = copy.lastKey();
      if (!expired.isEmpty()) {
        target.delete(partition, keyIn(expired));
        expired.clear();
      }
    }
  }

  private String keyIn(Collection<String> keys) {
    return Page.keyFilter(schema.primaryKey().name(), keys);
  }

  private boolean isEqual(NamedColumn named, int row, Column copy, int copyRow) {
    Column original = named.column();
    if (original.isNull(row) || copy.isNull(copyRow)) {
      return original.isNull(row) == copy.isNull(copyRow);
    }
    if (!original.type().isVariableWidth()) {
      return original.sliceAt(row).mismatch(copy.sliceAt(copyRow)) < 0;
    }
    if (Arrays.equals(original.bytesAt(row), copy.bytesAt(copyRow))) {
      return true;
    }
    // The servers may format the same value differently.
    String left = original.stringAt(row);
    String right = copy.stringAt(copyRow);
    DataType type = Objects.requireNonNull(schema.field(named.name())).type();
    if (type == DataType.JSON) {
      return ExactJson.DOUBLE
          .read(left.isEmpty() ? "null" : left)
          .equals(ExactJson.DOUBLE.read(right));
    }
    return type.isStringEncoded() && StringEncodedTypes.isSameValue(type, left, right);
  }

  private CommandException difference(String what) {
    return new CommandException(
        "verification failed: "
            + what
            + "; if either was written meanwhile, stop that, save what you need, drop "
            + target
            + " on the target and migrate again");
  }
}
