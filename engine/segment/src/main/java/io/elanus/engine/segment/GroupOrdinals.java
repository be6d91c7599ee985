package io.elanus.engine.segment;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.column.Column;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.memory.SegmentArena;
import java.util.Arrays;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.ObjIntConsumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Maps each row of a segment to the ordinal of its group. Rows are immutable, so the mapping is
/// computed once and extended as the segment grows.
///
/// The dictionary of groups is bounded. A row whose group does not fit stores a negative hash
/// instead of an ordinal, and its value is read again whenever that hash matches.
///
/// Thread-safe: guarded by its monitor; assigned ordinals never change.
public final class GroupOrdinals {
  private static final int BATCH_ROWS = 4096;
  private static final long DICTIONARY_BYTES = 128 << 10;

  /// The estimated heap size of a dictionary entry, without its key.
  private static final int ENTRY_BYTES = 56;

  private final Segment segment;
  private final GroupKey key;
  private final Cache cache;

  /// The heap of the key, the dictionary and the rows.
  private volatile long heapBytes;

  @GuardedBy("this")
  private final Map<Object, Integer> dictionary = new HashMap<>();

  /// By row, the group's ordinal or negative hash. The first `loadedRows` entries are valid.
  @GuardedBy("this")
  private int[] groups = {};

  @GuardedBy("this")
  private int loadedRows;

  @GuardedBy("this")
  private long dictionaryBytes;

  private GroupOrdinals(Segment segment, GroupKey key, Cache cache) {
    this.cache = cache;
    this.segment = segment;
    this.key = key;
    this.heapBytes = key.heapBytes();
  }

  /// Returns the rows of `selection` whose group is in `values` or, with `exclude`, is not.
  public Selection narrow(Selection selection, Set<Object> values, boolean exclude) {
    int[] groupOf;
    BitSet marked = new BitSet();
    IntStream.Builder overflow = IntStream.builder();
    synchronized (this) {
      loadUpTo(selection.bound());
      groupOf = groups;
      for (Object group : values) {
        Integer ordinal = dictionary.get(group);
        if (ordinal != null) {
          marked.set(ordinal);
        } else {
          overflow.add(hashOf(group));
        }
      }
    }
    RowSet set = selection.asSet();
    long[] words = set == null ? RowSet.all(selection.bound()).words() : set.words().clone();
    int[] hashes = overflow.build().sorted().toArray();
    // A filter on the low 16 bits of the hashes avoids most binary searches.
    BitSet lowBits = new BitSet();
    Arrays.stream(hashes).forEach(hash -> lowBits.set(hash & 0xFFFF));
    IntStream.Builder candidates = IntStream.builder();
    for (int w = 0; w < words.length; w++) {
      for (long bits = words[w]; bits != 0; bits &= bits - 1) {
        int row = (w << 6) + Long.numberOfTrailingZeros(bits);
        int group = groupOf[row];
        if (group < 0 && lowBits.get(group & 0xFFFF) && Arrays.binarySearch(hashes, group) >= 0) {
          candidates.add(row);
        } else if ((group >= 0 && marked.get(group)) == exclude) {
          words[w] ^= 1L << row;
        }
      }
    }
    int[] rows = candidates.build().toArray();
    forEachValue(
        rows,
        (value, i) -> {
          if (values.contains(value) == exclude) {
            words[rows[i] >> 6] ^= 1L << rows[i];
          }
        });
    return Selection.of(RowSet.of(words, selection.bound()));
  }

  /// Returns a hash with the sign bit set, which distinguishes it from an ordinal.
  private static int hashOf(Object group) {
    return group.hashCode() | Integer.MIN_VALUE;
  }

  /// Estimates the heap size of a string, at two bytes per character, or of a boxed scalar.
  private static long sizeBytes(Object group) {
    return group instanceof String text ? 48 + 2L * text.length() : 24;
  }

  private synchronized void append(Object value) {
    Integer ordinal = dictionary.get(value);
    if (ordinal == null && dictionaryBytes < DICTIONARY_BYTES) {
      ordinal = dictionary.size();
      dictionary.put(value, ordinal);
      dictionaryBytes += ENTRY_BYTES + sizeBytes(value);
    }
    groups[loadedRows++] = ordinal == null ? hashOf(value) : ordinal;
  }

  private void forEachValue(int[] rows, ObjIntConsumer<Object> action) {
    RowBatches.forEach(
        segment,
        rows,
        key.fields(),
        (batch, from) -> {
          Column column = key.valuesOf(field -> Objects.requireNonNull(batch.column(field.id())));
          for (int i = 0; i < batch.rows(); i++) {
            action.accept(GroupKey.valueAt(column, i), from + i);
          }
        });
  }

  @GuardedBy("this")
  private void loadUpTo(int bound) {
    if (loadedRows >= bound) {
      return;
    }
    try {
      load(bound);
    } finally { // A cancelled read leaves rows behind too.
      heapBytes = key.heapBytes() + dictionaryBytes + (long) Integer.BYTES * groups.length;
      cache.keep(this);
    }
  }

  @GuardedBy("this")
  private void load(int bound) {
    if (groups.length < bound) {
      int length = Math.max(bound, Math.min(segment.rows(), 2 * groups.length));
      WorkScope.reserve((long) Integer.BYTES * length);
      groups = Arrays.copyOf(groups, length);
    }
    while (loadedRows < bound) {
      int[] rows = new int[Math.min(BATCH_ROWS, bound - loadedRows)];
      for (int i = 0; i < rows.length; i++) {
        rows[i] = loadedRows + i;
      }
      forEachValue(rows, (value, _) -> append(value));
    }
  }

  /// Returns the group value of each row, as defined by [GroupKey#valueAt].
  public static Object[] valuesOf(Segment segment, GroupKey key, int[] rows) {
    var fetched = segment.fetch(rows, key.fields());
    var column = key.valuesOf(field -> Objects.requireNonNull(fetched.column(field.id())));
    WorkScope.reserve(GroupKey.boxedBytes(column));
    Object[] values = new Object[rows.length];
    for (int i = 0; i < values.length; i++) {
      values[i] = GroupKey.valueAt(column, i);
    }
    return values;
  }

  /// An LRU cache of one segment's group ordinals, by group key.
  ///
  /// Thread-safe.
  public static final class Cache {
    private static final int MAX_ENTRIES = 2;

    /// The list is immutable, and has the most recently used ordinals first.
    private final SharedCache.Key<List<GroupOrdinals>> slot = new SharedCache.Key<>() {};

    private final SharedCache shared;

    public Cache(SegmentArena arena) {
      this.shared = arena.cacheFor(slot);
    }

    private Stream<GroupOrdinals> recent() {
      return Objects.requireNonNullElse(shared.get(slot), List.<GroupOrdinals>of()).stream();
    }

    /// Returns the cached ordinals for `key`, creating them if necessary.
    public synchronized GroupOrdinals of(Segment segment, GroupKey key) {
      // Disable strict casts: rows outside a search's selection must not make it fail.
      GroupKey lenient =
          new GroupKey(key.field(), key.path(), key.jsonType(), /* strict= */ false, key.others());
      GroupOrdinals groups =
          recent()
              .filter(each -> each.key.equals(lenient))
              .findAny()
              .orElseGet(() -> new GroupOrdinals(segment, lenient, this));
      keep(groups);
      return groups;
    }

    /// Discards all ordinals.
    public synchronized void clear() {
      shared.remove(slot);
    }

    private synchronized void keep(GroupOrdinals used) {
      List<GroupOrdinals> kept =
          Stream.concat(Stream.of(used), recent()).distinct().limit(MAX_ENTRIES).toList();
      shared.put(slot, kept, kept.stream().mapToLong(each -> each.heapBytes).sum());
    }
  }
}
