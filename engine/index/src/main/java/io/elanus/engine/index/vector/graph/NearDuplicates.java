package io.elanus.engine.index.vector.graph;

import io.elanus.base.memory.IntArray;
import io.elanus.base.memory.Workspace;
import io.elanus.base.schema.MetricType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.index.vector.BuildContext;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.index.vector.SearchParams;
import io.elanus.engine.index.vector.TopK;
import io.elanus.engine.index.vector.dense.ExactScan;
import io.elanus.engine.index.vector.dense.QueryBatch;
import io.elanus.engine.index.vector.dense.SearchScratch;
import io.elanus.engine.index.vector.dense.VectorRows;
import io.elanus.engine.index.vector.kernel.NativeMemory;
import io.elanus.engine.index.vector.kernel.VectorKernels;
import io.elanus.engine.index.vector.spi.IndexFileReader;
import io.elanus.engine.index.vector.spi.IndexFileWriter;
import java.lang.foreign.MemorySegment;
import java.lang.ref.WeakReference;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// The *families* of equal or almost equal rows of a graph index. Only a family's *leader* is a
/// node of the graph; its other rows are *followers*, which have no links.
///
/// As nodes, the rows of a family would fill each other's neighbor lists and then the candidate
/// list of any search that comes near them, so that it could not leave. Instead, a search finds
/// leaders like any other node and then scores the followers of those families that, by the
/// triangle inequality, may contain a hit.
///
/// | section | int32 values | content |
/// | --- | --- | --- |
/// | 17 | 2 | the number of families, `F`, and of followers |
/// | 18 | `3 F` | per family, by ascending leader: leader, end of its followers, float32 radius |
/// | 19 | followers | the followers of each family, ascending |
///
/// The radius is 0 only if all rows of the family have the same bytes.
///
/// Thread-safe: immutable except for a cache.
public final class NearDuplicates {

  private static final int COUNTS = 17;
  private static final int FAMILIES = 18;
  private static final int FOLLOWERS = 19;
  private static final int FAMILY_INTS = 3;

  /// Fewer rows have no families, and are searched by a scan.
  public static final int MIN_ROWS = 128;

  /// Covers the relative rounding error of distances.
  private static final float RADIUS_SLACK = 1.001f;

  private static final int BATCH = 32;
  private static final int MAX_FILTER_WORDS = 1024;

  private final VectorRows rows;
  private final IntArray families;
  private final IntArray followers;

  /// A bit set of the leaders modulo its size, which spares most nodes the search for their family.
  private final long[] leaderFilter;

  /// The most recent result of [#acceptedNodes]. Searches of a segment with deletes share a filter.
  private volatile @Nullable Converted converted;

  private record Converted(WeakReference<RowSet> filter, RowSet nodes) {}

  private NearDuplicates(VectorRows rows, IntArray families, IntArray followers) {
    this.rows = rows;
    this.families = families;
    this.followers = followers;
    leaderFilter = new long[Math.clamp(familyCount() / 4, 1, MAX_FILTER_WORDS)];
    for (int family = 0; family < familyCount(); family++) {
      leaderFilter[(leaderOf(family) >> 6) % leaderFilter.length] |= 1L << leaderOf(family);
    }
  }

  /// Returns an instance without families.
  public static NearDuplicates none(VectorRows rows) {
    IntArray empty = new IntArray(MemorySegment.NULL);
    return new NearDuplicates(rows, empty, empty);
  }

  /// Finds the families of `rows`. The result is in the context's workspace.
  public static NearDuplicates find(VectorRows rows, BuildContext context) {
    if (rows.count() < MIN_ROWS) {
      return none(rows);
    }
    try (Workspace temporary = context.workspace().phase()) {
      IntArray leaders = NearDuplicateFinder.findLeaders(rows, context, temporary);
      IntArray next = IntArray.allocate(temporary, rows.count());
      int familyCount = 0;
      int followerCount = 0;
      for (int row = 0; row < rows.count(); row++) {
        if (leaders.get(row) != row) {
          familyCount += next.getAndIncrement(leaders.get(row)) == 0 ? 1 : 0;
          followerCount++;
        }
      }
      NearDuplicates found =
          new NearDuplicates(
              rows,
              IntArray.allocate(context.workspace(), FAMILY_INTS * familyCount),
              IntArray.allocate(context.workspace(), followerCount));
      found.fill(leaders, next);
      found.measureRadii(temporary);
      // Only now are the leaders known.
      return new NearDuplicates(rows, found.families, found.followers);
    }
  }

  /// Lists the followers by leader. `next` holds the number of each row's followers at first.
  private void fill(IntArray leaders, IntArray next) {
    for (int row = 0, family = 0, end = 0; row < rows.count(); row++) {
      int size = next.get(row);
      if (size > 0) {
        next.set(row, end);
        end += size;
        families.set(FAMILY_INTS * family, row);
        families.set(FAMILY_INTS * family++ + 1, end);
      }
    }
    for (int row = 0; row < rows.count(); row++) {
      if (leaders.get(row) != row) {
        followers.set(next.getAndIncrement(leaders.get(row)), row);
      }
    }
  }

  private void measureRadii(Workspace temporary) {
    RowDistances distances = new RowDistances(rows, temporary);
    for (int family = 0; family < familyCount(); family++) {
      int[] leader = {leaderOf(family)};
      float radius = 0;
      for (int i = startOf(family); i < endOf(family); i++) {
        temporary.checkCancelled();
        if (!distances.areEqual(leader[0], followers.get(i))) {
          float distance = (float) Math.sqrt(distances.squared(followers.get(i), leader, 1)[0]);
          float bound = RADIUS_SLACK * distance + distances.resolution() + Float.MIN_NORMAL;
          radius = Math.max(radius, bound);
        }
      }
      families.set(FAMILY_INTS * family + 2, Float.floatToIntBits(radius));
    }
  }

  /// Opens the families of a file in place. A file without their sections has none.
  public static NearDuplicates read(IndexFileReader file, VectorRows rows) {
    if (!file.hasSection(COUNTS)) {
      return none(rows);
    }
    IntArray counts = new IntArray(file.section(COUNTS, 2L * Integer.BYTES));
    return new NearDuplicates(
        rows,
        new IntArray(file.section(FAMILIES, 4L * FAMILY_INTS * counts.get(0))),
        new IntArray(file.section(FOLLOWERS, 4L * counts.get(1))));
  }

  /// Appends the sections, unless there are no families.
  public void write(IndexFileWriter file) {
    if (isEmpty()) {
      return;
    }
    IntArray counts = new IntArray(NativeMemory.allocate(2L * Integer.BYTES));
    counts.set(0, familyCount());
    counts.set(1, followers.length());
    file.addSection(COUNTS, counts.memory());
    file.addSection(FAMILIES, families.memory());
    file.addSection(FOLLOWERS, followers.memory());
  }

  public boolean isEmpty() {
    return followers.length() == 0;
  }

  public long sizeBytes() {
    return families.memory().byteSize() + followers.memory().byteSize();
  }

  private int familyCount() {
    return families.length() / FAMILY_INTS;
  }

  private int leaderOf(int family) {
    return families.get(FAMILY_INTS * family);
  }

  private int startOf(int family) {
    return family == 0 ? 0 : endOf(family - 1);
  }

  private int endOf(int family) {
    return families.get(FAMILY_INTS * family + 1);
  }

  /// Returns a new set of the rows that are nodes of the graph: all but followers and outliers.
  public RowSet nodes() {
    long[] words = RowSet.all(rows.count()).words();
    for (int i = 0; i < rows.outliers().count(); i++) {
      int row = rows.outliers().rowAt(i);
      words[row >> 6] &= ~(1L << row);
    }
    for (int i = 0; i < followers.length(); i++) {
      words[followers.get(i) >> 6] &= ~(1L << followers.get(i));
    }
    return RowSet.of(words, rows.count());
  }

  /// Returns `filter` with the leaders of all families that have an accepted row.
  public RowSet acceptedNodes(RowSet filter) {
    Converted cached = converted;
    if (isEmpty() || (cached != null && cached.filter.refersTo(filter))) {
      return cached == null ? filter : cached.nodes;
    }
    long[] words = filter.words().clone();
    for (int family = 0; family < familyCount(); family++) {
      int leader = leaderOf(family);
      for (int i = startOf(family);
          i < endOf(family) && (words[leader >> 6] >>> leader & 1) == 0;
          i++) {
        words[leader >> 6] |= filter.contains(followers.get(i)) ? 1L << leader : 0;
      }
    }
    RowSet nodes = RowSet.of(words, rows.count());
    converted = new Converted(new WeakReference<>(filter), nodes);
    return nodes;
  }

  /// Offers the accepted and competitive followers of one node to the collector of the first query
  /// in `scratch`. It saves work to offer all nodes first. Overwrites the scratch's batch.
  ///
  /// @param similarity the exact similarity of `node` to the query
  /// @param filter the accepted rows, or null for all
  public void offerFollowers(
      int node,
      float similarity,
      SearchParams params,
      @Nullable RowSet filter,
      SearchScratch scratch) {
    if ((leaderFilter[(node >> 6) % leaderFilter.length] >>> node & 1) == 0) {
      return;
    }
    int family = familyOf(node);
    if (family < 0) {
      return;
    }
    QueryBatch queries = scratch.queries;
    TopK out = queries.out(0);
    float radius = Float.intBitsToFloat(families.get(FAMILY_INTS * family + 2));
    float best = bestSimilarity(similarity, radius, queries.address(0));
    if (best < ExactScan.minCompetitiveSimilarity(rows, params, out)) {
      return;
    }
    // All copies are offered, because the caller breaks their tie by primary key and age.
    for (int i = startOf(family), end = endOf(family); i < end; ) {
      WorkScope.checkCancelled();
      int n = 0;
      for (; i < end && n < BATCH; i++) {
        scratch.ids[n] = followers.get(i);
        n += filter == null || filter.contains(scratch.ids[n]) ? 1 : 0;
      }
      if (radius == 0) {
        Arrays.fill(scratch.similarities, 0, n, similarity);
      } else {
        rows.scoreRows(queries.address(0), queries.factor(0), scratch.ids, n, scratch.similarities);
      }
      ExactScan.offerGathered(rows, 0, params, scratch.ids, scratch.similarities, n, out);
    }
  }

  /// Returns the index of the family that `node` leads, or -1.
  private int familyOf(int node) {
    int low = 0;
    int high = familyCount() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      if (leaderOf(middle) == node) {
        return middle;
      }
      if (leaderOf(middle) < node) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    return -1;
  }

  /// Returns an upper bound on the similarity of any row within `radius` of a leader.
  private float bestSimilarity(float similarity, float radius, long query) {
    if (radius == 0) {
      return similarity;
    }
    float rounding = (RADIUS_SLACK - 1) * Math.abs(similarity);
    if (rows.metric() == MetricType.COSINE) {
      return similarity + radius;
    }
    if (rows.metric() == MetricType.IP) {
      float queryNorm = (float) Math.sqrt(VectorKernels.BEST.dot(query, query, rows.dim()));
      return similarity + radius * queryNorm + rounding;
    }
    float distance = Math.max(0, (float) Math.sqrt(-similarity) - radius);
    return -distance * distance + rounding;
  }
}
