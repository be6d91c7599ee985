package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.plan.OutputPlan;
import io.elanus.role.proxy.read.OutputColumns;
import io.elanus.role.proxy.read.ReadStepRunner;
import io.elanus.role.proxy.read.ReducedHits;
import io.elanus.role.proxy.read.TimestampOptions;
import io.elanus.role.proxy.reduce.BucketTree;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Executes a search aggregation: runs one grouping search on the fields of all levels, then
/// arranges its hits into nested buckets.
///
/// Thread-safe.
final class BucketSearchExecutor {
  private final SearchExecutor executor;
  private final ReadStepRunner steps;
  private final RecallSampler sampler;

  BucketSearchExecutor(SearchExecutor executor, ReadStepRunner steps, RecallSampler sampler) {
    this.sampler = sampler;
    this.executor = executor;
    this.steps = steps;
  }

  /// Runs the aggregation on top of `plan`, whose own top-k and offset are ignored.
  CompletableFuture<SearchResponse> run(
      CallContext context,
      CachedCollection collection,
      SearchRequest request,
      SearchPlan plan,
      BucketPlan buckets,
      ReadRequest.Guarantee guarantee) {
    OutputPlan outputs = SearchPlanner.outputs(collection, request.target());
    SearchPlan search = sampler.withEffort(context, collection, toGroupingSearch(plan, buckets));
    return executor
        .search(context, collection, search, buckets.fieldsToFetch(outputs), guarantee)
        .thenCompose(merged -> {
          sampler.onSearch(context, collection, search, merged);
          return steps.rank(
              context,
              collection,
              List.of(merged.hits()),
              () -> buildResponse(collection, request, plan, buckets, outputs, merged));
        });
  }

  private static SearchResponse buildResponse(
      CachedCollection collection,
      SearchRequest request,
      SearchPlan plan,
      BucketPlan buckets,
      OutputPlan outputs,
      ReducedHits merged) {
    TimestampOptions timeOptions = TimestampOptions.of(collection, request.params());
    List<NamedColumn> columns =
        OutputColumns.build(collection, outputs, timeOptions, merged.hits());
    BucketTree tree =
        new BucketTree(
            buckets.levels(),
            merged.hits(),
            columns,
            collection.schema(),
            plan.window().roundDigits());
    // The buckets replace the hits, so all counts are zero and the keys and scores are empty.
    return SearchResponse.withoutHits(
        collection.meta(),
        plan.nq(),
        outputs.names(),
        tree.buckets(merged.metric()),
        merged.stats());
  }

  private static SearchPlan toGroupingSearch(SearchPlan plan, BucketPlan buckets) {
    if (plan.field().type() == DataType.ARRAY_OF_VECTOR) {
      throw DbException.invalid(
          "group by is not supported for multi-search-multi on embedding list fields",
          /* expected= */ "",
          /* actual= */ "");
    }
    return new SearchPlan(
        plan.field(),
        plan.queries(),
        plan.filter(),
        new SearchPlan.Window(buckets.groups(), /* offset= */ 0, /* roundDigits= */ -1),
        plan.options(),
        /* iterator= */ null,
        buckets.grouping());
  }
}
