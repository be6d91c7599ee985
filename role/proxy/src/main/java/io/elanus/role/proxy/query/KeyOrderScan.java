package io.elanus.role.proxy.query;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.loop.Futures;
import io.elanus.base.reduce.Reducer;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.json.JsonSortKeys;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.QueryReduce;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.ReadResponse;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Reduces the newest matching row of each primary key in the proxy, reading the rows in pages in
/// key order. This defines the result of a query that sorts, and computes it whenever the shards
/// cannot.
///
/// Thread-safe, because its steps run one after another.
final class KeyOrderScan {
  private static final int FIRST_PAGE_ROWS = 1024;
  private static final int ALL_ROWS = Integer.MAX_VALUE;

  /// Bounds the intended size of all responses to one page. Pages are large because the shards
  /// evaluate the filter again for each.
  private static final long MAX_PAGE_BYTES = 64 << 20;

  /// The number of pages that must fit in the memory of requests.
  private static final int PAGES_PER_POOL = 16;

  private final QuerySnapshot snapshot;
  private final Reduction reduction;
  private final String filter;
  private final CompletableFuture<List<Column>> result = new CompletableFuture<>();
  private @Nullable Reducer reducer;
  private long maxRows = ALL_ROWS - 1;

  private KeyOrderScan(QuerySnapshot snapshot, Reduction reduction, String filter) {
    this.snapshot = snapshot;
    this.reduction = reduction;
    this.filter = filter;
  }

  /// Returns the reduction of the rows that match `filter`.
  static CompletableFuture<List<Column>> run(
      QuerySnapshot snapshot, Reduction reduction, String filter) {
    KeyOrderScan scan = new KeyOrderScan(snapshot, reduction, filter);
    // Each page would draw another sample.
    boolean samples = snapshot.source().filter().expr() instanceof Expr.RandomSample;
    scan.read(filter, samples ? ALL_ROWS : FIRST_PAGE_ROWS);
    return scan.result;
  }

  private void read(String pageFilter, long rows) {
    List<FieldId> fields = reduction.fields().stream().map(FieldSchema::id).toList();
    CompletableFuture<List<ReadResponse>> reading =
        snapshot.read(pageFilter, fields, rows, Long.MAX_VALUE);
    reading
        .thenCompose(responses -> {
          List<ReadResponse.Rows> page = ShardReader.expect(ReadResponse.Rows.class, responses);
          return snapshot
              .step(page.stream().mapToLong(ReadResponse::heapBytes).sum(), () -> add(page, rows))
              .thenAccept(last -> advance(page, rows, last));
        })
        .exceptionally(failure -> {
          // A shard can have less memory than the proxy, and reads a page from each of its nodes.
          if (reading.isCompletedExceptionally()
              && Futures.errorOf(failure).code() == ErrorCode.MEMORY_LIMIT_EXCEEDED
              && rows > 1
              && rows != ALL_ROWS) {
            maxRows = Math.ceilDiv(rows, 4);
            read(pageFilter, maxRows);
          } else {
            result.completeExceptionally(failure);
          }
          return null;
        });
  }

  /// The outcome of a page: the key after which to continue, or else the result.
  private record Progress(@Nullable Object lastKey, @Nullable List<Column> columns) {}

  /// Adds the rows up to the first key after which a shard may have more than it has returned.
  private Progress add(List<ReadResponse.Rows> page, long rows) {
    Reducer target = reducer == null ? Reducer.of(reduction) : reducer;
    reducer = target;
    int last = (int) rows - 1;
    PrimaryKeys shortest =
        page.stream()
            .map(ReadResponse.Rows::keys)
            .filter(keys -> keys.size() == rows)
            .min((a, b) -> PrimaryKeys.compare(a, last, b, last))
            .orElse(null);
    long before = WorkScope.reservedBytes();
    RankedRows merged = QueryReduce.merge(page, /* offset= */ 0, /* limit= */ -1);
    Map<Reduction.Input, List<Column>> columns = new HashMap<>();
    for (Reduction.Input input : reduction.inputs()) {
      columns.computeIfAbsent(
          input, _ -> List.of(JsonSortKeys.encode(input, merged.column(input.field()))));
    }
    long pageBytes = WorkScope.reservedBytes() - before;
    int count = merged.keys().size();
    while (shortest != null && PrimaryKeys.compare(merged.keys(), count - 1, shortest, last) > 0) {
      count--;
    }
    target.add(input -> Objects.requireNonNull(columns.get(input)), /* selected= */ null, count);
    WorkScope.release(pageBytes);
    return shortest == null
        ? new Progress(/* lastKey= */ null, target.result())
        : new Progress(shortest.keyAt(last), /* columns= */ null);
  }

  private void advance(List<ReadResponse.Rows> page, long rows, Progress progress) {
    long bytes = page.stream().mapToLong(ReadResponse::heapBytes).sum();
    snapshot.context().memory().shrink(bytes);
    if (progress.lastKey == null) {
      result.complete(Objects.requireNonNull(progress.columns));
    } else {
      String rest = KeyFilter.after(snapshot.collection().primaryKey(), progress.lastKey);
      long poolBytes = snapshot.context().memory().pool().limitBytes();
      long pageBytes = Math.min(MAX_PAGE_BYTES, poolBytes / PAGES_PER_POOL);
      read(KeyFilter.and(rest, filter), Math.clamp(rows * pageBytes / bytes, 1, maxRows));
    }
  }
}
