package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.NUMBER_FIELD;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.SegmentStats;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.DatabaseId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DataCoordService.CompactionStatus;
import io.elanus.wire.service.DataCoordService.FindCompaction;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests which segments are compacted after schema changes.
final class SchemaCompactionTest {
  private static final int FULL = 1_000_000;
  private static final int FINISHED = 3;
  private static final int FAILED = 4;

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final DbException tooLarge =
      DbException.withMessageSuffix(ErrorCode.MEMORY_LIMIT_EXCEEDED, "a long text");

  private CollectionSchema schema() {
    return fixture.collection().schema();
  }

  private void alter(CollectionSchema schema) {
    CollectionMeta after = fixture.collection().withSchema(schema);
    fixture.catalog.collections.put(COLLECTION_ID, after);
    fixture.dataCoord.collectionAltered(after);
  }

  private CollectionSchema with(String name) {
    List<FieldSchema> fields = new ArrayList<>(schema().fields());
    fields.add(FieldSchema.of(schema().nextFieldId().value(), name, DataType.INT64));
    return schema().nextVersion(fields, List.of(), schema().functions());
  }

  private CollectionSchema without(String name) {
    return schema()
        .nextVersion(
            schema().fields().stream().filter(field -> !field.name().equals(name)).toList(),
            List.of(),
            List.of());
  }

  /// Each step of a backfill waits for a flush, whose end the fake WAL never reports.
  private void completeLaterFlushes() {
    fixture.checkpoint(SHARD_0, fixture.wal.lastTick + 100_000);
  }

  private void addFunction(FunctionType type) {
    FunctionSchema function =
        new FunctionSchema(100, "f", "", type, List.of("text"), List.of("num"), Map.of());
    alter(
        schema()
            .nextVersion(
                schema().fields(), List.of(), List.of(function.since(schema().version() + 1))));
  }

  private void flush(long id, int rows, CollectionSchema schema) {
    SegmentStats stats = DataCoordFixture.stats(id, rows);
    fixture.flush(
        id,
        new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0),
        new SegmentStats(
            rows,
            stats.sizeBytes(),
            stats.minTs(),
            stats.maxTs(),
            schema.version(),
            List.of(),
            /* backfilledRows= */ 0,
            SegmentStats.StoredFields.of(schema)));
  }

  private long compact() {
    return fixture
        .await(
            fixture.dataCoord.compact(
                CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.DEFAULT)))
        .compactionId();
  }

  private CompactionStatus status(long job) {
    return fixture.await(fixture.dataCoord.compactionStatus(CONTEXT, new FindCompaction(job)));
  }

  @Test
  void rewritesOnceAndOnlyTheSegmentsThatStoreADroppedField() {
    flush(1, FULL, schema());
    alter(with("extra"));
    flush(2, FULL, schema());
    alter(without("extra"));
    alter(with("extra"));
    flush(3, FULL, schema());

    fixture.threads.advance(Duration.ofHours(1));

    assertThat(fixture.liveIds()).hasSize(3).contains(1L, 3L).doesNotContain(2L);
    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void backlogOfOneCollectionDoesNotStopTheCompactionsOfAnother() {
    fixture.dataNode.autoComplete = false;
    for (int id = 20_000; id < 30_000; id++) {
      flush(id, FULL, schema());
    }
    alter(without("num"));
    fixture.threads.advance(Duration.ofSeconds(10));

    CollectionId other = new CollectionId(2);
    VChannel shard = VChannel.of(SHARD_0.pchannel(), other, 0);
    fixture.catalog.collections.put(
        other,
        new CollectionMeta(
            new CollectionMeta.Owner(new DatabaseId(2), "other", other),
            schema(),
            List.of(shard),
            fixture.collection().partitions(),
            fixture.collection().options(),
            HybridTs.ZERO,
            HybridTs.ZERO));
    for (int id = 1; id <= 4; id++) {
      fixture.flush(
          id, new SegmentMeta.Location(other, PARTITION_1, shard), DataCoordFixture.stats(id, 100));
    }
    fixture.threads.advance(Duration.ofSeconds(20));

    assertThat(fixture.dataNode.compactions)
        .extracting(call -> call.request().collection().id())
        .containsExactly(COLLECTION_ID, other);
  }

  @Test
  void rewritesMoreSegmentsThanItQueues() {
    for (int id = 1; id <= 1030; id++) {
      flush(id, FULL, schema());
    }

    alter(without("num"));
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveIds()).hasSize(1030).allMatch(id -> id > 1030);
  }

  @Test
  void findsADroppedFieldAfterARestart() {
    flush(1, FULL, schema());
    alter(with("extra"));
    fixture.threads.advance(Duration.ofHours(1));
    assertThat(fixture.dataNode.tasksStarted).isZero();

    fixture.catalog.collections.put(COLLECTION_ID, fixture.collection().withSchema(without("num")));
    fixture.restart();
    fixture.threads.advance(Duration.ofHours(1));

    assertThat(fixture.dataNode.tasksStarted).isOne();
  }

  @Test
  void manualCompactionWaitsForOneThatStartedBeforeTheDrop() {
    fixture.dataNode.autoComplete = false;
    for (int id = 1; id <= 4; id++) {
      flush(id, /* rows= */ 100, schema());
    }
    fixture.threads.advance(Duration.ofSeconds(10));
    alter(without("num"));

    long job = compact();
    assertThat(status(job).completed()).isFalse();
    fixture.dataNode.autoComplete = true;
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.threads.pump();

    assertThat(status(job).completed()).isTrue();
    assertThat(fixture.liveSegments())
        .extracting(segment -> segment.stats().schemaVersion())
        .containsExactly(schema().version());
  }

  @Test
  void mergesSegmentsOfDifferentVersions() {
    for (int id = 1; id <= 4; id++) {
      flush(id, /* rows= */ 100, schema());
      alter(with("added" + id));
    }

    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments()).hasSize(1);
  }

  @Test
  void doesNotMergeASegmentThatAwaitsABackfillWithOthers() {
    flush(1, /* rows= */ 100, schema());
    addFunction(FunctionType.TEXT_EMBEDDING);
    flush(2, /* rows= */ 100, schema());
    alter(with("extra"));
    flush(3, /* rows= */ 100, schema());
    completeLaterFlushes();

    long job = compact();
    fixture.threads.pump();

    assertThat(status(job).merges())
        .extracting(merge -> merge.sources().size())
        .containsExactlyInAnyOrder(1, 2);
  }

  @Test
  void reclaimsTheOutputOfAFunctionWhoseBackfillWasRejected() {
    flush(1, FULL, schema());
    completeLaterFlushes();
    fixture.dataNode.failure = DbException.invalid("the model rejects a text");
    addFunction(FunctionType.TEXT_EMBEDDING);
    fixture.threads.advance(Duration.ofMinutes(1));
    fixture.dataNode.failure = null;

    alter(without("num"));
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveIds()).hasSize(1).doesNotContain(1L);
  }

  @Test
  void reportsAFailedRewriteOnTheIndexOfTheAddedFunction() {
    flush(1, FULL, schema());
    fixture.createIndex(7, NUMBER_FIELD, "INVERTED");
    fixture.threads.advance(Duration.ofMinutes(1));
    fixture.dataNode.failure = tooLarge;
    addFunction(FunctionType.BM25);
    assertThat(fixture.indexStatus().state()).as("reads compute the output").isEqualTo(FINISHED);

    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.indexStatus().state()).isEqualTo(FAILED);
    assertThat(fixture.indexStatus().failReason()).contains("a long text");

    fixture.dataNode.failure = null;
    compact();
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.indexStatus().state()).isEqualTo(FINISHED);
  }

  @Test
  void retriesACompactionThatFailsAfterItsFunctionWasDropped() {
    flush(1, FULL, schema());
    fixture.dataNode.autoComplete = false;
    addFunction(FunctionType.BM25);
    fixture.threads.advance(Duration.ofSeconds(10));
    alter(without("num"));
    fixture.threads.pump();

    fixture.dataNode.failure = tooLarge;
    fixture.dataNode.finish(fixture.dataNode.compactions.getFirst());
    fixture.dataNode.failure = null;
    fixture.dataNode.autoComplete = true;
    fixture.threads.advance(Duration.ofMinutes(10));

    assertThat(fixture.liveIds()).hasSize(1).doesNotContain(1L);
  }

  @Test
  void leavesSegmentsThatAreAheadOfTheCatalogUntilItCatchesUp() {
    CollectionSchema next = with("extra");
    for (int id = 1; id <= 4; id++) {
      flush(id, /* rows= */ 100, next);
    }
    compact();
    fixture.threads.advance(Duration.ofMinutes(1));
    assertThat(fixture.dataNode.tasksStarted).isZero();

    alter(next);
    fixture.threads.advance(Duration.ofMinutes(1));

    assertThat(fixture.liveSegments()).hasSize(1);
  }
}
