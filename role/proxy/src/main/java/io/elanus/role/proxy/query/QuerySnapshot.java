package io.elanus.role.proxy.query;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/// Reads the shards again, at the timestamps of the `responses` to a query's first round.
record QuerySnapshot(
    ShardReader reader,
    CallContext context,
    AggregationExecutor.Source source,
    List<ReadResponse> responses) {
  CachedCollection collection() {
    return source.collection();
  }

  /// Reads `fields` of the first `limit` matches of each shard in primary key order, or of all if
  /// it is -1. `maxBytes` limits the response of each shard.
  CompletableFuture<List<ReadResponse>> read(
      String filter, List<FieldId> fields, long limit, long maxBytes) {
    Map<VChannel, HybridTs> readTimestamps = ShardReader.readTimestamps(responses);
    return reader.readAll(
        context,
        collection(),
        source.partitions(),
        (_, shard) -> {
          HybridTs readTs = readTimestamps.get(shard.vchannel());
          var guarantee = new ReadRequest.Guarantee(source.guarantee().guaranteeTs(), readTs);
          return new ReadRequest.Query(source.scope(shard), guarantee, filter, fields, limit)
              .withOutputLimit(maxBytes);
        });
  }

  /// Runs a step that reads about `inputBytes`.
  <T> CompletableFuture<T> step(long inputBytes, Supplier<T> step) {
    return reader.steps().reduce(context, collection(), inputBytes, step);
  }
}
