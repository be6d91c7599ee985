package io.elanus.engine.index.vector.qg;

import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.DataType;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.BuildParams;
import io.elanus.engine.index.vector.IndexType;
import io.elanus.engine.index.vector.dense.DenseIndex;
import io.elanus.engine.index.vector.dense.DenseIndexFamily;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.flat.FlatIndex;
import io.elanus.engine.index.vector.rabitq.RaBitQEncoder;
import io.elanus.engine.index.vector.rabitq.RaBitQSpace;
import io.elanus.engine.index.vector.rabitq.ScanCodes;
import io.elanus.engine.index.vector.spi.IndexCodec;
import io.elanus.engine.index.vector.spi.IndexFamily;
import io.elanus.engine.index.vector.util.ParallelRows;
import java.lang.foreign.SegmentAllocator;
import java.util.Map;

/// Builds the AUTOINDEX of float32, float16, bfloat16 and int8 vectors of 32 or more dimensions. It
/// has no parameters.
///
/// Thread-safe: stateless.
public final class QuantizedGraphFamily extends DenseIndexFamily {
  public static final IndexFamily INSTANCE = new QuantizedGraphFamily();

  /// A smaller segment gets no graph. Its scan takes about a tenth of a millisecond, and its codes
  /// are 30 times smaller and cheaper to build, which matters because it is merged soon.
  private static final int MIN_GRAPH_ROWS = 32_768;

  private QuantizedGraphFamily() {
    super(FlatIndex::new);
  }

  @Override
  public boolean supports(IndexType type, DataType dataType) {
    return isFloatVector(dataType) || dataType == DataType.INT8_VECTOR;
  }

  @Override
  public BuildParams parseBuild(IndexType type, Map<String, String> params) {
    return BuildParams.auto();
  }

  @Override
  protected DenseIndex buildIndex(VectorRows rows, BuildParams params, BuildContext context) {
    if (rows.count() == 0) {
      return new FlatIndex(rows);
    }
    QuantizedGraphIndex scan = encode(rows, (bytes, _) -> context.allocate(bytes), context);
    ScanCodes codes = scan.codes();
    if (rows.count() < MIN_GRAPH_ROWS) {
      return scan;
    }
    long perThread = QuantizedGraphBuilder.heapBytesPerThread(rows.dim());
    // Fewer threads are better than a build that never fits.
    long affordable =
        context.workspace().budget().pool(MemoryUse.TASKS).limitBytes() / 4 / perThread;
    int threads = Math.clamp(affordable, 1, context.parallelism());
    try (Workspace heap = context.workspace().phase()) {
      heap.reserveHeap(threads * perThread);
      BuildContext limited =
          new BuildContext(context.seed(), context.executor(), threads, context.workspace());
      QuantizedGraph graph = QuantizedGraphBuilder.build(rows, codes.space(), limited);
      int ef = SearchEffort.calibrate(graph, scan, context);
      return new QuantizedGraphIndex(rows, codes, graph, ef);
    } finally {
      rows.keepAlive();
    }
  }

  /// Returns an index of `rows` that has codes but no graph, however many they are.
  ///
  /// @param rows not empty, and of a type that [ScanCodes#suits]
  /// @param allocator supplies the native memory of the codes
  public static QuantizedGraphIndex encode(
      VectorRows rows, SegmentAllocator allocator, BuildContext context) {
    RaBitQSpace space = RaBitQSpace.of(rows);
    long sizeBytes = ScanCodes.sizeBytes(rows.count(), rows.dim());
    ScanCodes codes = new ScanCodes(space, allocator.allocate(sizeBytes, /* byteAlignment= */ 64));
    ParallelRows.run(
        0,
        Math.ceilDiv(rows.count(), ScanCodes.GROUP),
        context,
        () -> {
          RaBitQEncoder encoder = new RaBitQEncoder(space, rows);
          return group -> codes.encode(encoder, group, rows.count());
        });
    return new QuantizedGraphIndex(rows, codes, /* graph= */ null, /* defaultEf= */ 0);
  }

  @Override
  public IndexCodec codec() {
    return new QuantizedGraphCodec();
  }
}
