package io.elanus.role.data.compaction;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.Columns;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.segment.memory.FunctionBackfill;
import io.elanus.role.data.bulkimport.ImportEmbedder;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.status.WireStatus;
import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;

/// Embeds the rows that predate an embedding function while they are compacted (rule C-12). A
/// compaction takes only one *step* of a large segment, so that a failure loses little work. All
/// steps of a node share one rate limit.
///
/// Thread-safe. A step blocks its thread.
public final class EmbeddingBackfill {
  // A batch ends at either limit.
  private static final int BATCH_ROWS = 32;
  private static final int BATCH_BYTES = 2 << 20;

  private static final int MIN_STEP_ROWS = 2048;

  /// Bounds the write amplification, because each step rewrites its segment.
  private static final int STEPS_PER_SEGMENT = 10;

  /// Leaves most of a compaction's timeout for writing its output.
  private static final Duration MAX_STEP_TIME = Duration.ofMinutes(20);

  /// Shorter delays accumulate, because timers are not that precise.
  private static final Duration MIN_PAUSE = Duration.ofMillis(10);

  private final ImportEmbedder embedder;
  private final Threads threads;
  private final int rowsPerSecond;
  private long nextNanos;

  public EmbeddingBackfill(ImportEmbedder embedder, Threads threads, int rowsPerSecond) {
    this.embedder = embedder;
    this.threads = threads;
    this.rowsPerSecond = rowsPerSecond;
    this.nextNanos = threads.clock().nanoTime();
  }

  /// Returns a step, which adds embeddings to the rows of each input of a compaction. They are
  /// valid until `workspace` is closed.
  public Compactor.Backfill step(CollectionSchema schema, Deadline deadline, Workspace workspace) {
    return new Step(schema, deadline, workspace)::apply;
  }

  /// Reserves the time for `rows`, and returns the delay until it begins.
  private synchronized Duration reserve(int rows) {
    long now = threads.clock().nanoTime();
    long delay = Math.max(0, nextNanos - now);
    nextNanos = now + delay + TimeUnit.SECONDS.toNanos(rows) / rowsPerSecond;
    return Duration.ofNanos(delay);
  }

  private final class Step {
    private final CollectionSchema schema;
    private final Deadline deadline;
    private final Workspace workspace;
    private final Deadline end = Deadline.after(threads.clock(), MAX_STEP_TIME);

    Step(CollectionSchema schema, Deadline deadline, Workspace workspace) {
      this.schema = schema;
      this.deadline = deadline;
      this.workspace = workspace;
    }

    ColumnBatch apply(ColumnBatch rows, IntPredicate isLive) {
      Map<FieldId, Column> columns = new TreeMap<>(rows.columns());
      for (FunctionSchema function : schema.functions()) {
        int[] missing =
            function.needsBackfillOf(0)
                ? FunctionBackfill.unembeddedRows(rows, schema, function)
                    .filter(isLive)
                    .limit(Math.max(MIN_STEP_ROWS, Math.ceilDiv(rows.rows(), STEPS_PER_SEGMENT)))
                    .toArray()
                : new int[0];
        if (missing.length > 0) {
          FieldSchema output = Objects.requireNonNull(schema.field(function.outputs().getFirst()));
          columns.put(output.id(), fill(rows, function, output, missing));
        }
      }
      return new ColumnBatch(rows.rows(), columns);
    }

    /// Returns the stored vectors together with new ones for as many of the `missing` rows as there
    /// is time for.
    private Column fill(
        ColumnBatch rows, FunctionSchema function, FieldSchema output, int[] missing) {
      Column stored = rows.column(output.id());
      long width = output.type().widthBytes(output.dim());
      MemorySegment data =
          workspace.allocate(
              width * (missing.length + (stored == null ? 0L : stored.ordinalAt(rows.rows()))));
      BitSet present = new BitSet();
      Column embedded = null;
      long size = 0;
      for (int row = 0, next = 0, first = 0, last = 0; row < rows.rows(); row++) {
        MemorySegment vector =
            stored == null || stored.isNull(row)
                ? null
                : stored.data(width * stored.ordinalAt(row), width);
        if (next < missing.length && missing[next] == row) {
          if (next == last) {
            first = next;
            last = endOfBatch(inputOf(rows, function), missing, first);
            embedded =
                end.hasPassed(threads.clock())
                    ? null
                    : embed(rows, function, Arrays.copyOfRange(missing, first, last))
                        .column(output.id());
          }
          vector = embedded == null ? null : embedded.data(width * (next - first), width);
          next++;
        }
        if (vector != null) {
          MemorySegment.copy(vector, 0, data, size, width);
          size += width;
          present.set(row);
        }
      }
      byte[] validity = Arrays.copyOf(present.toByteArray(), Math.ceilDiv(rows.rows(), Byte.SIZE));
      return Column.fixed(
          output.type(),
          output.dim(),
          rows.rows(),
          data.asSlice(0, size),
          present.cardinality() == rows.rows() ? null : MemorySegment.ofArray(validity));
    }

    private Column inputOf(ColumnBatch rows, FunctionSchema function) {
      FieldSchema input = Objects.requireNonNull(schema.field(function.inputs().getFirst()));
      return Objects.requireNonNull(rows.column(input.id()));
    }

    private static int endOfBatch(Column texts, int[] rows, int from) {
      int to = from + 1;
      long bytes = texts.lengthBytesAt(rows[from]);
      for (; to < Math.min(rows.length, from + BATCH_ROWS); to++) {
        bytes += texts.lengthBytesAt(rows[to]);
        if (bytes > BATCH_BYTES) {
          break;
        }
      }
      return to;
    }

    private ColumnBatch embed(ColumnBatch rows, FunctionSchema function, int[] offsets) {
      FieldId input = Objects.requireNonNull(schema.field(function.inputs().getFirst())).id();
      Column texts = Objects.requireNonNull(rows.column(input));
      try (Workspace phase = workspace.phase();
          var _ = WorkScope.temporary()) {
        // Besides its column, a text exists as a string and in the request to the model.
        phase.reserveHeap(3 * IntStream.of(offsets).mapToLong(texts::lengthBytesAt).sum());
        Duration delay = reserve(offsets.length);
        if (delay.compareTo(MIN_PAUSE) >= 0) {
          await(Scheduler.on(threads, Runnable::run).delay(delay));
        }
        return await(
            embedder.complete(
                schema.nextVersion(schema.fields(), schema.structs(), List.of(function)),
                new ColumnBatch(rows.rows(), Map.of(input, texts)).take(offsets),
                new CallContext(deadline, "backfill").withCancellation(workspace.cancellation())));
      } catch (CompletionException e) {
        Column keys = Objects.requireNonNull(rows.column(schema.primaryKey().id()));
        PrimaryKeys first = PrimaryKeys.ofColumn(Columns.slice(keys, offsets[0], offsets[0] + 1));
        throw WireStatus.classify(e)
            .inContext(
                "function %s failed on %d rows, the first with the key %s"
                    .formatted(function.name(), offsets.length, first.keyAt(0)));
      }
    }

    private <T> T await(CompletableFuture<T> future) {
      CompletableFuture<T> pending = future.copy();
      try (var _ = workspace.cancellation().onCancel(pending::completeExceptionally)) {
        return pending.join();
      }
    }
  }
}
