package io.elanus.role.proxy.write;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.wire.message.Message;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/// Splits rows and primary keys into WAL messages per VChannel. Each insert message covers one
/// partition, and large batches are split at about [#MAX_MESSAGE_BYTES].
final class RowRouter {
  static final long MAX_MESSAGE_BYTES = 4L << 20;

  /// Estimated heap that a consumer needs for a deleted key with its time tick and partition.
  private static final int DELETE_ENTRY_BYTES = 24;

  /// Bounds the messages of a key that is repeated very often, since each takes a time tick.
  private static final int MAX_SUPERSEDED_MESSAGES = 4096;

  private RowRouter() {}

  /// Splits rows into *generations*: the last row of each key, the one before it, and so on. Once
  /// they need about [#MAX_SUPERSEDED_MESSAGES] messages, the oldest one takes all remaining rows.
  static List<ColumnBatch> generations(
      CachedCollection collection, ColumnBatch rows, PrimaryKeys keys) {
    int[] ages = new int[keys.size()];
    int[] rowsByAge = new int[keys.size() + 1];
    Map<Object, Integer> occurrences = new HashMap<>();
    for (int row = keys.size() - 1; row >= 0; row--) {
      ages[row] = occurrences.merge(keys.keyAt(row), 1, Integer::sum) - 1;
      rowsByAge[ages[row]]++;
    }
    int maxAge = 0;
    int messages = 0;
    while (rowsByAge[maxAge + 1] > 0 && messages < MAX_SUPERSEDED_MESSAGES) {
      messages += Math.min(rowsByAge[++maxAge], collection.partitioner().groupCount());
    }
    List<RowPartitioner.RowList> generations =
        Stream.generate(RowPartitioner.RowList::new).limit(maxAge + 1L).toList();
    for (int row = 0; row < ages.length; row++) {
      generations.get(Math.min(ages[row], maxAge)).add(row);
    }
    return generations.stream().map(generation -> rows.take(generation.toArray())).toList();
  }

  /// Returns the messages that insert `rows`. `partition` is ignored if the collection has a
  /// partition key.
  static Map<VChannel, List<Message>> inserts(
      CachedCollection collection, PartitionId partition, ColumnBatch rows) {
    Map<VChannel, List<Message>> messages = new TreeMap<>();
    addInserts(messages, collection, partition, rows);
    return messages;
  }

  private static void addInserts(
      Map<VChannel, List<Message>> messages,
      CachedCollection collection,
      PartitionId partition,
      ColumnBatch rows) {
    for (RowPartitioner.Group group : collection.partitioner().split(rows, partition)) {
      addInserts(messages, group.vchannel(), collection, group.partition(), group.rows());
    }
  }

  private static void addInserts(
      Map<VChannel, List<Message>> messages,
      VChannel channel,
      CachedCollection collection,
      PartitionId partition,
      ColumnBatch rows) {
    List<Message> out = messages.computeIfAbsent(channel, c -> new ArrayList<>());
    if (rows.sizeBytes() > MAX_MESSAGE_BYTES && rows.rows() > 1) {
      int half = rows.rows() / 2;
      addInserts(messages, channel, collection, partition, rows.slice(0, half));
      addInserts(messages, channel, collection, partition, rows.slice(half, rows.rows()));
      return;
    }
    // The StreamingNode assigns the segment.
    out.add(
        new Message.Insert(
            collection.id(),
            partition,
            Message.Insert.UNASSIGNED,
            collection.schema().version(),
            rows));
  }

  /// Returns the exclusive end of the delete message that starts at `indexes[from]`. A character
  /// counts as three bytes, its maximum in UTF-8.
  private static int endOfMessage(PrimaryKeys keys, int[] indexes, int from) {
    int to = from;
    for (long bytes = 0; to < indexes.length && bytes < MAX_MESSAGE_BYTES; to++) {
      bytes +=
          DELETE_ENTRY_BYTES
              + (keys instanceof PrimaryKeys.Strings(String[] values)
                  ? 3L * values[indexes[to]].length()
                  : 0);
    }
    return to;
  }

  /// Returns the messages that replace the rows of `oldKeys` with `batch`.
  ///
  /// @param keptPartitions the offsets of the rows of each partition; empty if all go to
  ///   `partition`
  static Map<VChannel, List<Message>> upserts(
      CachedCollection collection,
      PartitionId partition,
      PrimaryKeys oldKeys,
      ColumnBatch batch,
      Map<PartitionId, RowPartitioner.RowList> keptPartitions) {
    // The upsert may change a row's partition key, so the old row can be in any partition.
    PartitionId deleteFrom =
        collection.partitionKey() == null
                && !collection.writePolicy().spansPartitions()
                && keptPartitions.isEmpty()
            ? partition
            : Message.Delete.ALL_PARTITIONS;
    Map<VChannel, List<Message>> messages = deletes(collection, deleteFrom, oldKeys);
    if (keptPartitions.isEmpty()) {
      addInserts(messages, collection, partition, batch);
    }
    keptPartitions.forEach((kept, rows) ->
        addInserts(
            messages,
            collection,
            kept,
            keptPartitions.size() == 1 ? batch : batch.take(rows.toArray())));
    return messages;
  }

  /// Returns the shards that hold any of `keys`.
  static Set<VChannel> shardsOf(CachedCollection collection, PrimaryKeys keys) {
    List<VChannel> channels = collection.meta().vchannels();
    return Arrays.stream(KeyHashing.buckets(keys, channels.size()))
        .distinct()
        .mapToObj(channels::get)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /// Returns the indexes of the keys that belong to one of `shards`, in ascending order.
  static int[] indexesIn(CachedCollection collection, PrimaryKeys keys, Set<VChannel> shards) {
    List<VChannel> channels = collection.meta().vchannels();
    int[] buckets = KeyHashing.buckets(keys, channels.size());
    return IntStream.range(0, buckets.length)
        .filter(i -> shards.contains(channels.get(buckets[i])))
        .toArray();
  }

  /// Returns the messages that delete `keys` from `partition`, which may be `ALL_PARTITIONS`.
  static Map<VChannel, List<Message>> deletes(
      CachedCollection collection, PartitionId partition, PrimaryKeys keys) {
    List<VChannel> channels = collection.meta().vchannels();
    int[] shards = KeyHashing.buckets(keys, channels.size());
    List<RowPartitioner.RowList> perShard = new ArrayList<>();
    for (int i = 0; i < channels.size(); i++) {
      perShard.add(new RowPartitioner.RowList());
    }
    for (int i = 0; i < shards.length; i++) {
      perShard.get(shards[i]).add(i);
    }
    Map<VChannel, List<Message>> messages = new TreeMap<>();
    for (int shard = 0; shard < channels.size(); shard++) {
      int[] indexes = perShard.get(shard).toArray();
      int to;
      for (int from = 0; from < indexes.length; from = to) {
        to = endOfMessage(keys, indexes, from);
        PrimaryKeys part =
            to - from == keys.size() ? keys : keys.take(Arrays.copyOfRange(indexes, from, to));
        messages
            .computeIfAbsent(channels.get(shard), c -> new ArrayList<>())
            .add(new Message.Delete(collection.id(), partition, part));
      }
    }
    return messages;
  }
}
