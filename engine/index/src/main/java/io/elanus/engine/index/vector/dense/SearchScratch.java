package io.elanus.engine.index.vector.dense;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.quantize.QuantizedQuery;
import io.elanus.engine.index.vector.util.CandidatePool;
import io.elanus.engine.index.vector.util.LongHeap;
import io.elanus.engine.index.vector.util.ReservoirTopK;
import io.elanus.engine.index.vector.util.ScratchPool;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/// The reusable buffers of a dense search. They grow on demand and are exposed as fields, because
/// the searchers' inner loops access them directly.
///
/// Not thread-safe: acquire an instance from [#POOL] for each search.
public final class SearchScratch {
  public static final ScratchPool<SearchScratch> POOL =
      new ScratchPool<>(SearchScratch::new, SearchScratch::sizeBytes);

  public final QueryBatch queries = new QueryBatch();

  /// The rows of the batch that is being scored.
  public int[] ids = new int[64];

  /// The graph slots or list positions that correspond to `ids`.
  public int[] auxIds = new int[64];

  /// The similarity of each row in `ids`.
  public float[] similarities = new float[64];

  /// A bit set of the graph nodes that the search has reached.
  public long[] visited = new long[16];

  public final CandidatePool pool = new CandidatePool();

  public final QuantizedQuery quantizedQuery = new QuantizedQuery();

  public final LongHeap candidates = new LongHeap();
  public final TopK results = new TopK();
  public final ReservoirTopK reservoir = new ReservoirTopK();

  private MemorySegment tile = MemorySegment.NULL;

  /// Returns the address of a buffer for widened rows. It is valid until the next call, as long as
  /// this instance is reachable.
  long tileAddress(long bytes) {
    if (tile.byteSize() < bytes) {
      WorkScope.reserve(bytes);
      tile = NativeMemory.allocate(bytes);
    }
    return NativeMemory.addressOf(tile);
  }

  /// Ensures that `ids`, `auxIds` and `similarities` can hold `n` entries.
  public void ensureBatch(int n) {
    if (ids.length < n) {
      WorkScope.reserve(3L * Integer.BYTES * (n - ids.length));
      ids = new int[n];
      auxIds = new int[n];
      similarities = new float[n];
    }
  }

  /// Clears the visited set and sizes it for `n` nodes.
  public void resetVisited(int n) {
    int words = (n + 63) >> 6;
    if (visited.length < words) {
      visited = new long[words];
    } else {
      Arrays.fill(visited, 0, words, 0);
    }
  }

  /// Returns the size of the buffers that grow with the segment or the search parameters.
  public long sizeBytes() {
    // ids, auxIds and similarities have the same length and 4 bytes per entry each.
    return 12L * ids.length
        + 8L * (visited.length + pool.keys.length)
        + quantizedQuery.sizeBytes()
        + tile.byteSize()
        + candidates.sizeBytes()
        + results.sizeBytes()
        + reservoir.sizeBytes();
  }
}
