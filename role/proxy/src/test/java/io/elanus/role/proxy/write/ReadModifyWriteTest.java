package io.elanus.role.proxy.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorReason;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.common.ingest.RowPartitioner;
import io.elanus.role.proxy.api.ArrayOp;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.read.PrimaryKeyColumns;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests partial upserts and deletes by filter under write conflicts (rule W-13).
///
/// [FakeCluster] serves the collection `c` on the shards `first` and `second`. It has the key `id`,
/// the vector `v`, the nullable INT64 `n` and a dynamic field.
final class ReadModifyWriteTest {
  private static final long[] KEYS = LongStream.range(0, 20).toArray();

  private final CallContext context =
      CallContext.background("test")
          .withMemory(
              new MemoryBudget(/* heapBytes= */ 8 << 20, /* offHeapBytes= */ 8 << 20)
                  .pool(MemoryUse.REQUESTS)
                  .open("the request"));
  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
  private final VChannel first = cluster.meta.vchannels().getFirst();
  private final VChannel second = cluster.meta.vchannels().getLast();

  /// Makes one append fail. INCONSISTENT_REQUERY reports a write conflict.
  private void rejectNext(ErrorCode code) {
    DbException error = DbException.of(code);
    cluster.appendFailures.add(
        code == ErrorCode.INCONSISTENT_REQUERY
            ? error.withReason(ErrorReason.WRITE_CONFLICT)
            : error);
  }

  private WriteResponse upsert(long[] keys, Map<String, ArrayOp> ops, NamedColumn... more) {
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, keys.length);
    for (long key : keys) {
      vectors.addFloatVector(new float[] {key, 0}, 0);
    }
    List<NamedColumn> columns = new ArrayList<>(List.of(more));
    columns.add(
        new NamedColumn(
            "id",
            /* dynamic= */ false,
            PrimaryKeyColumns.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                PrimaryKeys.of(keys))));
    columns.add(new NamedColumn("v", /* dynamic= */ false, vectors.build()));
    WriteRequest.Upsert request =
        new WriteRequest.Upsert(
            "default",
            "c",
            "_default",
            columns,
            keys.length,
            new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, /* partial= */ true, ops));
    return cluster.threads.await(cluster.proxy().upsert(context, request), Duration.ofSeconds(5));
  }

  @ParameterizedTest
  @EnumSource(names = {"INCONSISTENT_REQUERY", "COLLECTION_SCHEMA_MISMATCH"})
  void onlyTheRejectedShardIsReadAndWrittenAgain(ErrorCode code) {
    rejectNext(code);

    assertThat(upsert(KEYS, Map.of()).upserted()).isEqualTo(KEYS.length);

    assertThat(cluster.reads)
        .extracting(read -> read.scope().vchannel())
        .containsExactly(first, second, first);
    HybridTs before = cluster.reads.getFirst().guarantee().guaranteeTs();
    HybridTs after = cluster.reads.getLast().guarantee().guaranteeTs();
    assertThat(after).isGreaterThan(before);
    assertThat(cluster.appends)
        .hasSize(2)
        .allSatisfy(append ->
            assertThat(Objects.requireNonNull(append.precondition()).readTs())
                .isEqualTo(append.vchannel().equals(first) ? after : before));
    assertThat(
            cluster.bodies(Message.Insert.class).stream()
                .mapToInt(insert -> insert.rows().rows())
                .sum())
        .isEqualTo(KEYS.length);
  }

  @Test
  void partlyAppliedArrayAppendIsNotRetriable() {
    FieldSchema tags =
        new FieldSchema(
            new FieldId(102),
            "tags",
            "",
            DataType.ARRAY,
            DataType.INT64,
            FakeCluster.numberField().flags(),
            Map.of("max_capacity", "8"),
            /* defaultValue= */ null);
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 2,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField(),
                tags));
    ColumnBuilder arrays = new ColumnBuilder(DataType.ARRAY, /* dim= */ 0, KEYS.length);
    for (int i = 0; i < KEYS.length; i++) {
      arrays.addBytes(new ArrayRows.Writer(DataType.INT64).finish());
    }
    rejectNext(ErrorCode.INCONSISTENT_REQUERY);
    rejectNext(ErrorCode.SERVICE_UNAVAILABLE);

    assertThatThrownBy(() ->
            upsert(KEYS, Map.of("tags", ArrayOp.APPEND), NamedColumn.of(tags, arrays.build())))
        .hasMessageContaining("may have been applied")
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.isRetriable()).isFalse());
    assertThat(cluster.unlocked).containsExactly(first);
  }

  @Test
  void generatedKeyThatNoRowHasIsRejected() {
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 4,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
                FakeCluster.vectorField()));

    assertThatThrownBy(() -> upsert(KEYS, Map.of()))
        .hasMessageContaining("no row has the generated primary key");
  }

  private static Column json(String value) {
    ColumnBuilder column = new ColumnBuilder(DataType.JSON, /* dim= */ 0, 1);
    column.addString(value);
    return column.build();
  }

  @Test
  void onlyAStoredDynamicKeyMayHaveTheNameOfAField() {
    FieldSchema dynamic = FakeCluster.dynamicField();
    ColumnBatch row =
        new ColumnBatch(
            1,
            Map.of(
                dynamic.id(),
                json("{\"n\":1}"),
                FakeCluster.numberField().id(),
                PrimaryKeyColumns.of(FakeCluster.numberField(), PrimaryKeys.of(5L))));
    cluster.reader = read -> new ReadResponse.Rows(PrimaryKeys.of(1L), row, FakeCluster.cost(read));

    upsert(new long[] {1}, Map.of(), NamedColumn.of(dynamic, json("{\"a\":2}")));

    assertThat(
            RowPartitioner.column(cluster.bodies(Message.Insert.class).getFirst().rows(), dynamic)
                .stringAt(0))
        .isEqualTo("{\"a\":2,\"n\":1}");
    assertThatThrownBy(
            () -> upsert(new long[] {1}, Map.of(), NamedColumn.of(dynamic, json("{\"n\":2}"))))
        .hasMessageContaining("static field name");
  }

  private WriteResponse deleteAfterConflict(PrimaryKeys before, PrimaryKeys after) {
    cluster.meta = FakeCluster.collection(/* shards= */ 1);
    return deleteWithOneConflict(before, after);
  }

  /// Deletes by a filter that matches the keys `before` in the first read and `after` in all later
  /// ones.
  private WriteResponse deleteWithOneConflict(PrimaryKeys before, PrimaryKeys after) {
    cluster.reader =
        read -> {
          PrimaryKeys keys = cluster.reads.size() == 1 ? before : after;
          return new ReadResponse.Rows(
              keys, new ColumnBatch(keys.size(), Map.of()), FakeCluster.cost(read));
        };
    rejectNext(ErrorCode.INCONSISTENT_REQUERY);
    return cluster.threads.await(
        cluster
            .proxy()
            .delete(
                context, new WriteRequest.Delete("default", "c", "_default", "n > 3", Map.of())));
  }

  @Test
  void deleteByFilterSkipsRowsThatNoLongerMatch() {
    assertThat(
            deleteAfterConflict(PrimaryKeys.of(1L, 2L, 4L), PrimaryKeys.of(2L, 3L, 4L)).deleted())
        .isEqualTo(2);
    assertThat(cluster.bodies(Message.Delete.class))
        .extracting(Message.Delete::keys)
        .containsExactly(PrimaryKeys.of(2L, 4L));
    assertThat(cluster.appends.getFirst().precondition()).isNotNull();
  }

  @Test
  void deleteByFilterFailsIfKeysKeepChanging() {
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 1,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
                FakeCluster.vectorField(),
                FakeCluster.numberField()));
    cluster.reader =
        read -> {
          // Every read finds a different key, and the first append of each pass conflicts.
          long key = cluster.reads.size();
          if (key % 2 == 1) {
            rejectNext(ErrorCode.INCONSISTENT_REQUERY);
          }
          return new ReadResponse.Rows(
              PrimaryKeys.of(key), new ColumnBatch(1, Map.of()), FakeCluster.cost(read));
        };
    WriteRequest.Delete delete =
        new WriteRequest.Delete("default", "c", "_default", "n > 3", Map.of());

    assertThatThrownBy(() -> cluster.threads.await(cluster.proxy().delete(context, delete)))
        .hasMessageContaining("may remain");
  }

  @Test
  void deleteByFilterFindsRowUnderNewAutoId() {
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 1,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
                FakeCluster.vectorField(),
                FakeCluster.numberField()));

    assertThat(deleteWithOneConflict(PrimaryKeys.of(1L), PrimaryKeys.of(9L)).deleted())
        .isEqualTo(1);
    assertThat(cluster.bodies(Message.Delete.class))
        .extracting(Message.Delete::keys)
        .containsExactly(PrimaryKeys.of(9L));
  }

  @Test
  void emptyRetryUnlocksItsKeys() {
    assertThat(deleteAfterConflict(PrimaryKeys.of(1L), PrimaryKeys.of(new long[0])).deleted())
        .isZero();
    assertThat(cluster.appends).isEmpty();
    assertThat(cluster.unlocked).containsExactly(first);
  }

  @Test
  void retryReservesNoMoreMemory() {
    upsert(KEYS, Map.of());
    long once = context.memory().bytes();
    context.memory().shrink(once);
    rejectNext(ErrorCode.INCONSISTENT_REQUERY);

    upsert(KEYS, Map.of());

    assertThat(context.memory().bytes()).isPositive().isEqualTo(once);
  }

  @Test
  void defaultsOfNewKeysAreReservedBeforeTheyAreFilledIn() {
    FieldSchema note =
        new FieldSchema(
            new FieldId(102),
            "note",
            "",
            DataType.VARCHAR,
            /* elementType= */ null,
            FakeCluster.numberField().flags(),
            Map.of("max_length", "65535"),
            new FieldSchema.DefaultValue.Text("x".repeat(60_000)));
    cluster.meta =
        FakeCluster.collection(
            /* shards= */ 1,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField(),
                note));

    // 500 defaults of 60 KB exceed the budget of 8 MiB.
    assertThatThrownBy(() -> upsert(LongStream.range(0, 500).toArray(), Map.of()))
        .hasMessageContaining(MemoryBudget.SETTING);
  }
}
