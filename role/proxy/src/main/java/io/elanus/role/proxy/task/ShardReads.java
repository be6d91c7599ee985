package io.elanus.role.proxy.task;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.Invariant;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.Route;
import io.elanus.role.proxy.consistency.GuaranteeTs;
import io.elanus.role.proxy.reduce.QueryReduce;
import io.elanus.role.proxy.reduce.Ranked;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadReply;
import io.elanus.wire.service.ReadRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/// Reads of all shards of a collection: who serves them, at what time, again when one has moved.
///
/// Thread-safe.
final class ShardReads {
  private final ProxyDeps parts;

  private final ReadSteps steps;

  ShardReads(ProxyDeps parts, ReadSteps steps) {
    this.parts = parts;
    this.steps = steps;
  }

  ReadSteps steps() {
    return steps;
  }

  /// Returns the limit for reads whose fields are returned to the client. Intermediate results are
  /// bounded by the memory budget only.
  long maxOutputBytes() {
    return parts.config().requests().maxOutputBytes();
  }

  /// The guarantee of a read; asks for a timestamp only when the level needs one. A page of an
  /// iterator also pins its snapshot, or renews the pin (rule C-08).
  CompletableFuture<ReadRequest.Guarantee> guarantee(
      CallContext context, CachedCollection collection, Consistency asked, boolean iterating) {
    CompletableFuture<ReadRequest.Guarantee> resolved =
        resolve(context, collection, asked, iterating);
    if (!iterating) {
      return resolved;
    }
    // A first page takes a second timestamp: no compaction planned before the pin reaches that one.
    return resolved
        .thenCompose(at ->
            parts
                .services()
                .data()
                .pinReads(
                    context,
                    new DataCoordService.PinReads(
                        collection.id(), Objects.requireNonNull(at.readTs()))))
        .thenCompose(_ -> resolve(context, collection, asked, true))
        .thenApply(at -> new ReadRequest.Guarantee(at.guaranteeTs(), at.readTs(), true));
  }

  private CompletableFuture<ReadRequest.Guarantee> resolve(
      CallContext context, CachedCollection collection, Consistency asked, boolean iterating) {
    ConsistencyLevel level = collection.meta().options().consistency();
    HybridTs schemaTs = collection.meta().updateTs();
    GuaranteeTs guarantees = parts.guarantees();
    if (!GuaranteeTs.needsNow(asked, level, iterating)) {
      return CompletableFuture.completedFuture(
          guarantees.guarantee(asked, level, iterating, HybridTs.ZERO, schemaTs));
    }
    return parts
        .timestamps()
        .next(context)
        .thenApply(now -> guarantees.guarantee(asked, level, iterating, now, schemaTs));
  }

  /// A read at this very moment (rule C-07).
  CompletableFuture<ReadRequest.Guarantee> now(CallContext context, CachedCollection collection) {
    return parts
        .timestamps()
        .next(context)
        .thenApply(now -> GuaranteeTs.at(now, collection.meta().updateTs()));
  }

  /// Asks every shard and answers in shard order. `request` makes the read of one shard; with a
  /// moved shard, or one that is being loaded, the route is looked up again and all shards are
  /// asked once more, so that an answer never mixes two routes.
  CompletableFuture<List<ReadReply>> readAll(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      BiFunction<Route, QueryCoordService.Shard, ReadRequest> request) {
    return parts
        .retry()
        .whileMovedOrLoading(
            context, () -> readOnce(context, collection, partitions, _ -> true, request));
  }

  /// Like [#readAll] for the one shard that `request` names.
  CompletableFuture<ReadReply> readOne(
      CallContext context, CachedCollection collection, ReadRequest request) {
    ReadRequest.Scope scope = request.scope();
    return parts
        .retry()
        .whileMovedOrLoading(
            context,
            () ->
                readOnce(
                    context,
                    collection,
                    scope.partitions(),
                    scope.vchannel()::equals,
                    (_, _) -> request))
        .thenApply(List::getFirst);
  }

  /// All rows of `shards` that pass a filter, by key, with the fields `outputs`. What is written
  /// for them follows at once: this waits for no load, after which they may be others.
  CompletableFuture<Ranked> rows(
      CallContext context,
      CachedCollection collection,
      Set<VChannel> shards,
      List<PartitionId> partitions,
      ReadRequest.Guarantee guarantee,
      String filter,
      List<FieldId> outputs) {
    BiFunction<Route, QueryCoordService.Shard, ReadRequest> request =
        (route, shard) ->
            new ReadRequest.Query(
                new ReadRequest.Scope(shard.vchannel(), collection.id(), partitions, false),
                guarantee,
                filter,
                outputs,
                -1);
    return parts
        .retry()
        .whileMoved(
            context, () -> readOnce(context, collection, partitions, shards::contains, request))
        .thenCompose(replies -> merged(context, collection, replies, 0, -1));
  }

  /// Merges the rows of all shards by key.
  CompletableFuture<Ranked> merged(
      CallContext context,
      CachedCollection collection,
      List<ReadReply> replies,
      long offset,
      long limit) {
    List<ReadReply.Rows> rows = new ArrayList<>(replies.size());
    long count = 0;
    for (ReadReply reply : replies) {
      Invariant.check(reply instanceof ReadReply.Rows, "a query was answered by %s", reply);
      ReadReply.Rows shard = (ReadReply.Rows) reply;
      rows.add(shard);
      count += shard.keys().size();
    }
    return steps.merge(context, collection, count, () -> QueryReduce.merge(rows, offset, limit));
  }

  private CompletableFuture<List<ReadReply>> readOnce(
      CallContext context,
      CachedCollection collection,
      List<PartitionId> partitions,
      Predicate<VChannel> wanted,
      BiFunction<Route, QueryCoordService.Shard, ReadRequest> request) {
    context.cancellation().check();
    return route(context, collection, partitions)
        .thenCompose(route -> {
          CompletableFuture<List<ReadReply>> replies = ask(context, route, wanted, request);
          return replies.whenComplete((answer, failure) -> {
            if (failure != null && Retry.isMoved(failure)) {
              parts.caches().routes().forget(collection.id(), route);
            }
          });
        });
  }

  /// The route of a collection whose partitions are loaded; a cached route that misses some is
  /// looked up again before the caller is refused.
  private CompletableFuture<Route> route(
      CallContext context, CachedCollection collection, List<PartitionId> partitions) {
    return parts
        .caches()
        .routes()
        .of(context, collection.id())
        .thenCompose(route -> {
          if (route.loadedPartitions().containsAll(partitions)) {
            return CompletableFuture.completedFuture(route);
          }
          parts.caches().routes().forget(collection.id(), route);
          return parts
              .caches()
              .routes()
              .of(context, collection.id())
              .thenApply(fresh -> checkLoaded(fresh, partitions));
        });
  }

  private static Route checkLoaded(Route route, List<PartitionId> partitions) {
    for (PartitionId partition : partitions) {
      if (!route.loadedPartitions().contains(partition)) {
        throw DbException.withFields(
            ErrorCode.PARTITION_NOT_LOADED, "partition", partition.value());
      }
    }
    return route;
  }

  private CompletableFuture<List<ReadReply>> ask(
      CallContext context,
      Route route,
      Predicate<VChannel> wanted,
      BiFunction<Route, QueryCoordService.Shard, ReadRequest> request) {
    List<QueryCoordService.Shard> shards = route.shards();
    List<CompletableFuture<ReadReply>> reads = new ArrayList<>(shards.size());
    for (QueryCoordService.Shard shard : shards) {
      if (wanted.test(shard.vchannel())) {
        reads.add(ask(context, shard, request.apply(route, shard)));
      }
    }
    if (reads.size() == 1) {
      return reads.get(0).thenApply(List::of);
    }
    return CompletableFuture.allOf(reads.toArray(CompletableFuture[]::new))
        .whenComplete((_, failure) -> {
          if (failure != null) {
            discard(context, reads);
          }
        })
        .thenApply(done -> {
          List<ReadReply> replies = new ArrayList<>(reads.size());
          for (CompletableFuture<ReadReply> read : reads) {
            replies.add(read.join());
          }
          return replies;
        });
  }

  /// Releases the memory of the responses of a failed attempt, so that retries do not add up.
  private static void discard(CallContext context, List<CompletableFuture<ReadReply>> reads) {
    for (CompletableFuture<ReadReply> read : reads) {
      if (!read.isCompletedExceptionally()) {
        context.memory().shrink(read.join().heapBytes());
      }
    }
  }

  /// A leader that is gone is a failed read, after which the route is forgotten.
  private CompletableFuture<ReadReply> ask(
      CallContext context, QueryCoordService.Shard shard, ReadRequest request) {

    try {
      return parts.services().delegators().node(shard.leader()).read(context, request);
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /// The latest moment at which a shard was read.
  static HybridTs latestRead(List<? extends ReadReply> replies) {
    HybridTs latest = HybridTs.ZERO;
    for (ReadReply reply : replies) {
      latest = HybridTs.max(latest, reply.cost().readTs());
    }
    return latest;
  }

  /// When each shard was read, for another read at the same moment.
  static Map<VChannel, HybridTs> moments(List<? extends ReadReply> replies) {
    Map<VChannel, HybridTs> moments = new TreeMap<>();
    for (ReadReply reply : replies) {
      moments.put(reply.cost().waited().vchannel(), reply.cost().readTs());
    }
    return moments;
  }

  /// The wait of the shard that waited longest for its guarantee.
  static ReadReply.Wait longestWait(List<? extends ReadReply> replies) {
    return ReadReply.Wait.longest(replies.stream().map(reply -> reply.cost().waited()).toList());
  }
}
