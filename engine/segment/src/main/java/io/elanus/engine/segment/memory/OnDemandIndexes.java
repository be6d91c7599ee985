package io.elanus.engine.segment.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.eval.ScalarIndexBuilder;
import io.elanus.engine.expr.index.ScalarIndex;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The in-memory indexes of a segment that are not in its files. Reads cause their builds, so rows
/// that are only written, and fields that nobody filters on, cost neither time nor memory.
///
/// An index covers a prefix of one *chunk*, which is a sealed segment or a part of a growing one,
/// and the read scans the rest. A chunk is also scanned while another thread builds its index, or
/// if there is no room for one. Each index counts the cost of the scans that it would have avoided:
///
/// - A search or a sort [needs][Read#get] its index, of which the schema allows only a few. It is
///   built if the chunk is new, full or has doubled, or once the scans have cost about as much as a
///   build, and is not evicted.
/// - Filters can name any number of JSON paths, so they must [earn][#recordScan] a [Scalar] index.
///   These indexes and their counters share the index cache of the memory budget. An evicted one
///   must be earned again, and while the cache is full it costs more scans than a build, which
///   bounds the cost of thrashing.
///
/// Thread-safe. An index stays valid while the reader holds a pin of the [ReadEpochs].
public final class OnDemandIndexes {
  /// Segments with fewer rows are scanned, as they are after a flush.
  public static final int MIN_SEGMENT_ROWS = 1024;

  /// A sparse column of this size is indexed however few rows it has.
  public static final long MIN_SPARSE_BYTES = 256 << 10;

  private static final Logger log = LoggerFactory.getLogger(OnDemandIndexes.class);

  /// The number of new rows in a growing chunk that is always scanned.
  private static final int MAX_UNINDEXED_ROWS = 63;

  /// The cost of indexing a row, measured in comparisons of numbers. A scalar value with more bytes
  /// costs one for each.
  private static final long BUILD_COST = 256;

  /// The cost of scoring or sorting a row without an index, in the same unit.
  private static final long SCAN_COST = 32;

  /// While the cache has room, filters earn an index at this fraction of its cost.
  private static final int EARLY_BUILD_DIVISOR = 8;

  private static final int MAX_BACKOFF_SHIFT = 12;

  /// A read starts no more builds once it has indexed this much, which bounds its latency.
  private static final long BUILD_BYTES_PER_READ = 4 << 20;

  /// Indexing a short value takes about as long as indexing this many bytes.
  private static final long MIN_BYTES_PER_ROW = 64;

  /// A read scans a larger chunk, because its build would take too long.
  private static final long MAX_CHUNK_BYTES = 32 << 20;

  /// The least weight of a slot in the cache. It is several times the slot's size, because that is
  /// on the heap.
  private static final int SLOT_BYTES = 2048;

  private final SegmentArena arena;
  private final ReadEpochs epochs;
  private final Cancellation cancellation;
  private final SharedCache cache;
  private final Map<Key, Slot> slots = new ConcurrentHashMap<>();

  /// A kind of index on one field. Equal kinds share their indexes.
  public interface Kind<T> {
    /// Builds an index in the memory of `workspace`.
    ///
    /// @param isComplete whether `column` is final; if not, its memory may be freed before the
    ///   index
    T build(Column column, boolean isComplete, Workspace workspace);
  }

  /// A vector index, which reads the vectors as well as its own structures.
  public record Vectors(FieldId field, BuildParams params, MetricType metric)
      implements Kind<VectorIndex> {
    @Override
    public VectorIndex build(Column column, boolean isComplete, Workspace workspace) {
      Column vectors =
          isComplete
              ? column.vectors()
              : Columns.concat(List.of(column.vectors()), (bytes, _) -> workspace.allocate(bytes));
      BuildContext context =
          new BuildContext(/* seed= */ 0, Runnable::run, /* parallelism= */ 1, workspace);
      return VectorIndexBuilder.build(params, metric, vectors, context);
    }
  }

  /// An `index` of the first `rows` rows of a chunk, which may be more than a read can see.
  public record Prefix<T>(T index, int rows) {}

  /// A scalar index on a field or a JSON path.
  ///
  /// @param params those of the user's index on the field; null for an automatic index
  public record Scalar(FieldRef field, @Nullable Map<String, String> params)
      implements Kind<ScalarIndex> {
    @Override
    public ScalarIndex build(Column column, boolean isComplete, Workspace workspace) {
      return params == null
          ? ScalarIndexBuilder.build(field, column, workspace)
          : ScalarIndexBuilder.build(field.field(), column, params, workspace);
    }

    /// Ignores the field's schema, which is slow to hash and changes with its properties.
    @Override
    public boolean equals(@Nullable Object other) {
      return other instanceof Scalar that
          && field.id().equals(that.field.id())
          && field.path().equals(that.field.path())
          && Objects.equals(params, that.params);
    }

    @Override
    public int hashCode() {
      return 31 * field.id().hashCode() + field.path().hashCode();
    }
  }

  private record Key(Kind<?> kind, int firstRow) {}

  private record Built(Prefix<?> prefix, long sizeBytes, Runnable free) {}

  /// The counters and the index of one key. A slot that has been removed is never used again.
  private final class Slot implements SharedCache.Key<Slot> {
    final Key key;
    final AtomicBoolean isBuilding = new AtomicBoolean();

    /// The cost of the scans since the index was last due.
    final AtomicLong scanCost = new AtomicLong();

    /// How often the index has been due without being built.
    final AtomicInteger attempts = new AtomicInteger();

    final AtomicReference<@Nullable Built> built = new AtomicReference<>();

    Slot(Key key) {
      this.key = key;
    }

    int indexedRows() {
      Built current = built.get();
      return current == null ? 0 : current.prefix.rows;
    }

    /// Counts a scan of a chunk with `rows` rows, and returns whether the scans have now cost
    /// `price`. Of concurrent reads, only one gets true.
    boolean isDue(int rows, boolean isComplete, long cost, long price) {
      if (rows - indexedRows() <= (isComplete ? 0 : MAX_UNINDEXED_ROWS)
          || isBuilding.get()
          || scanCost.addAndGet(cost) < price
          || scanCost.getAndSet(0) < price) {
        return false;
      }
      attempts.incrementAndGet();
      return true;
    }

    /// Returns what the slot takes of the cache, or 0 if it is not evictable.
    long weight(long indexBytes) {
      return key.kind instanceof Scalar scalar
          ? SLOT_BYTES
              + indexBytes
              + scalar.field.path().stream().mapToLong(step -> 8L * (32 + step.length())).sum()
          : 0;
    }

    /// Protects the slot from eviction.
    void touch() {
      if (key.kind instanceof Scalar) {
        Slot _ = cache.get(this);
      }
    }

    void replace(@Nullable Built next) {
      Built previous = built.getAndSet(next);
      if (previous != null) {
        epochs.retire(previous.free);
      }
    }

    /// Accounts for the slot's index, or frees it if the slot has been removed in the meantime.
    void keep(long indexBytes) {
      if (key.kind instanceof Scalar) {
        cache.put(this, this, weight(indexBytes));
      }
      if (!equals(slots.get(key))) {
        onEvicted();
      }
    }

    @Override
    public void onEvicted() {
      slots.remove(key, this);
      cache.remove(this);
      replace(null);
    }
  }

  /// Creates an empty set whose memory is freed with `arena` at the latest.
  ///
  /// @param cancellation stops builds, which outlive the cancellation of their read
  public OnDemandIndexes(SegmentArena arena, ReadEpochs epochs, Cancellation cancellation) {
    this.arena = arena;
    this.epochs = epochs;
    this.cancellation = cancellation;
    this.cache = arena.budget().indexCache();
    arena.attach(() -> remove(Scalar.class::isInstance));
  }

  /// Returns the index of the chunk at `firstRow`, or null if there is none.
  @SuppressWarnings("unchecked") // A slot holds only what the kind in its key has built.
  public <T> @Nullable Prefix<T> find(Kind<T> kind, int firstRow) {
    Slot slot = slots.isEmpty() ? null : slots.get(new Key(kind, firstRow));
    Built built = slot == null ? null : slot.built.get();
    if (slot == null || built == null) {
      return null;
    }
    slot.touch();
    return (Prefix<T>) built.prefix;
  }

  /// Counts a filter's scan of a chunk, and returns whether the caller should now build its index.
  /// Each time that this does not result in an index doubles its price.
  ///
  /// @param column the rows of the chunk that the read can see
  /// @param isComplete whether these are all the rows that the chunk will ever have
  /// @param cost what the scan has cost, measured in comparisons of numbers
  public boolean recordScan(
      Scalar kind, int firstRow, Column column, boolean isComplete, long cost) {
    Slot slot = slotOf(new Key(kind, firstRow));
    long buildCost = Math.max(BUILD_COST * column.rows(), sizeOf(column));
    // The first index of a growing chunk is cheap to earn. Its rebuilds must pay for themselves.
    boolean isEarly = slot.indexedRows() == 0 && cache.sizeBytes() < cache.capacityBytes() / 4 * 3;
    long price =
        (isEarly ? buildCost / EARLY_BUILD_DIVISOR : buildCost)
            << Math.min(slot.attempts.get(), MAX_BACKOFF_SHIFT);
    return slot.isDue(column.rows(), isComplete, cost, price);
  }

  private Slot slotOf(Key key) {
    Slot known = slots.get(key);
    if (known != null) {
      known.touch();
      return known;
    }
    Slot created = new Slot(key);
    known = slots.putIfAbsent(key, created);
    if (known == null) {
      created.keep(/* indexBytes= */ 0);
    }
    return Objects.requireNonNullElse(known, created);
  }

  /// Starts one read of the segment.
  public Read read() {
    return new Read();
  }

  /// Builds indexes on the thread of one read, and limits how many.
  ///
  /// Not thread-safe.
  public final class Read {
    private long builtBytes;

    private Read() {}

    /// Returns the index of a chunk after building it if that is due, or null if there is none.
    ///
    /// @param firstRow identifies the chunk
    /// @param column the rows of the chunk that the read can see
    /// @param isComplete whether these are all the rows that the chunk will ever have
    public <T> @Nullable Prefix<T> get(
        Kind<T> kind, int firstRow, Column column, boolean isComplete) {
      Slot slot = slotOf(new Key(kind, firstRow));
      int rows = column.rows();
      int indexed = slot.indexedRows();
      boolean isFree = slot.attempts.get() == 0 && (isComplete || rows >= 2 * indexed);
      if (mayBuild(column)
          && slot.isDue(
              rows, isComplete, SCAN_COST * (rows - indexed), isFree ? 0 : BUILD_COST * rows)) {
        build(kind, firstRow, column, isComplete);
      }
      return find(kind, firstRow);
    }

    /// Like [OnDemandIndexes#recordScan], but builds the index if it is due.
    public void recordScan(
        Scalar kind, int firstRow, Column column, boolean isComplete, long cost) {
      if (builtBytes < BUILD_BYTES_PER_READ
          && OnDemandIndexes.this.recordScan(kind, firstRow, column, isComplete, cost)) {
        build(kind, firstRow, column, isComplete);
      }
    }

    /// Also checks for cancellation, so that a build which never starts does not count as failed.
    private boolean mayBuild(Column column) {
      WorkScope.checkCancelled();
      return builtBytes < BUILD_BYTES_PER_READ && sizeOf(column) <= MAX_CHUNK_BYTES;
    }

    private void build(Kind<?> kind, int firstRow, Column column, boolean isComplete) {
      builtBytes += Math.max(sizeOf(column), MIN_BYTES_PER_ROW * column.rows());
      OnDemandIndexes.this.build(kind, firstRow, column, isComplete, /* checkIntact= */ () -> {});
    }
  }

  private static long sizeOf(Column column) {
    return Columns.dataBytes(column, 0, column.rows());
  }

  /// Builds an index that is due, unless another thread does or there is no room. Blocks.
  ///
  /// @param checkIntact throws if `column` may have been read from a damaged file
  public void build(
      Kind<?> kind, int firstRow, Column column, boolean isComplete, Runnable checkIntact) {
    Slot slot = slots.get(new Key(kind, firstRow));
    if (slot == null
        || slot.indexedRows() >= column.rows()
        || !slot.isBuilding.compareAndSet(false, true)) {
      return;
    }
    Workspace workspace =
        Workspace.open(arena.budget(), MemoryUse.SEGMENTS, "a segment", cancellation);
    Runnable free = arena.attachRevocably(workspace::close);
    boolean isKept = false;
    // The index is shared, so its memory is not charged to the read.
    try (var _ = WorkScope.detached()) {
      Prefix<?> prefix = new Prefix<>(kind.build(column, isComplete, workspace), column.rows());
      checkIntact.run();
      long bytes =
          Math.max(
              prefix.index instanceof ScalarIndex index ? index.sizeBytes() : 0,
              workspace.bufferBytes());
      // A larger one would displace too many others.
      isKept = slot.weight(bytes) <= cache.capacityBytes() / 3;
      if (isKept) {
        slot.replace(new Built(prefix, bytes, free));
        slot.attempts.set(0);
        slot.keep(bytes);
      }
    } catch (DbException e) {
      log.debug("cannot index rows in memory; they are scanned instead", e);
    } finally {
      if (!isKept) {
        free.run();
      }
      slot.isBuilding.set(false);
    }
  }

  /// Frees the indexes of the matching kinds once the current readers are done.
  public void remove(Predicate<Kind<?>> kinds) {
    slots.values().stream().filter(slot -> kinds.test(slot.key.kind)).forEach(Slot::onEvicted);
  }

  public long sizeBytes() {
    long total = 0;
    for (Slot slot : slots.values()) {
      Built built = slot.built.get();
      total += built == null ? 0 : built.sizeBytes;
    }
    return total;
  }
}
