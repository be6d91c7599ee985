package io.elanus.engine.expr.eval;

import io.elanus.base.column.Column;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.KeyRange;
import io.elanus.engine.expr.index.Keys;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndex.Form;
import io.elanus.engine.expr.index.ValueIndex;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.TextPattern;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The indexes that a plan may use, and prices in entries of an index.
///
/// Confined to the caller.
final class Lookup {
  /// Of fetching a single row and testing it.
  static final long ROW_PRICE = 60;

  /// Rows that are tested in the time that matching one key of an index takes.
  private static final int ROWS_A_MATCH = 4;

  private final ColumnSource source;
  private final List<FieldSchema> fields;

  Lookup(ColumnSource source, List<FieldSchema> fields) {
    this.source = source;
    this.fields = fields;
  }

  int rows() {
    return source.rows();
  }

  /// An index over the values at `path` of a field; null when there is none.
  @Nullable ScalarIndex index(int slot, Form form, List<String> path) {
    for (ScalarIndex index : source.indexes(fields.get(slot).id())) {
      if (index.form() == form && index.path().equals(path)) {
        return index;
      }
    }
    return null;
  }

  /// The rows with keys in any of the ranges.
  Access.Runs find(int slot, ScalarIndex index, List<KeyRange> ranges) {
    int[] runs = new int[2 * ranges.size()];
    int n = 0;
    for (KeyRange range : ranges) {
      int from = index.values().startOf(range);
      int to = index.values().endOf(range);
      if (from < to) {
        runs[n++] = from;
        runs[n++] = to;
      }
    }
    return runs(slot, index, Arrays.copyOf(runs, n), !index.values().isCut());
  }

  /// The rows whose text matches, by the field's values or by its grams; null without an index, or
  /// when the pattern is too vague for it.
  @Nullable Access matching(int slot, TextPattern pattern) {
    ScalarIndex values = index(slot, Form.VALUES, List.of());
    if (values != null) {
      return matchingValues(slot, values, pattern);
    }
    return pattern instanceof LikePattern like ? holding(slot, List.of(), like) : null;
  }

  /// Matches each different value that starts as the pattern does, unless they are too many.
  private @Nullable Access matchingValues(int slot, ScalarIndex index, TextPattern pattern) {
    byte[] prefix = pattern instanceof LikePattern like ? like.prefix() : new byte[0];
    ValueIndex values = index.values();
    KeyRange range = KeyRange.startingWith(prefix);
    int from = values.startOf(range);
    int to = values.endOf(range);
    if (values.isCut() || to - from > rows() / ROWS_A_MATCH) {
      return prefix.length == 0 ? null : runs(slot, index, new int[] {from, to}, false);
    }
    int[] runs = new int[2 * (to - from)];
    int n = 0;
    byte[] text = new byte[Keys.MAX_BYTES];
    for (int key = from; key < to; key++) {
      WorkScope.checkCancelled();
      if (pattern.matches(text, 0, values.copyKey(key, text))) {
        if (n > 0 && runs[n - 1] == key) {
          runs[n - 1]++;
        } else {
          runs[n++] = key;
          runs[n++] = key + 1;
        }
      }
    }
    return runs(slot, index, Arrays.copyOf(runs, n), true);
  }

  /// Candidates that hold the characters of the pattern's literals; null when it has none.
  @Nullable Access holding(int slot, List<String> path, LikePattern pattern) {
    ScalarIndex index = index(slot, Form.GRAMS, path);
    List<Access> found = new ArrayList<>();
    if (index != null) {
      for (byte[] literal : pattern.literals()) {
        for (byte[] gram : Grams.covering(literal, index.detail())) {
          found.add(find(slot, index, List.of(KeyRange.startingWith(gram))));
        }
      }
    }
    return found.isEmpty() ? null : Access.All.of(found, false);
  }

  /// The rows with values of a JSON column at `path`; null without an index of them.
  @Nullable Access json(int slot, List<String> path, JsonKeys.Wanted wanted) {
    for (ScalarIndex index : source.indexes(fields.get(slot).id())) {
      byte[] steps =
          index.form() == Form.JSON
              ? JsonKeys.steps(index.path(), index.detail(), wanted.type(), path)
              : null;
      if (steps != null) {
        KeyRange range = wanted.behind(steps);
        int[] run = {index.values().startOf(range), index.values().endOf(range)};
        boolean isExact = wanted.isExact() && !index.values().isCut();
        return runs(slot, index, run, isExact);
      }
    }
    return null;
  }

  Access.Runs runs(int slot, ScalarIndex index, int[] runs, boolean isExact) {
    return new Access.Runs(fields.get(slot).name(), index, runs, isExact);
  }

  /// The rows that have a value and aren't found; null when only candidates are.
  @Nullable Access others(int slot, Access found) {
    return found.isExact ? new Access.Others(found, present(slot), rows()) : null;
  }

  /// The rows in which a field isn't null.
  private long[] present(int slot) {
    long[] bits = new long[Math.ceilDiv(rows(), Long.SIZE)];
    Column column = source.column(fields.get(slot).id());
    MemorySegment validity = column == null ? null : column.validity();
    if (validity == null) {
      Arrays.fill(bits, -1L);
    } else {
      for (int i = 0; i < (rows() + 7) >> 3; i++) {
        bits[i >> 3] |= (validity.get(ValueLayout.JAVA_BYTE, i) & 0xffL) << (8 * (i & 7));
      }
    }
    if ((rows() & 63) != 0) {
      bits[bits.length - 1] &= (1L << rows()) - 1;
    }
    return bits;
  }
}
