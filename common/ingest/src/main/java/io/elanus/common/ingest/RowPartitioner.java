package io.elanus.common.ingest;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PartitionMeta;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Groups rows by destination. The primary key selects the shard. The partition key, if the
/// collection has one, selects the partition; otherwise the request does. Groups are numbered in
/// shard-major order.
///
/// Immutable.
public final class RowPartitioner {
  private final List<VChannel> channels;
  private final FieldSchema primaryKey;
  private final @Nullable FieldSchema partitionKey;

  /// The partitions that the partition key's hash selects from; empty if there is no partition key.
  private final List<PartitionId> hashedPartitions;

  /// The rows for one partition of one shard, in their original order.
  public record Group(VChannel vchannel, PartitionId partition, ColumnBatch rows) {}

  public RowPartitioner(CollectionMeta collection) {
    CollectionSchema schema = collection.schema();
    this.channels = collection.vchannels();
    this.primaryKey = schema.primaryKey();
    this.partitionKey = partitionKey(schema);
    this.hashedPartitions =
        partitionKey == null
            ? List.of()
            : collection.hashedPartitions().stream().map(PartitionMeta::id).toList();
  }

  /// Returns the partition key field, or null if the schema has none.
  public static @Nullable FieldSchema partitionKey(CollectionSchema schema) {
    for (FieldSchema field : schema.fields()) {
      if (field.flags().partitionKey()) {
        return field;
      }
    }
    return null;
  }

  /// Splits a batch into its non-empty groups, ordered by shard and then by partition.
  ///
  /// @param partition the target partition; ignored if the collection has a partition key
  public List<Group> split(ColumnBatch rows, PartitionId partition) {
    int count = groupCount();
    if (count == 1) {
      return List.of(new Group(vchannel(0), partition(0, partition), rows));
    }
    int[] groupOf = groupsOf(rows);
    @Nullable RowList[] members = new @Nullable RowList[count];
    for (int i = 0; i < groupOf.length; i++) {
      int group = groupOf[i];
      RowList list = members[group];
      if (list == null) {
        list = new RowList();
        members[group] = list;
      }
      list.add(i);
    }
    List<Group> groups = new ArrayList<>();
    for (int group = 0; group < members.length; group++) {
      RowList list = members[group];
      if (list != null) {
        int[] indexes = list.toArray();
        ColumnBatch taken = indexes.length == rows.rows() ? rows : rows.take(indexes);
        groups.add(new Group(vchannel(group), partition(group, partition), taken));
      }
    }
    return groups;
  }

  /// Returns the group number of each row, without copying rows.
  public int[] groupsOf(ColumnBatch rows) {
    int[] groups = buckets(rows, primaryKey, channels.size());
    if (partitionKey != null) {
      int[] partitions = buckets(rows, partitionKey, hashedPartitions.size());
      Arrays.setAll(groups, row -> groups[row] * hashedPartitions.size() + partitions[row]);
    }
    return groups;
  }

  /// Returns the number of groups: shards times hashed partitions.
  public int groupCount() {
    return channels.size() * Math.max(1, hashedPartitions.size());
  }

  /// Returns the shard of a group.
  public VChannel vchannel(int group) {
    return channels.get(group / Math.max(1, hashedPartitions.size()));
  }

  /// Returns the partition of a group, which is `requested` unless there is a partition key.
  public PartitionId partition(int group, PartitionId requested) {
    return partitionKey == null ? requested : hashedPartitions.get(group % hashedPartitions.size());
  }

  private static int[] buckets(ColumnBatch rows, FieldSchema field, int buckets) {
    return KeyHashing.buckets(PrimaryKeys.ofColumn(column(rows, field)), buckets);
  }

  /// Returns the column of a field that the batch must contain.
  public static Column column(ColumnBatch rows, FieldSchema field) {
    Column column = rows.column(field.id());
    if (column == null) {
      throw new InvariantViolation("batch has no column for field " + field.name());
    }
    return column;
  }

  /// Returns the primary key column with the auto ids `[first, first + count)`, as decimal strings
  /// for a VARCHAR key.
  public static Column autoIdColumn(FieldSchema key, long first, int count) {
    ColumnBuilder column = new ColumnBuilder(key.type(), /* dim= */ 0, count);
    for (int i = 0; i < count; i++) {
      if (key.type() == DataType.VARCHAR) {
        column.addString(Long.toString(first + i));
      } else {
        column.addInteger(first + i);
      }
    }
    return column.build();
  }

  /// A growable list of row indexes. Not thread-safe.
  public static final class RowList {
    private int[] indexes = new int[16];
    private int size;

    public void add(int index) {
      if (size == indexes.length) {
        indexes = Arrays.copyOf(indexes, size * 2);
      }
      indexes[size++] = index;
    }

    public int[] toArray() {
      return Arrays.copyOf(indexes, size);
    }
  }
}
