package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.search.EffortController.Measurement;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Live queries that differ only in their vectors, and the steps that measure their recall. The
/// first step repeats the search. If its effort is raised, the second one repeats it with the next
/// lower effort. Each further one searches a slice of the rows exactly, at the same timestamp. With
/// clustered codes, it scans all codes for a few of the queries instead, which costs the same and
/// reads few vectors from the disk. Grouping searches also divide the queries, because a group
/// spans slices. No step leaves anything behind on the shards.
///
/// Not thread-safe. A step must complete before the next method is called.
final class RecallSample {
  /// The vector components that one step compares, which take about 10 ms.
  private static final long STEP_VALUES = 32 << 20;

  /// Reading a row costs about as much as comparing it with this many queries.
  private static final int READ_COST_QUERIES = 8;

  /// A code is scanned this many times faster than its vector. A step has at most as many queries.
  private static final int CODE_SPEEDUP = 8;

  private final SearchPlan shape;
  private final boolean hasCodes;
  private final boolean dividesQueries;
  private final ColumnBuilder vectors;

  /// The efforts to measure, and a check for each one whose search has run.
  private final List<Double> efforts;

  private final List<RecallCheck> checks = new ArrayList<>();
  private int queryCount;
  private @Nullable SearchPlan plan;
  private HybridTs readTs = HybridTs.ZERO;
  private int slices;
  private int nextSlice;

  /// Creates a sample without queries for searches like `search`.
  RecallSample(SearchPlan search, boolean hasCodes) {
    this.hasCodes = hasCodes;
    this.dividesQueries = hasCodes || search.grouping() != null || isOfLists(search);
    double effort = search.effort();
    this.efforts = effort > 1 ? List.of(effort, EffortController.lower(effort)) : List.of(effort);
    this.vectors = new ColumnBuilder(search.queries().type(), search.queries().dim(), 1);
    // The request's own vectors may lie in a network buffer, which must not be retained.
    Column none = new ColumnBuilder(search.queries().type(), search.queries().dim(), 0).build();
    this.shape = search.forSampling().withQueries(none);
  }

  private static boolean isOfLists(SearchPlan search) {
    return search.field().type() == DataType.ARRAY_OF_VECTOR;
  }

  /// Returns whether the queries of `search` can still be added.
  boolean accepts(SearchPlan search) {
    return plan == null
        && search.field().id().equals(shape.field().id())
        && search.window().depth() == shape.window().depth()
        && search.filter().text().equals(shape.filter().text())
        && Objects.equals(search.grouping(), shape.grouping())
        && search.options().withBoosting(null).equals(shape.options());
  }

  void add(Column queries, int query) {
    vectors.addFrom(queries, query);
    queryCount++;
  }

  int queryCount() {
    return queryCount;
  }

  /// Closes the sample to further queries. Must precede the first step. Idempotent.
  void seal() {
    if (plan == null) {
      plan = shape.withQueries(vectors.build());
    }
  }

  /// Runs the next step and returns its work.
  ///
  /// @param minTs the timestamp of a recent search, which a first step reads at
  CompletableFuture<WorkCounts> step(
      CallContext context, CachedCollection collection, SearchExecutor executor, HybridTs minTs) {
    SearchPlan search = Objects.requireNonNull(plan);
    HybridTs ts = checks.isEmpty() ? minTs : readTs;
    var snapshot = new ReadRequest.Guarantee(ts, ts);
    if (checks.size() < efforts.size()) {
      SearchPlan repeated = search.withEffort(efforts.get(checks.size()));
      return executor
          .search(context, collection, repeated, List.of(), snapshot)
          .thenApply(this::start);
    }
    int index = nextSlice++;
    int firstQuery = dividesQueries ? index * queryCount / slices : 0;
    SearchPlan slice =
        dividesQueries
            ? search.forFullScan().withQueries(queries(firstQuery, nextSlice * queryCount / slices))
            : search.forExactSlice(index, slices);
    return executor
        .search(context, collection, slice, List.of(), snapshot)
        .thenApply(exact -> {
          checks.forEach(check -> check.add(exact.hits(), firstQuery));
          return exact.stats().work();
        });
  }

  private Column queries(int from, int to) {
    Column all = Objects.requireNonNull(plan).queries();
    ColumnBuilder some = new ColumnBuilder(all.type(), all.dim(), to - from);
    for (int query = from; query < to; query++) {
      some.addFrom(all, query);
    }
    return some.build();
  }

  private WorkCounts start(ReducedHits found) {
    checks.add(new RecallCheck(found, shape));
    readTs = found.readTs();
    long values = found.stats().searchedRows() * shape.queries().dim();
    if (dividesQueries) {
      long affordable = (hasCodes ? CODE_SPEEDUP : 1) * STEP_VALUES / (values + 1);
      // The number of vectors in embedding lists is unknown.
      int perStep = isOfLists(shape) ? 1 : Math.clamp(affordable, 1, CODE_SPEEDUP);
      slices = Math.ceilDiv(queryCount, perStep);
    } else {
      long total = values * (READ_COST_QUERIES + queryCount);
      slices = Math.clamp(Math.ceilDiv(total, STEP_VALUES), 1, Integer.MAX_VALUE);
    }
    return found.stats().work();
  }

  /// Returns the result, or null if steps remain.
  @Nullable Measurement result() {
    if (checks.isEmpty() || nextSlice < slices) {
      return null;
    }
    return new Measurement(
        efforts.getFirst(),
        checks.getFirst().outcomes(),
        checks.size() > 1 ? checks.getLast().outcomes() : List.of());
  }
}
