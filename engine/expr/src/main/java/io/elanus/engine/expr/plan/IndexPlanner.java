package io.elanus.engine.expr.plan;

import io.elanus.base.column.Column;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.index.IndexKeyRange;
import io.elanus.engine.expr.index.NGrams;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.index.ScalarIndex.Kind;
import io.elanus.engine.expr.index.SortableKeys;
import io.elanus.engine.expr.index.ValueIndex;
import io.elanus.engine.expr.json.JsonIndexKeys;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.TextPattern;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Creates access paths over the scalar indexes of one column source. Fields are addressed by slot,
/// their index in the constructor's list.
///
/// Not thread-safe.
public final class IndexPlanner {
  /// The cost of fetching and testing one candidate row, in postings.
  static final long ROW_COST = 60;

  /// The number of rows a scan tests in the time it takes to match a pattern against one index key.
  private static final int ROWS_PER_KEY_MATCH = 4;

  /// The most grams of one pattern that are looked up. Further ones hardly reduce the candidates.
  private static final int MAX_GRAMS = 64;

  /// The heap size of a path and its share of the enclosing ones, excluding its ranges.
  private static final int PATH_BYTES = 128;

  private final ColumnSource source;
  private final List<FieldSchema> fields;

  /// By slot, shared by all complements.
  private final Map<Integer, long[]> nonNullRows = new HashMap<>();

  public IndexPlanner(ColumnSource source, List<FieldSchema> fields) {
    this.source = source;
    this.fields = fields;
  }

  int rows() {
    return source.rows();
  }

  /// Returns the field's index of the given kind on `path`, or null if there is none.
  public @Nullable ScalarIndex index(int slot, Kind kind, List<String> path) {
    for (ScalarIndex index : source.indexes(fields.get(slot).id())) {
      if (index.kind() == kind && index.path().equals(path)) {
        return index;
      }
    }
    return null;
  }

  /// Plans the rows that have a key in any of `ranges`.
  public AccessPath.KeyRanges planRanges(int slot, ScalarIndex index, List<IndexKeyRange> ranges) {
    int[] ordinalRanges = new int[2 * ranges.size()];
    int n = 0;
    for (IndexKeyRange range : ranges) {
      int from = index.values().startOf(range);
      int to = index.values().endOf(range);
      if (from < to) {
        ordinalRanges[n++] = from;
        ordinalRanges[n++] = to;
      }
    }
    return pathOf(slot, index, Arrays.copyOf(ordinalRanges, n), !index.values().hasTruncatedKeys());
  }

  /// Plans a pattern match on the field's value index or n-gram index. Returns null if there is no
  /// index or the pattern is not selective enough.
  public @Nullable AccessPath planPattern(int slot, TextPattern pattern) {
    ScalarIndex values = index(slot, Kind.VALUES, List.of());
    if (values != null) {
      return scanDictionary(slot, values, pattern);
    }
    return pattern instanceof LikePattern like ? planNGrams(slot, List.of(), like) : null;
  }

  /// Matches the pattern against each key that has its prefix. If there are too many keys, or keys
  /// are truncated, the prefix range is returned as an inexact path.
  private @Nullable AccessPath scanDictionary(int slot, ScalarIndex index, TextPattern pattern) {
    byte[] prefix = pattern instanceof LikePattern like ? like.prefix() : new byte[0];
    ValueIndex values = index.values();
    IndexKeyRange range = IndexKeyRange.startingWith(prefix);
    int from = values.startOf(range);
    int to = values.endOf(range);
    if (values.hasTruncatedKeys() || to - from > rows() / ROWS_PER_KEY_MATCH) {
      return prefix.length == 0
          ? null
          : pathOf(slot, index, new int[] {from, to}, /* isExact= */ false);
    }
    int[] ordinalRanges = new int[2 * (to - from)];
    int n = 0;
    byte[] text = new byte[SortableKeys.MAX_BYTES];
    for (int key = from; key < to; key++) {
      WorkScope.checkCancelled();
      if (pattern.matches(text, 0, values.copyKey(key, text))) {
        // Adjacent matching keys extend the previous range.
        if (n > 0 && ordinalRanges[n - 1] == key) {
          ordinalRanges[n - 1]++;
        } else {
          ordinalRanges[n++] = key;
          ordinalRanges[n++] = key + 1;
        }
      }
    }
    return pathOf(slot, index, Arrays.copyOf(ordinalRanges, n), /* isExact= */ true);
  }

  /// Plans the candidate rows that contain the grams of all literals of `pattern`. Returns null if
  /// there is no n-gram index or no literal.
  public @Nullable AccessPath planNGrams(int slot, List<String> path, LikePattern pattern) {
    ScalarIndex index = index(slot, Kind.GRAMS, path);
    List<AccessPath> gramPaths = new ArrayList<>();
    if (index != null) {
      for (byte[] literal : pattern.literals()) {
        if (gramPaths.size() == MAX_GRAMS) {
          break;
        }
        // The detail of an n-gram index is its gram length.
        for (byte[] gram : NGrams.covering(literal, index.detail(), MAX_GRAMS - gramPaths.size())) {
          gramPaths.add(planRanges(slot, index, List.of(IndexKeyRange.startingWith(gram))));
        }
      }
    }
    return gramPaths.isEmpty()
        ? null
        : AccessPath.Intersection.of(gramPaths, /* coversAllOperands= */ false);
  }

  /// Plans the rows whose value at `path` is in `typedRange`. Returns null if no JSON index covers
  /// that path and type.
  public @Nullable AccessPath planJson(
      int slot, List<String> path, JsonIndexKeys.TypedRange typedRange) {
    for (ScalarIndex index : source.indexes(fields.get(slot).id())) {
      // The detail of a JSON index is the set of its type flags.
      byte[] steps =
          index.kind() == Kind.JSON
              ? JsonIndexKeys.encodeRelativePath(
                  index.path(), index.detail(), typedRange.type(), path)
              : null;
      if (steps != null) {
        IndexKeyRange range = typedRange.withPrefix(steps);
        int[] ordinals = {index.values().startOf(range), index.values().endOf(range)};
        boolean isExact = typedRange.isExact() && !index.values().hasTruncatedKeys();
        return pathOf(slot, index, ordinals, isExact);
      }
    }
    return null;
  }

  /// Creates a path from pairs of inclusive start and exclusive end key ordinals.
  AccessPath.KeyRanges pathOf(int slot, ScalarIndex index, int[] ordinalRanges, boolean isExact) {
    WorkScope.reserve(PATH_BYTES + (long) Integer.BYTES * ordinalRanges.length);
    return new AccessPath.KeyRanges(fields.get(slot).name(), index, ordinalRanges, isExact);
  }

  /// Plans the non-null rows that are not in `excluded`. Returns null if `excluded` is inexact.
  public @Nullable AccessPath complement(int slot, AccessPath excluded) {
    return excluded.isExact
        ? new AccessPath.Complement(
            excluded, nonNullRows.computeIfAbsent(slot, this::readNonNullRows), rows())
        : null;
  }

  /// Returns the field's validity bitmap as 64-bit words.
  private long[] readNonNullRows(int slot) {
    WorkScope.reserve(rows() / Byte.SIZE);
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
