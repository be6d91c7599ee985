package io.elanus.role.proxy.write;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Function;
import java.util.stream.IntStream;

/// One delete by filter: deletes the rows that match, unless they have changed since they were
/// read.
///
/// A retry considers only the primary keys that matched before, because only those are locked. A
/// row that has begun to match since then is kept, as if it had been written after the delete.
///
/// Thread-safe.
final class FilteredDelete {
  private final ProxyDeps deps;
  private final ShardReader shardReader;

  private final ReadModifyWrite readModifyWrite;

  /// The keys of each shard's latest attempt, in ascending order.
  private final Map<VChannel, PrimaryKeys> matched = new ConcurrentSkipListMap<>();

  /// The shards on which a key that matched at first no longer did in a retry.
  private final Set<VChannel> skipping = new ConcurrentSkipListSet<>();

  FilteredDelete(ProxyDeps deps, ShardReader shardReader, WalWriter.Write write) {
    this.deps = deps;
    this.shardReader = shardReader;

    this.readModifyWrite = new ReadModifyWrite(deps.retry(), shardReader, write);
  }

  /// Runs the delete and records the number of deleted keys in the progress of the write. Its one
  /// "row" counts as skipped if a key has stopped matching.
  CompletableFuture<Void> run(CachedCollection collection, PartitionId partition, String filter) {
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
      String filter,
      Set<VChannel> shards,
      ReadRequest.Guarantee guarantee) {
    List<PartitionId> partitions =
        partition.equals(Message.Delete.ALL_PARTITIONS) ? List.of() : List.of(partition);
    return shardReader
        .readRows(context, collection, shards, partitions, guarantee, filter, List.of())
        .thenCompose(rows ->
            deps.withMemory(
                context,
                collection,
                WriteFootprint.ofDelete(rows.keys()),
                () ->
                    CompletableFuture.completedFuture(
                        parts(collection, partition, shards, rows.keys()))));
  }

  /// Returns the deletes for the `found` keys that also matched in all earlier attempts, and
  /// updates `matched`.
  private Function<VChannel, ReadModifyWrite.Part> parts(
      CachedCollection collection, PartitionId partition, Set<VChannel> shards, PrimaryKeys found) {
    List<VChannel> channels = collection.meta().vchannels();
    int[] buckets = KeyHashing.buckets(found, channels.size());
    Map<VChannel, List<Message>> messages = new TreeMap<>();
    for (VChannel shard : shards) {
      int bucket = channels.indexOf(shard);
      PrimaryKeys keys =
          found.take(
              IntStream.range(0, buckets.length).filter(i -> buckets[i] == bucket).toArray());
      int before = matched.getOrDefault(shard, keys).size();
      PrimaryKeys remaining = matched.merge(shard, keys, FilteredDelete::intersection);
      if (remaining.size() < before) {
        skipping.add(shard);
      }
      messages.putAll(RowRouter.deletes(collection, partition, remaining));
    }
    return shard -> {
      BitSet skipped = new BitSet();
      skipped.set(0, skipping.contains(shard));
      return new ReadModifyWrite.Part(
          messages.getOrDefault(shard, List.of()),
          new WriteProgress.Outcome(Objects.requireNonNull(matched.get(shard)).size(), skipped));
    };
  }

  /// Intersects two ascending key lists.
  private static PrimaryKeys intersection(PrimaryKeys a, PrimaryKeys b) {
    RowPartitioner.RowList common = new RowPartitioner.RowList();
    int i = 0;
    int j = 0;
    while (i < a.size() && j < b.size()) {
      int order = PrimaryKeys.compare(a, i, b, j);
      if (order == 0) {
        common.add(i);
      }
      i += order <= 0 ? 1 : 0;
      j += order >= 0 ? 1 : 0;
    }
    return a.take(common.toArray());
  }
}
