package io.elanus.engine.segment.memory;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.Columns;
import io.elanus.base.error.DbException;
import io.elanus.base.id.FieldId;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.VectorIndexBuilder;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.VectorIndex;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The in-memory indexes for searches and for the key order of a segment that has no index files.
/// Reads build them, so rows that are only written cost neither time nor memory. Unlike
/// [FilterIndexes], they are not evicted.
///
/// An index covers a prefix of one *chunk*, a column of consecutive rows, and the read scans the
/// rest. It is built if the chunk is new, full or has doubled, and rebuilt earlier when those scans
/// have cost about as much as a build. A chunk is also scanned while another thread builds its
/// index, or if there is no room for one.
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

  /// The cost of indexing a row, measured in comparisons of numbers.
  private static final int BUILD_COST = 256;

  /// The cost of scoring or sorting a row without an index, in the same unit.
  private static final int SCAN_COST = 32;

  /// A read starts no more builds once it has indexed this much, which bounds its latency.
  private static final long BUILD_BYTES_PER_READ = 4 << 20;

  /// Indexing a short value takes about as long as indexing this many bytes.
  private static final long MIN_BYTES_PER_ROW = 64;

  /// A larger chunk is scanned, because its build would delay a read for too long.
  private static final long MAX_CHUNK_BYTES = 32 << 20;

  private final SegmentArena arena;
  private final ReadEpochs epochs;
  private final Cancellation cancellation;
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

  private record Key(Kind<?> kind, int firstRow) {}

  private record Built(Prefix<?> prefix, long sizeBytes, Runnable free) {}

  private static final class Slot {
    final AtomicBoolean isBuilding = new AtomicBoolean();

    /// The cost of the scans since the last attempt to build.
    final AtomicLong scanCost = new AtomicLong();

    volatile @Nullable Built built;
    volatile boolean hasFailed;

    /// Counts a read of `rows` rows, and returns whether it should build an index first.
    boolean isDue(int rows, boolean isComplete) {
      Built current = built;
      int indexed = current == null ? 0 : current.prefix.rows;
      if (rows - indexed <= (isComplete ? 0 : MAX_UNINDEXED_ROWS)) {
        return false;
      }
      return scanCost.addAndGet((long) SCAN_COST * (rows - indexed)) >= (long) BUILD_COST * rows
          || (!hasFailed && (isComplete || rows >= 2 * indexed));
    }
  }

  /// Creates an empty set whose memory is freed with `arena` at the latest.
  ///
  /// @param cancellation stops builds, which outlive the cancellation of their read
  public OnDemandIndexes(SegmentArena arena, ReadEpochs epochs, Cancellation cancellation) {
    this.arena = arena;
    this.epochs = epochs;
    this.cancellation = cancellation;
  }

  /// Starts one read of the segment.
  public Read read() {
    return new Read();
  }

  /// Obtains indexes for one read, and limits what it builds.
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
    @SuppressWarnings("unchecked") // A slot holds only what the kind in its key has built.
    public <T> @Nullable Prefix<T> get(
        Kind<T> kind, int firstRow, Column column, boolean isComplete) {
      Key key = new Key(kind, firstRow);
      Slot slot = slots.computeIfAbsent(key, _ -> new Slot());
      if (slot.isDue(column.rows(), isComplete)
          && sizeOf(column) <= MAX_CHUNK_BYTES
          && builtBytes < BUILD_BYTES_PER_READ
          && slot.isBuilding.compareAndSet(false, true)) {
        try {
          WorkScope.checkCancelled();
          builtBytes += Math.max(sizeOf(column), MIN_BYTES_PER_ROW * column.rows());
          build(slot, kind, column, isComplete);
        } finally {
          slot.isBuilding.set(false);
        }
        if (!slot.equals(slots.get(key))) {
          retire(slot); // It was removed during the build.
          return null;
        }
      }
      Built built = slot.built;
      return built == null ? null : (Prefix<T>) built.prefix;
    }
  }

  private static long sizeOf(Column column) {
    return Columns.dataBytes(column, 0, column.rows());
  }

  private void build(Slot slot, Kind<?> kind, Column column, boolean isComplete) {
    Built previous = slot.built;
    if (previous != null && previous.prefix.rows >= column.rows()) {
      return; // Another read has just built it.
    }
    slot.scanCost.set(0);
    Workspace workspace =
        Workspace.open(arena.budget(), MemoryUse.SEGMENTS, "a segment", cancellation);
    Runnable free = arena.attachRevocably(workspace::close);
    // The index is shared, so its memory is not charged to the read.
    try (var _ = WorkScope.detached()) {
      Prefix<?> prefix = new Prefix<>(kind.build(column, isComplete, workspace), column.rows());
      slot.built = new Built(prefix, workspace.bufferBytes(), free);
      slot.hasFailed = false;
    } catch (DbException e) {
      log.debug("cannot index rows in memory; they are scanned instead", e);
      slot.hasFailed = true;
      free.run();
      return;
    }
    if (previous != null) {
      epochs.retire(previous.free);
    }
  }

  /// Frees the indexes of the matching kinds once the current readers are done.
  public void remove(Predicate<Kind<?>> kinds) {
    for (Key key : List.copyOf(slots.keySet())) {
      Slot slot = kinds.test(key.kind) ? slots.remove(key) : null;
      if (slot != null) {
        retire(slot);
      }
    }
  }

  private void retire(Slot slot) {
    Built built = slot.built;
    if (built != null) {
      epochs.retire(built.free);
    }
  }

  public long sizeBytes() {
    long total = 0;
    for (Slot slot : slots.values()) {
      Built built = slot.built;
      total += built == null ? 0 : built.sizeBytes;
    }
    return total;
  }
}
