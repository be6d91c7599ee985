package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorText;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.MissingPaths;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.plan.FilterPlan;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import java.util.BitSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;
import java.util.stream.IntStream;

/// One delete or update by filter: changes the rows that match, unless they have changed since they
/// were read.
///
/// A retry considers only the primary keys that matched before, because only those are locked. A
/// row that has begun to match since then is kept, as if it had been written after this request.
///
/// Nothing is changed if a partition in its scope is released, or if rows match only because they
/// lack a dynamic key or JSON path that no row has.
///
/// Thread-safe.
final class FilteredWrite {
  /// What becomes of the matching rows.
  interface Change {
    /// Returns `delete` or `update`, for error messages.
    String verb();

    /// Returns whether the changed rows will have `path`, which shows that it is no typo.
    boolean adds(FieldRef path);

    /// Returns the part of each of `shards`, given their matching `keys`. Its outcome has the
    /// offsets in `keys` of the rows that it leaves unchanged.
    CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
        CallContext context,
        PrimaryKeys keys,
        Set<VChannel> shards,
        ReadRequest.Guarantee guarantee);
  }

  private final ProxyDeps deps;
  private final ShardReader shardReader;

  private final ReadModifyWrite readModifyWrite;
  private final Change change;
  private final boolean isFirstPass;

  /// The keys of each shard's latest attempt, in ascending order.
  private final Map<VChannel, PrimaryKeys> matched = new ConcurrentSkipListMap<>();

  /// The shards on which a key that matched at first no longer did in a retry.
  private final Set<VChannel> skipping = new ConcurrentSkipListSet<>();

  FilteredWrite(
      ProxyDeps deps,
      ShardReader shardReader,
      WalWriter.Write write,
      Change change,
      boolean isFirstPass) {
    this.change = change;
    this.isFirstPass = isFirstPass;
    this.deps = deps;
    this.shardReader = shardReader;

    this.readModifyWrite = new ReadModifyWrite(deps, shardReader, write);
  }

  /// Runs the write and records the number of changed keys in the progress of the write. Its one
  /// "row" counts as skipped if a key has stopped matching.
  CompletableFuture<Void> run(
      CachedCollection collection, PartitionId partition, FilterPlan filter) {
    return readModifyWrite.run(
        collection,
        collection.meta().vchannels(),
        (context, shards, guarantee) ->
            prepare(context, collection, partition, filter, shards, guarantee));
  }

  /// Reads the matching keys of `shards` and builds one attempt's messages.
  private CompletableFuture<Function<VChannel, ReadModifyWrite.Part>> prepare(
      CallContext context,
      CachedCollection collection,
      PartitionId partition,
      FilterPlan filter,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee) {
    Reads reads = new Reads(context, collection, partition, shards, guarantee);
    return reads
        .matches(filter.text())
        .thenCompose(rows -> reads.checkNoneReleased().thenApply(_ -> rows))
        .thenCompose(
            rows -> reads.checkPaths(filter.expr(), rows.keys().size()).thenApply(_ -> rows))
        .thenCompose(rows ->
            deps.withMemory(
                context,
                collection,
                WriteFootprint.ofDelete(rows.keys()),
                () ->
                    change.prepare(
                        context, narrow(collection, shards, rows.keys()), shards, guarantee)))
        .thenApply(parts -> shard -> counted(shard, parts.apply(shard)));
  }

  /// Returns the `found` keys that also matched in all earlier attempts, and updates `matched`.
  private PrimaryKeys narrow(CachedCollection collection, Set<VChannel> shards, PrimaryKeys found) {
    List<VChannel> channels = collection.meta().vchannels();
    int[] buckets = KeyHashing.buckets(found, channels.size());
    BitSet kept = new BitSet();
    for (VChannel shard : shards) {
      int bucket = channels.indexOf(shard);
      int[] offsets =
          IntStream.range(0, buckets.length).filter(i -> buckets[i] == bucket).toArray();
      PrimaryKeys before = matched.get(shard);
      if (before != null) {
        offsets = intersection(found, offsets, before);
        if (offsets.length < before.size()) {
          skipping.add(shard);
        }
      }
      matched.put(shard, found.take(offsets));
      IntStream.of(offsets).forEach(kept::set);
    }
    return found.take(kept.stream().toArray());
  }

  /// Returns the `offsets` into `a` whose keys are also in `b`. All are ascending.
  private static int[] intersection(PrimaryKeys a, int[] offsets, PrimaryKeys b) {
    RowPartitioner.RowList common = new RowPartitioner.RowList();
    int i = 0;
    int j = 0;
    while (i < offsets.length && j < b.size()) {
      int order = PrimaryKeys.compare(a, offsets[i], b, j);
      if (order == 0) {
        common.add(offsets[i]);
      }
      i += order <= 0 ? 1 : 0;
      j += order >= 0 ? 1 : 0;
    }
    return common.toArray();
  }

  private ReadModifyWrite.Part counted(VChannel shard, ReadModifyWrite.Part part) {
    int changed =
        Objects.requireNonNull(matched.get(shard)).size() - part.outcome().skipped().cardinality();
    BitSet skipped = new BitSet();
    skipped.set(0, skipping.contains(shard));
    return new ReadModifyWrite.Part(part.messages(), new WriteProgress.Outcome(changed, skipped));
  }

  /// The reads of one attempt, all at its timestamp.
  private final class Reads {
    private final CallContext context;
    private final CachedCollection collection;
    private final PartitionId partition;
    private final Set<VChannel> shards;
    private final ReadRequest.Guarantee guarantee;

    /// Whether the write covers several partitions that can be released separately.
    private final boolean spansPartitions;

    Reads(
        CallContext context,
        CachedCollection collection,
        PartitionId partition,
        Set<VChannel> shards,
        ReadRequest.Guarantee guarantee) {
      this.context = context;
      this.collection = collection;
      this.partition = partition;
      this.shards = shards;
      this.guarantee = guarantee;
      this.spansPartitions =
          partition.equals(Message.Delete.ALL_PARTITIONS)
              && collection.partitionKey() == null
              && collection.meta().partitions().size() > 1;
    }

    CompletableFuture<RankedRows> matches(String filter) {
      if (spansPartitions) {
        return shardReader
            .readRowsOfAllPartitions(context, collection, shards, guarantee, filter, List.of())
            .exceptionallyCompose(failure ->
                WireStatus.classify(failure).code() == ErrorCode.PARTITION_NOT_LOADED
                    ? checkNoneReleased().thenCompose(_ -> CompletableFuture.failedFuture(failure))
                    : CompletableFuture.failedFuture(failure));
      }
      List<PartitionId> partitions =
          partition.equals(Message.Delete.ALL_PARTITIONS) ? List.of() : List.of(partition);
      return shardReader.readRows(
          context, collection, shards, partitions, guarantee, filter, List.of());
    }

    /// Asks the coordinator, because a shard can learn of a release before this proxy does, and
    /// then omits the partition without an error.
    CompletableFuture<Void> checkNoneReleased() {
      if (!spansPartitions) {
        return Futures.done();
      }
      return deps.services()
          .query()
          .loadStatus(context, new QueryCoordService.FindLoad(collection.id(), List.of()))
          .thenAccept(load -> {
            Set<PartitionId> loaded = Set.copyOf(load.loadedPartitions());
            for (PartitionMeta each : collection.meta().partitions()) {
              if (!loaded.contains(each.id())) {
                throw DbException.withFields(
                        ErrorCode.PARTITION_NOT_LOADED, "partition", each.name())
                    .inContext(
                        "a delete or update by filter covers all partitions; load the collection, or name a loaded partition");
              }
            }
          });
    }

    /// Fails with PARAMETER_INVALID if some of the `found` matches of `filter` depend on a path
    /// that no row has.
    CompletableFuture<Void> checkPaths(Expr filter, int found) {
      // Once a shard has committed, this write itself may have removed the rows with the path.
      if (found == 0
          || !isFirstPass
          || !matched.isEmpty()
          || shards.size() < collection.meta().shards()) {
        return Futures.done();
      }
      Set<FieldRef> missing = new LinkedHashSet<>();
      return Futures.forEach(
              MissingPaths.matchedBy(filter).stream().filter(path -> !change.adds(path)).toList(),
              path -> anyRowHas(path).thenApply(has -> has || missing.add(path)))
          .thenCompose(_ ->
              missing.isEmpty()
                  ? Futures.done()
                  : matches(FilterFormatter.of(MissingPaths.excluding(filter, missing::contains)))
                      .thenAccept(rest -> {
                        if (rest.keys().size() < found) {
                          throw missingPath(missing.iterator().next());
                        }
                      }));
    }

    /// Looks in all loaded partitions, since a key that another one has is no typo.
    private CompletableFuture<Boolean> anyRowHas(FieldRef path) {
      String filter = FilterFormatter.of(MissingPaths.having(path));
      return shardReader
          .readAll(
              context,
              collection,
              List.of(),
              (_, shard) ->
                  new ReadRequest.Query(
                      new ReadRequest.Scope(
                          shard.vchannel(), collection.id(), List.of(), /* ignoreGrowing= */ false),
                      guarantee,
                      filter,
                      List.of(),
                      /* limit= */ 1))
          .thenApply(responses ->
              ShardReader.expect(ReadResponse.Rows.class, responses).stream()
                  .anyMatch(rows -> rows.keys().size() > 0));
    }
  }

  private DbException missingPath(FieldRef path) {
    StringBuilder name = new StringBuilder(path.field().name());
    path.path().forEach(step -> name.append("[\"").append(step).append("\"]"));
    return DbException.invalid(
        "no row has %s, and the filter matches rows only because they lack it; nothing was %sd. Check its spelling, or remove the condition"
            .formatted(ErrorText.abbreviate(name.toString(), 256), change.verb()));
  }
}
