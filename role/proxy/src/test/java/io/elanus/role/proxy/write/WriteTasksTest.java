package io.elanus.role.proxy.write;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.common.ingest.KeyHashing;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.api.WriteResponse;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.RecordedTraces;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WriteHeader;
import io.elanus.wire.meta.PartitionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Tests inserts, upserts and deletes against a fake WAL.
///
/// By default, [FakeCluster] serves the collection `c` (id 7) with the INT64 key `id`, the
/// two-dimensional vector `v` (metric L2), the nullable INT64 `n` and a dynamic field. Its
/// partition `p1` is not loaded.
class WriteTasksTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private static NamedColumn ids(long... ids) {
    ColumnBuilder column = new ColumnBuilder(DataType.INT64, /* dim= */ 0, ids.length);
    for (long id : ids) {
      column.addInteger(id);
    }
    return new NamedColumn("id", /* dynamic= */ false, column.build());
  }

  private static NamedColumn vectors(int rows) {
    ColumnBuilder column = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, rows);
    for (int i = 0; i < rows; i++) {
      column.addFloatVector(new float[] {i, -i}, 0);
    }
    return new NamedColumn("v", /* dynamic= */ false, column.build());
  }

  private static NamedColumn json(String... rows) {
    ColumnBuilder column = new ColumnBuilder(DataType.JSON, /* dim= */ 0, rows.length);
    for (String row : rows) {
      column.addString(row);
    }
    return new NamedColumn("", /* dynamic= */ true, column.build());
  }

  private static WriteRequest.Insert insert(int rows, NamedColumn... columns) {
    return new WriteRequest.Insert(
        "default", "c", "", List.of(columns), rows, /* schemaTimestamp= */ 0);
  }

  private static WriteRequest.Upsert upsert(boolean partial, int rows, NamedColumn... columns) {
    return new WriteRequest.Upsert(
        "default",
        "c",
        partial ? "_default" : "",
        List.of(columns),
        rows,
        new WriteRequest.Upsert.Options(/* schemaTimestamp= */ 0, partial, Map.of()));
  }

  private static WriteRequest.Delete delete(String expression) {
    return new WriteRequest.Delete("default", "c", "", expression, Map.of());
  }

  private static long[] range(int rows) {
    long[] ids = new long[rows];
    for (int i = 0; i < rows; i++) {
      ids[i] = i;
    }
    return ids;
  }

  private static <T> void assertRejected(
      CompletableFuture<T> response, ErrorCode code, String message) {
    assertThatThrownBy(
            () -> {
              try {
                response.join();
              } catch (RuntimeException e) {
                throw WireStatus.classify(e);
              }
            })
        .hasMessageContaining(message)
        .extracting("code")
        .isEqualTo(code);
  }

  private static Column column(Message.Insert insert, FieldId field) {
    return Objects.requireNonNull(insert.rows().column(field));
  }

  @Test
  void sendsEveryRowToTheShardOfItsKey() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 4));

    WriteResponse response =
        cluster.proxy().insert(CONTEXT, insert(50, ids(range(50)), vectors(50))).join();

    int rows = 0;
    for (StreamingService.AppendRequest append : cluster.appends) {
      Message.Insert insert = (Message.Insert) append.messages().get(0).body();
      int shard = cluster.meta.vchannels().indexOf(append.vchannel());
      for (int i = 0; i < insert.rows().rows(); i++) {
        long key = column(insert, FakeCluster.PRIMARY_KEY_ID).longAt(i);
        assertThat(KeyHashing.hashLong(key) % 4).isEqualTo(shard);
        assertThat(column(insert, FakeCluster.VECTOR_ID).floatVectorAt(i))
            .containsExactly((float) key, (float) -key);
      }
      assertThat(insert.partitionId()).isEqualTo(FakeCluster.DEFAULT_PARTITION);
      rows += insert.rows().rows();
    }
    assertThat(rows).isEqualTo(50);
    assertThat(cluster.appends).hasSize(4);
    assertThat(response.inserted()).isEqualTo(50);
    assertThat(response.keys()).isEqualTo(PrimaryKeys.of(range(50)));
    assertThat(response.timestamp()).isEqualTo(new HybridTs(cluster.nextTs - 1));
  }

  @Test
  void propagatesTraceContextToWal() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    RecordedTraces traces = new RecordedTraces();
    CallContext context = CONTEXT.withSpan(traces.begin("client", /* traceparent= */ null));

    cluster.proxy().insert(context, insert(1, ids(1), vectors(1))).join();

    RecordedTraces.RecordedSpan write = traces.named("wal.autocommit").getFirst();
    assertThat(write.path()).isEqualTo("client/wal.autocommit");
    assertThat(write.isEnded()).isTrue();
    assertThat(cluster.appended.getLast().header().properties())
        .containsEntry(MessageHeader.TRACE_PARENT, write.traceparent());
  }

  @Test
  void insertAllocatesOneRangeForAllRowsAndShards() {
    FakeCluster cluster =
        new FakeCluster(
            FakeCluster.collection(
                /* shards= */ 4,
                List.of(
                    FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
                    FakeCluster.vectorField())));
    ProxyApi proxy = cluster.proxy();
    cluster.threads.await(proxy.insert(CONTEXT, insert(1, vectors(1)))); // Allocates the writer id.
    cluster.tsoCalls = 0;
    long first = cluster.nextId;

    WriteResponse response =
        cluster.threads.await(proxy.insert(CONTEXT, insert(500, vectors(500))));

    assertThat(cluster.tsoCalls).isEqualTo(1);
    assertThat(response.keys())
        .isEqualTo(PrimaryKeys.of(LongStream.range(first, first + 500).toArray()));
  }

  @Test
  void writeReturnsTheLargestTickWhicheverShardHasIt() {
    for (int shard = 0; shard < 4; shard++) {
      FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 4));
      cluster.leadingChannel = cluster.meta.vchannels().get(shard);

      WriteResponse response =
          cluster.threads.await(
              cluster.proxy().insert(CONTEXT, insert(50, ids(range(50)), vectors(50))));

      int position =
          cluster.appends.stream()
              .map(StreamingService.AppendRequest::vchannel)
              .toList()
              .indexOf(cluster.leadingChannel);
      // Each append takes the next timestamp, and the leading channel is 1,000 ahead.
      assertThat(response.timestamp().value()).isEqualTo(FakeCluster.FIRST_TS + position + 1000);
    }
  }

  @Test
  void generatesAutoIds() {
    FakeCluster cluster =
        new FakeCluster(
            FakeCluster.collection(
                /* shards= */ 1,
                List.of(
                    FakeCluster.primaryKeyField(DataType.VARCHAR, /* autoId= */ true),
                    FakeCluster.vectorField())));

    WriteResponse response = cluster.proxy().insert(CONTEXT, insert(2, vectors(2))).join();

    assertThat(response.keys())
        .isEqualTo(
            PrimaryKeys.of(
                Long.toString(FakeCluster.FIRST_ID), Long.toString(FakeCluster.FIRST_ID + 1)));
    assertRejected(
        cluster.proxy().insert(CONTEXT, insert(1, ids(1), vectors(1))),
        ErrorCode.PARAMETER_INVALID,
        "more fieldData has pass in: invalid parameter[expected=2][actual=3]");
  }

  @Test
  void validatesRowCountBeforeAllocatingIds() {
    FieldSchema key = FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true);
    FakeCluster cluster =
        new FakeCluster(
            FakeCluster.collection(/* shards= */ 1, List.of(key, FakeCluster.vectorField())));
    ProxyApi proxy = cluster.proxy();
    long unused = cluster.nextId;

    assertRejected(
        proxy.insert(CONTEXT, insert(Integer.MAX_VALUE, vectors(1))),
        ErrorCode.PARAMETER_INVALID,
        "the num_rows (1) of field (v) is not equal to passed num_rows (2147483647)");
    assertRejected(
        proxy.upsert(CONTEXT, upsert(/* partial= */ false, Integer.MAX_VALUE, ids(1), vectors(1))),
        ErrorCode.PARAMETER_INVALID,
        "is not equal to passed num_rows (2147483647)");
    assertThat(cluster.nextId).isEqualTo(unused);
  }

  @Test
  void putsRowsIntoThePartitionOfTheirPartitionKey() {
    FieldSchema key =
        FieldSchema.of(102, "n", DataType.INT64).withFlags(FieldSchema.Flags.PARTITION_KEY);
    List<PartitionMeta> partitions = new ArrayList<>();
    for (int i = 15; i >= 0; i--) {
      partitions.add(new PartitionMeta(new PartitionId(100 + i), "_default_" + i, HybridTs.ZERO));
    }
    FakeCluster cluster =
        new FakeCluster(
            FakeCluster.collection(
                    /* shards= */ 1,
                    List.of(
                        FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                        FakeCluster.vectorField(),
                        key))
                .withPartitions(partitions));
    NamedColumn tenants = new NamedColumn("n", /* dynamic= */ false, ids(range(30)).column());

    cluster.proxy().insert(CONTEXT, insert(30, ids(range(30)), vectors(30), tenants)).join();

    List<Message.Insert> inserts = cluster.bodies(Message.Insert.class);
    assertThat(inserts.stream().mapToInt(i -> i.rows().rows()).sum()).isEqualTo(30);
    for (Message.Insert insert : inserts) {
      for (int i = 0; i < insert.rows().rows(); i++) {
        int bucket = KeyHashing.hashLong(column(insert, FakeCluster.NUMBER_ID).longAt(i)) % 16;
        assertThat(insert.partitionId()).isEqualTo(new PartitionId(100 + bucket));
      }
    }
    assertThat(cluster.appends).hasSize(1);
    assertThat(cluster.appends.get(0).atomic()).isTrue();
    assertRejected(
        cluster
            .proxy()
            .insert(
                CONTEXT,
                new WriteRequest.Insert(
                    "default",
                    "c",
                    "p1",
                    List.of(ids(1), vectors(1), tenants),
                    /* rowCount= */ 1,
                    /* schemaTimestamp= */ 0)),
        ErrorCode.PARAMETER_INVALID,
        "not support manually specifying the partition names if partition key mode is used");
  }

  @Test
  void rejectsUnknownCollectionsAndPartitions() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();

    assertRejected(
        proxy.insert(
            CONTEXT,
            new WriteRequest.Insert(
                "default", "nope", "", List.of(), /* rowCount= */ 1, /* schemaTimestamp= */ 0)),
        ErrorCode.COLLECTION_NOT_FOUND,
        "collection not found[database=default][collection=nope]");
    assertRejected(
        proxy.insert(
            CONTEXT,
            new WriteRequest.Insert(
                "default",
                "c",
                "x",
                List.of(ids(1), vectors(1)),
                /* rowCount= */ 1,
                /* schemaTimestamp= */ 0)),
        ErrorCode.PARTITION_NOT_FOUND,
        "partition not found[partition=x]");
  }

  @Test
  void refreshesAStaleSchemaAndWritesAgain() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();
    proxy.insert(CONTEXT, insert(1, ids(1), vectors(1))).join();
    cluster.meta = FakeCluster.collection(/* schemaVersion= */ 1, /* shards= */ 1);
    cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));

    cluster.threads.await(
        proxy.insert(CONTEXT, insert(1, ids(2), vectors(1))), Duration.ofSeconds(5));

    assertThat(cluster.bodies(Message.Insert.class))
        .extracting(Message.Insert::schemaVersion)
        .containsExactly(0, 1);
    assertThat(cluster.collectionLookups).isEqualTo(2);
  }

  @Test
  void retriesWhileCatalogLagsBehindWal() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    for (int i = 0; i < 5; i++) {
      cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));
    }

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(CONTEXT, insert(1, ids(1), vectors(1)));
    cluster.threads.await(response, Duration.ofSeconds(5));

    assertThat(cluster.appended).hasSize(1);
  }

  @Test
  void completesPartlyAppliedWriteDespiteSchemaTimestamp() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 4));
    cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));
    long schemaTs = cluster.meta.updateTs().value();

    CompletableFuture<WriteResponse> response =
        cluster
            .proxy()
            .insert(
                CONTEXT,
                new WriteRequest.Insert(
                    "default",
                    "c",
                    "",
                    List.of(ids(range(20)), vectors(20)),
                    /* rowCount= */ 20,
                    schemaTs));
    cluster.meta = FakeCluster.collection(/* schemaVersion= */ 1, /* shards= */ 4);
    cluster.threads.await(response, Duration.ofSeconds(5));

    assertThat(cluster.bodies(Message.Insert.class).stream().mapToInt(i -> i.rows().rows()).sum())
        .isEqualTo(20);
  }

  @Test
  void schemaRetryDoesNotDuplicateRows() {
    List<FieldSchema> fields =
        List.of(
            FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
            FakeCluster.vectorField());
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 4, fields));
    cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));

    WriteResponse response =
        cluster.threads.await(
            cluster.proxy().insert(CONTEXT, insert(20, vectors(20))), Duration.ofSeconds(5));

    List<Object> written = new ArrayList<>();
    for (Message.Insert insert : cluster.bodies(Message.Insert.class)) {
      Column keys = column(insert, FakeCluster.PRIMARY_KEY_ID);
      for (int i = 0; i < keys.rows(); i++) {
        written.add(keys.longAt(i));
      }
    }
    List<Object> returned = new ArrayList<>();
    for (int i = 0; i < response.keys().size(); i++) {
      returned.add(response.keys().keyAt(i));
    }
    assertThat(written).containsExactlyInAnyOrderElementsOf(returned).hasSize(20);
  }

  @Test
  void rejectsStaleClientSchemaTimestamp() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();
    long current = cluster.meta.updateTs().value();

    assertRejected(
        proxy.insert(
            CONTEXT,
            new WriteRequest.Insert(
                "default", "c", "", List.of(ids(1), vectors(1)), /* rowCount= */ 1, current + 1)),
        ErrorCode.COLLECTION_SCHEMA_MISMATCH,
        "collection schema mismatch");
    cluster.appendFailures.add(DbException.of(ErrorCode.COLLECTION_SCHEMA_MISMATCH));
    assertRejected(
        proxy.insert(
            CONTEXT,
            new WriteRequest.Insert(
                "default", "c", "", List.of(ids(1), vectors(1)), /* rowCount= */ 1, current)),
        ErrorCode.COLLECTION_SCHEMA_MISMATCH,
        "collection schema mismatch");
    assertThat(cluster.appended).isEmpty();
  }

  @Test
  void waitsForAMovingChannelWithinTheDeadline() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.appendFailures.add(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));
    cluster.appendFailures.add(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(CONTEXT, insert(1, ids(1), vectors(1)));
    assertThat(response).isNotDone();
    cluster.threads.await(response, Duration.ofSeconds(5));

    assertThat(cluster.appended).hasSize(1);
  }

  @Test
  void appliesWriteOnceWhenResponseIsLost() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();
    cluster.lostAppendResponses.add(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));

    CompletableFuture<WriteResponse> response =
        proxy.upsert(CONTEXT, upsert(/* partial= */ false, 1, ids(1), vectors(1)));
    assertThat(response).isNotDone();
    HybridTs written = cluster.threads.await(response, Duration.ofSeconds(5)).timestamp();
    cluster.threads.await(
        proxy.upsert(CONTEXT, upsert(/* partial= */ false, 1, ids(1), vectors(1))));

    assertThat(written).isEqualTo(new HybridTs(FakeCluster.FIRST_TS));
    assertThat(cluster.appends).hasSize(2);
  }

  @Test
  void retriesBackpressureOnlyIfWriteMayBeApplied() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();
    cluster.lostAppendResponses.add(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));

    CompletableFuture<WriteResponse> response =
        proxy.insert(CONTEXT, insert(1, ids(1), vectors(1)));
    cluster.appendFailures.add(DbException.of(ErrorCode.TOO_MANY_REQUESTS));
    cluster.threads.await(response, Duration.ofSeconds(5));

    assertThat(cluster.appends).hasSize(1);
    cluster.appendFailures.add(DbException.of(ErrorCode.TOO_MANY_REQUESTS));
    assertRejected(
        proxy.insert(CONTEXT, insert(1, ids(2), vectors(1))), ErrorCode.TOO_MANY_REQUESTS, "");
  }

  /// A write is *settled* once the proxy will no longer retry it. Each header carries the lowest
  /// sequence that is not, so that the channel keeps its deduplication state.
  @Test
  void retriedWriteStaysUnsettled() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    ProxyApi proxy = cluster.proxy();
    cluster.lostAppendResponses.add(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));

    CompletableFuture<WriteResponse> lost = proxy.insert(CONTEXT, insert(1, ids(1), vectors(1)));
    proxy.insert(CONTEXT, insert(1, ids(2), vectors(1))).join();
    cluster.threads.await(lost, Duration.ofSeconds(5));
    proxy.insert(CONTEXT, insert(1, ids(3), vectors(1))).join();

    assertThat(cluster.appended)
        .extracting(message -> message.header().write())
        .containsExactly(
            new WriteHeader(FakeCluster.FIRST_ID, /* sequence= */ 1, /* settled= */ 1),
            new WriteHeader(FakeCluster.FIRST_ID, /* sequence= */ 2, /* settled= */ 1),
            new WriteHeader(FakeCluster.FIRST_ID, /* sequence= */ 3, /* settled= */ 3));
  }

  @Test
  void givesUpOnAMovingChannelAtTheDeadline() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    for (int i = 0; i < 100; i++) {
      cluster.appendFailures.add(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));
    }
    CallContext shortDeadline =
        new CallContext(Deadline.after(cluster.threads.clock(), Duration.ofMillis(300)), "hurried");

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(shortDeadline, insert(1, ids(1), vectors(1)));
    cluster.threads.advance(Duration.ofSeconds(2));

    assertRejected(response, ErrorCode.CHANNEL_NOT_AVAILABLE, "channel not available");
  }

  @Test
  void checksLargeInsertsOnThePool() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    // At 16 bytes per row, this exceeds the 1 MiB that is processed on the calling thread.
    int rows = 200_000;

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(CONTEXT, insert(rows, ids(range(rows)), vectors(rows)));
    assertThat(response).isNotDone();

    assertThat(cluster.threads.await(response).inserted()).isEqualTo(rows);
  }

  @Test
  void splitsLargeInsertWithinOneTransaction() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    int rows = 2_000_000;

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(CONTEXT, insert(rows, ids(range(rows)), vectors(rows)));
    cluster.threads.await(response);

    List<Message.Insert> inserts = cluster.bodies(Message.Insert.class);
    assertThat(inserts).hasSizeGreaterThan(1);
    assertThat(inserts).allMatch(i -> i.rows().sizeBytes() <= RowRouter.MAX_MESSAGE_BYTES);
    assertThat(inserts.stream().mapToInt(i -> i.rows().rows()).sum()).isEqualTo(rows);
    assertThat(cluster.appends).hasSize(1);
    assertThat(cluster.appends.get(0).atomic()).isTrue();
  }

  @Test
  void upsertIsOneTransactionOfDeleteThenInsertPerChannel() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));

    WriteResponse response =
        cluster
            .proxy()
            .upsert(CONTEXT, upsert(/* partial= */ false, 20, ids(range(20)), vectors(20)))
            .join();

    assertThat(cluster.appends).hasSize(2);
    for (StreamingService.AppendRequest append : cluster.appends) {
      assertThat(append.atomic()).isTrue();
      assertThat(append.messages()).hasSize(2);
      Message.Delete deleted = (Message.Delete) append.messages().get(0).body();
      Message.Insert inserted = (Message.Insert) append.messages().get(1).body();
      assertThat(deleted.keys())
          .isEqualTo(PrimaryKeys.ofColumn(column(inserted, FakeCluster.PRIMARY_KEY_ID)));
      assertThat(deleted.partitionId()).isEqualTo(FakeCluster.DEFAULT_PARTITION);
    }
    assertThat(response.upserted()).isEqualTo(20);
  }

  @Test
  void upsertWithAutoIdReplacesKeys() {
    FakeCluster cluster =
        new FakeCluster(
            FakeCluster.collection(
                /* shards= */ 1,
                List.of(
                    FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
                    FakeCluster.vectorField())));

    WriteResponse response =
        cluster
            .proxy()
            .upsert(CONTEXT, upsert(/* partial= */ false, 2, ids(1, 2), vectors(2)))
            .join();

    assertThat(cluster.bodies(Message.Delete.class).get(0).keys())
        .isEqualTo(PrimaryKeys.of(1L, 2L));
    assertThat(response.keys())
        .isEqualTo(PrimaryKeys.of(FakeCluster.FIRST_ID, FakeCluster.FIRST_ID + 1));
  }

  /// Other clients could change the rows during the wait.
  @Test
  void readModifyWriteDoesNotWaitForLoading() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.loadingUntilNanos = Long.MAX_VALUE;

    assertRejected(
        cluster
            .proxy()
            .delete(
                CONTEXT, new WriteRequest.Delete("default", "c", "_default", "n > 1", Map.of())),
        ErrorCode.COLLECTION_NOT_FULLY_LOADED,
        "collection not fully loaded[collection=7]");
  }

  @Test
  void upsertRequiresUniqueKeys() {
    ProxyApi proxy = new FakeCluster(FakeCluster.collection(/* shards= */ 1)).proxy();

    assertRejected(
        proxy.upsert(CONTEXT, upsert(/* partial= */ false, 1, vectors(1))),
        ErrorCode.PARAMETER_INVALID,
        "must assign pk when checking duplicates, primary field: id");
    assertRejected(
        proxy.upsert(
            CONTEXT,
            new WriteRequest.Upsert(
                "default",
                "c",
                "unknown",
                List.of(),
                0,
                new WriteRequest.Upsert.Options(
                    /* schemaTimestamp= */ 0, /* partial= */ false, Map.of()))),
        ErrorCode.PARAMETER_INVALID,
        "num_rows should be greater than 0");
    assertRejected(
        proxy.upsert(CONTEXT, upsert(/* partial= */ false, 2, ids(3, 3), vectors(2))),
        ErrorCode.PARAMETER_INVALID,
        "duplicate primary keys are not allowed in the same batch");
  }

  @Test
  void partialUpsertKeepsOmittedFields() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.reader =
        request -> {
          ColumnBuilder vector = new ColumnBuilder(DataType.FLOAT_VECTOR, /* dim= */ 2, 1);
          vector.addFloatVector(new float[] {7, 8}, 0);
          ColumnBuilder number = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 1);
          number.addInteger(9);
          return new ReadResponse.Rows(
              PrimaryKeys.of(2L),
              new ColumnBatch(
                  1,
                  Map.of(
                      FakeCluster.VECTOR_ID, vector.build(),
                      FakeCluster.NUMBER_ID, number.build(),
                      FakeCluster.DYNAMIC_ID,
                          json("{\"a\":0.123456789012345678901,\"b\":2}").column())),
              FakeCluster.cost(request));
        };

    cluster
        .proxy()
        .upsert(CONTEXT, upsert(/* partial= */ true, 1, ids(2), json("{\"b\":3}")))
        .join();

    ReadRequest.Query read = (ReadRequest.Query) cluster.reads.get(0);
    assertThat(read.filter()).isEqualTo("id in [2]");
    assertThat(read.guarantee().readTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS));
    Message.Insert inserted = cluster.bodies(Message.Insert.class).get(0);
    assertThat(column(inserted, FakeCluster.VECTOR_ID).floatVectorAt(0)).containsExactly(7, 8);
    assertThat(column(inserted, FakeCluster.NUMBER_ID).longAt(0)).isEqualTo(9);
    assertThat(column(inserted, FakeCluster.DYNAMIC_ID).stringAt(0))
        .isEqualTo("{\"a\":0.123456789012345678901,\"b\":3}");
  }

  @Test
  void partialUpsertRequiresLoadedCollection() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.loaded = false;

    assertRejected(
        cluster.proxy().upsert(CONTEXT, upsert(/* partial= */ true, 1, ids(1), json("{}"))),
        ErrorCode.COLLECTION_NOT_LOADED,
        "failed to query: collection not loaded[collection=7]");
  }

  @Test
  void partialUpsertOfANewKeyNeedsEveryRequiredField() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));

    assertRejected(
        cluster.proxy().upsert(CONTEXT, upsert(/* partial= */ true, 1, ids(2), json("{}"))),
        ErrorCode.PARAMETER_INVALID,
        "no row has the primary key 2, and a new row needs every required field: fieldSchema(v) has no corresponding fieldData pass in");
    cluster.proxy().upsert(CONTEXT, upsert(/* partial= */ true, 1, ids(2), vectors(1))).join();

    Message.Insert inserted = cluster.bodies(Message.Insert.class).get(0);
    assertThat(column(inserted, FakeCluster.NUMBER_ID).isNull(0)).isTrue();
    assertThat(column(inserted, FakeCluster.DYNAMIC_ID).stringAt(0)).isEqualTo("{}");
  }

  @Test
  void deletesNamedKeysWithoutReadingThem() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
    cluster.loaded = false;

    WriteResponse response = cluster.proxy().delete(CONTEXT, delete("id in [1, 2, 3]")).join();

    assertThat(response.deleted()).isEqualTo(3);
    assertThat(cluster.reads).isEmpty();
    long keys = cluster.bodies(Message.Delete.class).stream().mapToLong(d -> d.keys().size()).sum();
    assertThat(keys).isEqualTo(3);
    assertThat(cluster.bodies(Message.Delete.class))
        .allMatch(d -> d.partitionId().equals(Message.Delete.ALL_PARTITIONS));
  }

  @Test
  void deleteByFilterReadsAtFreshTimestamp() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.reader =
        request ->
            new ReadResponse.Rows(
                PrimaryKeys.of(4L, 9L), new ColumnBatch(2, Map.of()), FakeCluster.cost(request));

    cluster.loadedPartitions = cluster.meta.partitions().stream().map(each -> each.id()).toList();
    WriteResponse response = cluster.proxy().delete(CONTEXT, delete("n > 3")).join();

    ReadRequest.Query read = (ReadRequest.Query) cluster.reads.get(0);
    assertThat(read.guarantee().guaranteeTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS));
    assertThat(read.guarantee().readTs()).isEqualTo(new HybridTs(FakeCluster.FIRST_TS));
    assertThat(cluster.bodies(Message.Delete.class).get(0).keys())
        .isEqualTo(PrimaryKeys.of(4L, 9L));
    assertThat(response.deleted()).isEqualTo(2);
  }

  @Test
  void deleteRejectsInvalidFilterAndUnloadedCollection() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
    cluster.loaded = false;
    ProxyApi proxy = cluster.proxy();

    assertRejected(
        proxy.delete(CONTEXT, delete("")),
        ErrorCode.PARAMETER_INVALID,
        "delete plan can't be empty or always true : ");
    assertRejected(
        proxy.delete(CONTEXT, delete("id >")),
        ErrorCode.PARAMETER_INVALID,
        "failed to create delete plan: cannot parse expression: id >");
    assertRejected(
        proxy.delete(CONTEXT, delete("n > 3")),
        ErrorCode.COLLECTION_NOT_LOADED,
        "collection not loaded[collection=7]");
  }

  private static CallContext contextWithMemory(MemoryPool pool) {
    return new CallContext(
        Deadline.NONE,
        "test",
        false,
        "",
        Span.NONE,
        Cancellation.NONE,
        pool.open("the request"),
        CONTEXT.caller());
  }

  private static MemoryPool smallPool() {
    return new MemoryBudget(/* heapBytes= */ 16 << 20, /* offHeapBytes= */ 0)
        .pool(MemoryUse.REQUESTS);
  }

  private static FakeCluster withField(FieldSchema field) {
    return new FakeCluster(
        FakeCluster.collection(
            /* shards= */ 2,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField(),
                field)));
  }

  /// Returns a cluster whose field `t` adds a default of 60 KB to every row that omits it.
  private static FakeCluster withLongDefault() {
    return withField(
        new FieldSchema(
            new FieldId(102),
            "t",
            "",
            DataType.VARCHAR,
            /* elementType= */ null,
            FieldSchema.Flags.NONE,
            Map.of("max_length", "65535"),
            new FieldSchema.DefaultValue.Text("x".repeat(60_000))));
  }

  @Test
  void rejectsDefaultsThatCanNeverFitBeforeFillingThemIn() {
    FakeCluster cluster = withLongDefault();
    int rows = 50_000;

    CompletableFuture<WriteResponse> inserted =
        cluster
            .proxy()
            .insert(contextWithMemory(smallPool()), insert(rows, ids(range(rows)), vectors(rows)));
    CompletableFuture<WriteResponse> upserted =
        cluster
            .proxy()
            .upsert(
                contextWithMemory(smallPool()),
                upsert(/* partial= */ false, rows, ids(range(rows)), vectors(rows)));
    cluster.threads.pump();

    assertRejected(inserted, ErrorCode.MEMORY_LIMIT_EXCEEDED, MemoryBudget.SETTING);
    assertRejected(upserted, ErrorCode.MEMORY_LIMIT_EXCEEDED, MemoryBudget.SETTING);
    assertThat(cluster.appends).isEmpty();
  }

  @Test
  void waitsForTheMemoryOfDefaults() {
    FakeCluster cluster = withLongDefault();
    MemoryPool pool = smallPool();
    Reservation others = pool.open("other requests");
    others.grow(pool.limitBytes());

    CompletableFuture<WriteResponse> response =
        cluster.proxy().insert(contextWithMemory(pool), insert(20, ids(range(20)), vectors(20)));
    cluster.threads.pump();
    assertThat(response).isNotDone();

    others.close();
    assertThat(cluster.threads.await(response).inserted()).isEqualTo(20);
  }

  @Test
  void nullVectorsTakeNoMemory() {
    FakeCluster cluster =
        withField(
            FieldSchema.of(102, "w", DataType.FLOAT_VECTOR)
                .withTypeParams(Map.of("dim", "32768"))
                .withFlags(FieldSchema.Flags.NONE.nullable(true)));
    int rows = 50_000;

    WriteResponse response =
        cluster.threads.await(
            cluster
                .proxy()
                .insert(
                    contextWithMemory(smallPool()), insert(rows, ids(range(rows)), vectors(rows))));

    assertThat(response.inserted()).isEqualTo(rows);
  }

  @Test
  void backpressureOnOneOfTwoShardsIsNotRetriable() {
    FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 2));
    cluster.appendFailures.add(DbException.of(ErrorCode.RATE_LIMIT));

    assertRejected(
        cluster.proxy().insert(CONTEXT, insert(20, ids(range(20)), vectors(20))),
        ErrorCode.SERVICE_INTERNAL,
        "may have been inserted");
  }
}
