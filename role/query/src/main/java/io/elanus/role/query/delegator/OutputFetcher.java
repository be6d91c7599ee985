package io.elanus.role.query.delegator;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.Execution;
import io.elanus.base.work.WorkCounts;
import io.elanus.engine.segment.Segment;
import io.elanus.role.query.search.OutputMaterializer;
import io.elanus.role.query.search.SegmentTarget;
import io.elanus.wire.service.OutputLimit;
import io.elanus.wire.service.QueryNodeService.FetchRows;
import io.elanus.wire.service.QueryNodeService.FetchedRows;
import io.elanus.wire.service.QueryNodeService.RowRef;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Fetches the output fields of the rows that survive the merge (late materialization). Local
/// segments are read directly, remote ones with one call per node.
///
/// A *source* is an index into the local segments followed by the remote responses.
///
/// Not thread-safe.
final class OutputFetcher {
  /// The rows in a node's response; `refs[i]` locates its row `i`.
  record Remote(NodeId node, RowRef[] refs) {}

  private final ShardRead read;
  private final List<FieldSchema> fields;
  private final List<SegmentTarget> local;
  private final List<Remote> remote;
  private final OutputLimit limit;

  OutputFetcher(
      ShardRead read,
      List<FieldId> ids,
      List<SegmentTarget> local,
      List<Remote> remote,
      OutputLimit limit) {
    this.read = read;
    this.limit = limit;
    this.fields = OutputMaterializer.fields(read.view().schema().schema(), ids);
    this.local = local;
    this.remote = remote;
  }

  /// Returns the partition id of a source's row.
  long partitionOf(int source, int row) {
    int node = source - local.size();
    SegmentId segment = node < 0 ? local.get(source).id() : remote.get(node).refs[row].segment();
    return read.view().partitionOf(segment).value();
  }

  /// Returns a batch whose row `i` is row `rows[i]` of source `sources[i]`. Local segments are
  /// numbered first, then remote nodes.
  CompletableFuture<ColumnBatch> fetch(int[] sources, int[] rows) {
    limit.check(rows.length * OutputMaterializer.rowBytes(fields));
    if (fields.isEmpty()) {
      return CompletableFuture.completedFuture(new ColumnBatch(rows.length, Map.of()));
    }
    Execution execution = read.execution();
    List<OutputMaterializer.RowSource> rowSources = new ArrayList<>(local.size() + remote.size());
    boolean needsPartition = fields.contains(CollectionSchema.PARTITION);
    for (SegmentTarget target : local) {
      OutputMaterializer.RowSource source = OutputMaterializer.RowSource.of(target.segment());
      rowSources.add(
          needsPartition ? source.inPartition(read.view().partitionOf(target.id())) : source);
    }
    if (remote.isEmpty()) {
      return execution
          .run(0, () -> new OutputMaterializer(fields, sources, rows, rowSources, limit))
          .thenCompose(outputs -> outputs.fetchIn(execution));
    }
    int[] remappedRows = rows.clone();
    List<CompletableFuture<FetchedRows>> calls = new ArrayList<>();
    for (int i = 0; i < remote.size(); i++) {
      CompletableFuture<FetchedRows> call =
          fetchRemote(remote.get(i), local.size() + i, sources, remappedRows);
      calls.add(call);
      // The join does not block: readers are opened only after all calls have completed.
      rowSources.add(field -> readerOf(call.join().fields(), field));
    }
    return Futures.allOf(calls)
        .thenCompose(_ ->
            execution.submit(
                /* expectedBytes= */ 0,
                () -> new OutputMaterializer(fields, sources, remappedRows, rowSources, limit)))
        .thenCompose(outputs -> outputs.fetchIn(execution));
  }

  /// Fetches the rows of one remote source, and replaces their entries in `rows` with their indexes
  /// in the response.
  private CompletableFuture<FetchedRows> fetchRemote(
      Remote origin, int source, int[] sources, int[] rows) {
    List<RowRef> refs = new ArrayList<>();
    for (int i = 0; i < rows.length; i++) {
      if (sources[i] == source) {
        refs.add(origin.refs[rows[i]]);
        rows[i] = refs.size() - 1;
      }
    }
    if (refs.isEmpty()) {
      return CompletableFuture.completedFuture(new FetchedRows(ColumnBatch.EMPTY, WorkCounts.NONE));
    }
    return read.shard()
        .deps()
        .nodes()
        .node(origin.node)
        .fetch(read.context(), new FetchRows(refs.toArray(new RowRef[0]), fields, limit))
        .thenApply(fetched -> {
          read.addRemoteWork(fetched.work());
          return fetched;
        });
  }

  private static Segment.FieldReader readerOf(ColumnBatch batch, FieldSchema field) {
    Column column = batch.column(field.id());
    if (column == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_INTERNAL, "QueryNode response is missing field " + field.name());
    }
    return Segment.FieldReader.of(column);
  }
}
