package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.gson.JsonArray;
import com.google.gson.JsonNull;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.ElanusExtension;
import io.milvus.response.QueryResultsWrapper;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.common.DataType;
import io.milvus.v2.common.IndexParam;
import io.milvus.v2.exception.MilvusClientException;
import io.milvus.v2.service.collection.request.AddFieldReq;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.collection.request.DescribeCollectionReq;
import io.milvus.v2.service.collection.request.DropCollectionReq;
import io.milvus.v2.service.collection.request.GetCollectionStatsReq;
import io.milvus.v2.service.collection.request.GetLoadStateReq;
import io.milvus.v2.service.collection.request.HasCollectionReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.collection.request.ReleaseCollectionReq;
import io.milvus.v2.service.collection.request.RenameCollectionReq;
import io.milvus.v2.service.collection.request.TruncateCollectionReq;
import io.milvus.v2.service.collection.response.DescribeCollectionResp;
import io.milvus.v2.service.index.request.CreateIndexReq;
import io.milvus.v2.service.index.request.DescribeIndexReq;
import io.milvus.v2.service.index.request.DropIndexReq;
import io.milvus.v2.service.index.request.ListIndexesReq;
import io.milvus.v2.service.index.response.DescribeIndexResp;
import io.milvus.v2.service.partition.request.CreatePartitionReq;
import io.milvus.v2.service.partition.request.DropPartitionReq;
import io.milvus.v2.service.partition.request.HasPartitionReq;
import io.milvus.v2.service.partition.request.ListPartitionsReq;
import io.milvus.v2.service.partition.request.ReleasePartitionsReq;
import io.milvus.v2.service.utility.request.AlterAliasReq;
import io.milvus.v2.service.utility.request.CreateAliasReq;
import io.milvus.v2.service.utility.request.DescribeAliasReq;
import io.milvus.v2.service.utility.request.DropAliasReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.utility.request.ListAliasesReq;
import io.milvus.v2.service.vector.request.DeleteReq;
import io.milvus.v2.service.vector.request.GetReq;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.QueryIteratorReq;
import io.milvus.v2.service.vector.request.QueryReq;
import io.milvus.v2.service.vector.request.SearchIteratorReqV2;
import io.milvus.v2.service.vector.request.SearchReq;
import io.milvus.v2.service.vector.request.UpsertReq;
import io.milvus.v2.service.vector.request.data.BaseVector;
import io.milvus.v2.service.vector.request.data.FloatVec;
import io.milvus.v2.service.vector.response.QueryResp;
import io.milvus.v2.service.vector.response.SearchResp;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the server through the official Java SDK. The tests share one server and use separate
/// collections.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
class JavaSdkIT {
  // Milvus's error codes.
  private static final int COLLECTION_NOT_FOUND = 100;
  private static final int COLLECTION_NOT_LOADED = 101;
  private static final int PARAMETER_INVALID = 1100;
  private static final int ALIAS_NOT_FOUND = 1600;

  @RegisterExtension static final ElanusExtension db = new ElanusExtension();

  private static MilvusClientV2 client;

  @BeforeAll
  static void connect() {
    client = SdkCalls.connect(db.uri());
  }

  @AfterAll
  static void disconnect() {
    client.close();
  }

  // Collections

  @Test
  void describesListsRenamesAndDropsCollections() {
    createEveryType("ddl", DataType.Int64, /* autoId= */ false);

    DescribeCollectionResp described = describe("ddl");
    assertThat(described.getFieldNames())
        .containsExactly(
            "id", "flag", "i8", "i16", "i32", "i64", "f", "d", "s", "j", "n", "e", "v");
    assertThat(described.getPrimaryFieldName()).isEqualTo("id");
    assertThat(described.getEnableDynamicField()).isTrue();
    assertThat(described.getAutoID()).isFalse();
    assertThat(described.getShardsNum()).isEqualTo(2);
    assertThat(described.getConsistencyLevel()).isEqualTo(ConsistencyLevel.STRONG);
    assertThat(described.getCollectionSchema().getField("s").getMaxLength()).isEqualTo(64);
    assertThat(described.getCollectionSchema().getField("v").getDimension()).isEqualTo(4);
    assertThat(described.getCollectionSchema().getField("n").getIsNullable()).isTrue();

    client.renameCollection(
        RenameCollectionReq.builder().collectionName("ddl").newCollectionName("ddl2").build());
    assertThat(hasCollection("ddl")).isFalse();
    assertThat(hasCollection("ddl2")).isTrue();
    assertThat(client.listCollections().getCollectionNames())
        .contains("ddl2")
        .doesNotContain("ddl");

    drop("ddl2");
    assertThat(hasCollection("ddl2")).isFalse();
    // As in Milvus, dropping a missing collection succeeds.
    drop("ddl2");
  }

  @Test
  void truncatedCollectionStaysLoadedAndWritable() {
    createEveryType("truncated", DataType.Int64, /* autoId= */ false);
    insert("truncated", List.of(everyType(1), everyType(2)));
    flush("truncated");
    insert("truncated", List.of(everyType(3)));
    assertThat(query("truncated", "id > 0", List.of("id"))).hasSize(3);

    client.truncateCollection(TruncateCollectionReq.builder().collectionName("truncated").build());

    assertThat(query("truncated", "id > 0", List.of("id"))).isEmpty();
    insert("truncated", List.of(everyType(2)));
    assertThat(query("truncated", "id > 0", List.of("id"))).hasSize(1);
    flush("truncated");
    assertThat(query("truncated", "id > 0", List.of("id"))).hasSize(1);
    drop("truncated");
  }

  @Test
  void roundTripsEveryFieldType() {
    createEveryType("types", DataType.Int64, /* autoId= */ false);
    JsonObject full = everyType(1);
    full.addProperty("n", 77);
    full.addProperty("e", "given");
    full.addProperty("extra", "dynamic");
    JsonObject sparse = everyType(2);
    sparse.add("n", JsonNull.INSTANCE);
    insert("types", List.of(full, sparse));

    assertTypes();
    flush("types");
    assertTypes();
    drop("types");
  }

  private static void assertTypes() {
    List<QueryResp.QueryResult> rows = query("types", "id in [1, 2]", List.of("*"));
    assertThat(rows).hasSize(2);
    Map<String, Object> first = entity(rows, 1L);
    assertThat(first)
        .containsEntry("flag", false)
        .containsEntry("i64", 1L << 40)
        .containsEntry("f", 1.5f)
        .containsEntry("d", 1.25)
        .containsEntry("s", "text 1")
        .containsEntry("n", 77L)
        .containsEntry("e", "given");
    assertThat(first.get("i8")).hasToString("1");
    assertThat(first.get("i16")).hasToString("-1");
    assertThat(first.get("i32")).hasToString("100000");
    assertThat(String.valueOf(first.get("j"))).contains("\"k\":1");
    assertThat(String.valueOf(first.get("extra"))).contains("dynamic");
    assertThat(first.get("v")).hasToString("[1.0, 0.0, 0.0, 0.0]");
    Map<String, Object> second = entity(rows, 2L);
    assertThat(second.get("n")).isNull();
    assertThat(second).containsEntry("e", "by default");
  }

  /// The counts follow from [#everyType] for rows 0 to 39. For example, `d` is `1.25 * id`, so its
  /// range matches rows 9 to 16.
  @Test
  void filtersByEveryTypeOfField() {
    createEveryType("filters", DataType.Int64, /* autoId= */ false);
    insert("filters", rows(0, 20));
    flush("filters");
    insert("filters", rows(20, 40));

    assertThat(SdkCalls.count(client, "filters", "flag == true")).isEqualTo(20);
    assertThat(SdkCalls.count(client, "filters", "i8 < 5")).isEqualTo(5);
    assertThat(SdkCalls.count(client, "filters", "i32 in [0, 100000, 200000]")).isEqualTo(3);
    assertThat(SdkCalls.count(client, "filters", "d > 10 and d <= 20")).isEqualTo(16 - 8);
    assertThat(SdkCalls.count(client, "filters", "s like \"text 3%\"")).isEqualTo(11);
    assertThat(SdkCalls.count(client, "filters", "j[\"k\"] >= 38")).isEqualTo(2);
    assertThat(SdkCalls.count(client, "filters", "n is null")).isEqualTo(40);
    assertThat(SdkCalls.count(client, "filters", "not (id > 3)")).isEqualTo(4);
    assertThat(query("filters", "id >= 0", List.of("id"), 5, 10)).hasSize(5);
    drop("filters");
  }

  @Test
  void supportsVarCharPrimaryKey() {
    createEveryType("text_key", DataType.VarChar, /* autoId= */ false);
    List<JsonObject> rows = new ArrayList<>();
    for (int i = 0; i < 5; i++) {
      JsonObject row = everyType(i);
      row.addProperty("id", "key " + i);
      rows.add(row);
    }
    assertThat(insert("text_key", rows))
        .containsExactly("key 0", "key 1", "key 2", "key 3", "key 4");
    assertThat(
            client
                .get(GetReq.builder().collectionName("text_key").ids(List.of("key 3")).build())
                .getGetResults())
        .hasSize(1);
    client.delete(
        DeleteReq.builder().collectionName("text_key").ids(List.of("key 3", "key 9")).build());
    assertThat(SdkCalls.count(client, "text_key", "")).isEqualTo(4);
    assertThat(SdkCalls.nearest(client, "text_key", new float[] {4, 0, 0, 0}, 1))
        .containsExactly("key 4");
    drop("text_key");
  }

  @Test
  void generatesAutoIds() {
    createEveryType("auto", DataType.Int64, /* autoId= */ true);
    List<JsonObject> rows = rows(0, 10);
    rows.forEach(row -> row.remove("id"));
    List<Object> keys = insert("auto", rows);
    assertThat(new TreeSet<>(keys)).hasSize(10);
    assertThat(
            client.get(GetReq.builder().collectionName("auto").ids(keys).build()).getGetResults())
        .hasSize(10);
    drop("auto");
  }

  // Writes and reads

  @Test
  void upsertReplacesAndDeleteRemoves() {
    SdkCalls.createAndLoadCollection(client, "writes", /* dim= */ 2);
    insert("writes", points(0, 100));
    client.upsert(
        UpsertReq.builder()
            .collectionName("writes")
            .data(
                List.of(
                    SdkCalls.row(5, 1, new float[] {500, 0}),
                    SdkCalls.row(200, 1, new float[] {200, 0})))
            .build());
    assertThat(SdkCalls.count(client, "writes", "")).isEqualTo(101);
    assertThat(SdkCalls.count(client, "writes", "ver == 1")).isEqualTo(2);
    assertThat(SdkCalls.nearest(client, "writes", new float[] {500, 0}, 1)).containsExactly(5L);

    flush("writes");
    client.delete(DeleteReq.builder().collectionName("writes").filter("id < 50").build());
    assertThat(SdkCalls.count(client, "writes", "")).isEqualTo(51);
    assertThat(SdkCalls.nearest(client, "writes", new float[] {49, 0}, 2))
        .containsExactly(50L, 51L);
    client.delete(DeleteReq.builder().collectionName("writes").ids(List.of(50L)).build());
    assertThat(SdkCalls.nearest(client, "writes", new float[] {49, 0}, 1)).containsExactly(51L);
    flush("writes");
    assertThat(SdkCalls.count(client, "writes", "")).isEqualTo(50);
    drop("writes");
  }

  @Test
  void searchesByRangeOffsetAndSeveralVectors() {
    SdkCalls.createAndLoadCollection(client, "searches", /* dim= */ 2);
    insert("searches", points(0, 1500));
    flush("searches");
    insert("searches", points(1500, 1600));

    SearchResp several =
        client.search(
            searchOf("searches", new float[] {3, 0}, new float[] {1550, 0})
                .limit(3)
                .filter("id % 2 == 0")
                .outputFields(List.of("ver"))
                .build());
    assertThat(several.getSearchResults()).hasSize(2);
    assertThat(ids(several, 0)).hasSize(3).contains(2L, 4L);
    assertThat(ids(several, 1)).startsWith(1550L).contains(1548L, 1552L);
    assertThat(several.getSearchResults().getFirst().getFirst().getEntity())
        .containsEntry("ver", 0L);

    SearchResp offset =
        client.search(searchOf("searches", new float[] {0, 0}).offset(5).limit(3).build());
    assertThat(ids(offset, 0)).containsExactly(5L, 6L, 7L);

    // L2 scores are squared distances; the lower bound is included, the radius is not.
    SearchResp range =
        client.search(
            searchOf("searches", new float[] {0, 0})
                .limit(100)
                .searchParams(Map.of("radius", 25.0, "range_filter", 4.0))
                .build());
    assertThat(ids(range, 0)).containsExactly(2L, 3L, 4L);
    drop("searches");
  }

  @Test
  void iteratesOverQueriesAndSearches() {
    SdkCalls.createAndLoadCollection(client, "iterators", /* dim= */ 2);
    insert("iterators", points(0, 300));

    var queries =
        client.queryIterator(
            QueryIteratorReq.builder()
                .collectionName("iterators")
                .expr("id >= 100")
                .outputFields(List.of("id", "ver"))
                .batchSize(64)
                .build());
    List<Object> queried = new ArrayList<>();
    for (var batch = queries.next(); !batch.isEmpty(); batch = queries.next()) {
      assertThat(batch).hasSizeLessThanOrEqualTo(64);
      for (QueryResultsWrapper.RowRecord row : batch) {
        queried.add(row.get("id"));
      }
    }
    queries.close();
    assertThat(new TreeSet<>(queried)).hasSize(200);
    assertThat(queried).hasSize(200);

    var searches =
        client.searchIteratorV2(
            SearchIteratorReqV2.builder()
                .collectionName("iterators")
                .vectorFieldName("v")
                .vectors(List.of(new FloatVec(new float[] {0, 0})))
                .metricType(IndexParam.MetricType.L2)
                .batchSize(50)
                .limit(120)
                .build());
    List<Object> searched = new ArrayList<>();
    for (var batch = searches.next(); !batch.isEmpty(); batch = searches.next()) {
      batch.forEach(hit -> searched.add(hit.getId()));
    }
    searches.close();
    assertThat(searched).hasSize(120).startsWith(0L, 1L, 2L).endsWith(118L, 119L);
    drop("iterators");
  }

  @ParameterizedTest
  @EnumSource(
      value = ConsistencyLevel.class,
      names = {"STRONG", "BOUNDED", "SESSION", "EVENTUALLY"})
  void readsAtEveryConsistencyLevel(ConsistencyLevel level) {
    String name = "level_" + level;
    SdkCalls.createAndLoadCollection(client, name, /* dim= */ 2);
    insert(name, points(0, 10));
    // After a Strong read has seen the rows, weaker reads on the same server must see them too.
    assertThat(SdkCalls.count(client, name, "")).isEqualTo(10);
    SearchResp found =
        client.search(searchOf(name, new float[] {4, 0}).limit(1).consistencyLevel(level).build());
    assertThat(ids(found, 0)).containsExactly(4L);
    drop(name);
  }

  // Partitions, aliases, load, indexes

  @Test
  void partitionsIsolateRows() {
    SdkCalls.createAndLoadCollection(client, "parts", /* dim= */ 2);
    client.createPartition(
        CreatePartitionReq.builder().collectionName("parts").partitionName("p1").build());
    assertThat(client.listPartitions(ListPartitionsReq.builder().collectionName("parts").build()))
        .containsExactlyInAnyOrder("_default", "p1");
    insert("parts", points(0, 10));
    client.insert(
        InsertReq.builder()
            .collectionName("parts")
            .partitionName("p1")
            .data(points(10, 15))
            .build());

    assertThat(SdkCalls.count(client, "parts", "")).isEqualTo(15);
    SearchResp inside =
        client.search(
            searchOf("parts", new float[] {0, 0}).partitionNames(List.of("p1")).limit(2).build());
    assertThat(ids(inside, 0)).containsExactly(10L, 11L);

    client.releasePartitions(
        ReleasePartitionsReq.builder()
            .collectionName("parts")
            .partitionNames(List.of("p1"))
            .build());
    client.dropPartition(
        DropPartitionReq.builder().collectionName("parts").partitionName("p1").build());
    assertThat(
            client.hasPartition(
                HasPartitionReq.builder().collectionName("parts").partitionName("p1").build()))
        .isFalse();
    assertThat(SdkCalls.count(client, "parts", "")).isEqualTo(10);
    drop("parts");
  }

  @Test
  void resolvesAliases() {
    SdkCalls.createAndLoadCollection(client, "alias_a", /* dim= */ 2);
    SdkCalls.createAndLoadCollection(client, "alias_b", /* dim= */ 2);
    insert("alias_b", points(0, 3));
    client.createAlias(CreateAliasReq.builder().collectionName("alias_a").alias("current").build());
    assertThat(SdkCalls.count(client, "current", "")).isZero();
    assertThat(
            client
                .describeAlias(DescribeAliasReq.builder().alias("current").build())
                .getCollectionName())
        .isEqualTo("alias_a");
    client.alterAlias(AlterAliasReq.builder().collectionName("alias_b").alias("current").build());
    assertThat(SdkCalls.count(client, "current", "")).isEqualTo(3);
    assertThat(
            client
                .listAliases(ListAliasesReq.builder().collectionName("alias_b").build())
                .getAlias())
        .containsExactly("current");
    client.dropAlias(DropAliasReq.builder().alias("current").build());
    assertFails(() -> SdkCalls.count(client, "current", ""), COLLECTION_NOT_FOUND, "current");
    drop("alias_a");
    drop("alias_b");
  }

  @Test
  void releasedCollectionIsReadableAfterReload() {
    SdkCalls.createAndLoadCollection(client, "loads", /* dim= */ 2);
    insert("loads", points(0, 10));
    assertThat(isLoaded("loads")).isTrue();
    client.releaseCollection(ReleaseCollectionReq.builder().collectionName("loads").build());
    assertThat(isLoaded("loads")).isFalse();
    assertFails(
        () -> SdkCalls.nearest(client, "loads", new float[] {1, 0}, 1),
        COLLECTION_NOT_LOADED,
        "not loaded");
    insert("loads", points(10, 20));
    client.loadCollection(LoadCollectionReq.builder().collectionName("loads").build());
    assertThat(SdkCalls.count(client, "loads", "")).isEqualTo(20);
    drop("loads");
  }

  @Test
  void indexesAreCreatedDescribedAndDropped() {
    createEveryType("indexes", DataType.Int64, /* autoId= */ false);
    insert("indexes", rows(0, 30));
    flush("indexes");
    assertThat(
            client
                .getCollectionStats(
                    GetCollectionStatsReq.builder().collectionName("indexes").build())
                .getNumOfEntities())
        .isEqualTo(30);
    client.createIndex(
        CreateIndexReq.builder()
            .collectionName("indexes")
            .indexParams(
                List.of(
                    IndexParam.builder()
                        .fieldName("i64")
                        .indexName("by_i64")
                        .indexType(IndexParam.IndexType.STL_SORT)
                        .build()))
            .build());
    assertThat(client.listIndexes(ListIndexesReq.builder().collectionName("indexes").build()))
        .containsExactlyInAnyOrder("v", "by_i64");
    DescribeIndexResp.IndexDesc vector =
        client
            .describeIndex(
                DescribeIndexReq.builder().collectionName("indexes").fieldName("v").build())
            .getIndexDescByFieldName("v");
    assertThat(vector.getIndexType()).isEqualTo(IndexParam.IndexType.HNSW);
    assertThat(vector.getMetricType()).isEqualTo(IndexParam.MetricType.L2);
    assertThat(vector.getTotalRows()).isEqualTo(30);

    client.dropIndex(DropIndexReq.builder().collectionName("indexes").indexName("by_i64").build());
    assertThat(client.listIndexes(ListIndexesReq.builder().collectionName("indexes").build()))
        .containsExactly("v");
    assertFails(
        () ->
            client.dropIndex(
                DropIndexReq.builder().collectionName("indexes").indexName("v").build()),
        PARAMETER_INVALID,
        "loaded");
    drop("indexes");
  }

  // Errors

  @Test
  void returnsMilvusErrorCodes() {
    SdkCalls.createAndLoadCollection(client, "mistakes", /* dim= */ 2);
    assertFails(() -> describe("nowhere"), COLLECTION_NOT_FOUND, "nowhere");
    assertFails(() -> insert("nowhere", points(0, 1)), COLLECTION_NOT_FOUND, "nowhere");
    assertFails(() -> query("mistakes", "idd == 1", List.of("id")), PARAMETER_INVALID, "idd");
    assertFails(() -> query("mistakes", "id ==", List.of("id")), PARAMETER_INVALID, "");
    assertFails(
        () -> client.search(searchOf("mistakes", new float[] {1, 2, 3}).limit(1).build()),
        PARAMETER_INVALID,
        "dim");
    assertFails(
        () -> client.search(searchOf("mistakes", new float[] {1, 2}).limit(20_000).build()),
        PARAMETER_INVALID,
        "16384");
    assertFails(
        () ->
            client.search(
                searchOf("mistakes", new float[] {1, 2})
                    .partitionNames(List.of("p9"))
                    .limit(1)
                    .build()),
        PARAMETER_INVALID,
        "p9");
    assertFails(
        () -> query("mistakes", "id > 0", List.of("id", "nothing")), PARAMETER_INVALID, "nothing");
    assertFails(
        () -> client.describeAlias(DescribeAliasReq.builder().alias("no_alias").build()),
        ALIAS_NOT_FOUND,
        "no_alias");
    assertFails(
        () ->
            client.createCollection(
                CreateCollectionReq.builder().collectionName("1bad name").dimension(2).build()),
        PARAMETER_INVALID,
        "");
    drop("mistakes");
  }

  // Helpers

  /// Creates and loads a collection with a field of each basic scalar type. `n` is nullable, and
  /// `e` has a default value.
  private static void createEveryType(String name, DataType keyType, boolean autoId) {
    var schema = CreateCollectionReq.CollectionSchema.builder().enableDynamicField(true).build();
    var key = AddFieldReq.builder().fieldName("id").dataType(keyType).isPrimaryKey(true);
    schema.addField((keyType == DataType.VarChar ? key.maxLength(32) : key).autoID(autoId).build());
    List<Map.Entry<String, DataType>> plain =
        List.of(
            Map.entry("flag", DataType.Bool),
            Map.entry("i8", DataType.Int8),
            Map.entry("i16", DataType.Int16),
            Map.entry("i32", DataType.Int32),
            Map.entry("i64", DataType.Int64),
            Map.entry("f", DataType.Float),
            Map.entry("d", DataType.Double));
    for (Map.Entry<String, DataType> field : plain) {
      schema.addField(
          AddFieldReq.builder().fieldName(field.getKey()).dataType(field.getValue()).build());
    }
    schema.addField(
        AddFieldReq.builder().fieldName("s").dataType(DataType.VarChar).maxLength(64).build());
    schema.addField(AddFieldReq.builder().fieldName("j").dataType(DataType.JSON).build());
    schema.addField(
        AddFieldReq.builder().fieldName("n").dataType(DataType.Int64).isNullable(true).build());
    schema.addField(
        AddFieldReq.builder()
            .fieldName("e")
            .dataType(DataType.VarChar)
            .maxLength(16)
            .defaultValue("by default")
            .build());
    schema.addField(
        AddFieldReq.builder().fieldName("v").dataType(DataType.FloatVector).dimension(4).build());
    client.createCollection(
        CreateCollectionReq.builder()
            .collectionName(name)
            .collectionSchema(schema)
            .numShards(2)
            .consistencyLevel(ConsistencyLevel.STRONG)
            .indexParams(
                List.of(
                    IndexParam.builder()
                        .fieldName("v")
                        .indexType(IndexParam.IndexType.HNSW)
                        .metricType(IndexParam.MetricType.L2)
                        .extraParams(Map.of("M", 8, "efConstruction", 64))
                        .build()))
            .build());
    client.loadCollection(LoadCollectionReq.builder().collectionName(name).build());
  }

  private static JsonObject everyType(int i) {
    JsonObject row = new JsonObject();
    row.addProperty("id", i);
    row.addProperty("flag", i % 2 == 0);
    row.addProperty("i8", i);
    row.addProperty("i16", -i);
    row.addProperty("i32", i * 100_000);
    row.addProperty("i64", (long) i << 40);
    row.addProperty("f", i * 1.5f);
    row.addProperty("d", i * 1.25);
    row.addProperty("s", "text " + i);
    row.add("j", JsonParser.parseString("{\"k\":" + i + ",\"list\":[1,2]}"));
    JsonArray vector = new JsonArray();
    for (float value : new float[] {i, 0, 0, 0}) {
      vector.add(value);
    }
    row.add("v", vector);
    return row;
  }

  private static List<JsonObject> rows(int from, int to) {
    List<JsonObject> rows = new ArrayList<>();
    for (int i = from; i < to; i++) {
      rows.add(everyType(i));
    }
    return rows;
  }

  /// Returns rows for [SdkCalls#createAndLoadCollection] with IDs in `[from, to)` and the vector
  /// `(id, 0)`.
  private static List<JsonObject> points(int from, int to) {
    List<JsonObject> rows = new ArrayList<>();
    for (int i = from; i < to; i++) {
      rows.add(SdkCalls.row(i, 0, new float[] {i, 0}));
    }
    return rows;
  }

  private static List<Object> insert(String name, List<JsonObject> rows) {
    return client
        .insert(InsertReq.builder().collectionName(name).data(rows).build())
        .getPrimaryKeys();
  }

  private static void flush(String name) {
    client.flush(FlushReq.builder().collectionNames(List.of(name)).build());
  }

  private static List<QueryResp.QueryResult> query(
      String name, String filter, List<String> fields) {
    return query(name, filter, fields, 100, 0);
  }

  private static List<QueryResp.QueryResult> query(
      String name, String filter, List<String> fields, long limit, long offset) {
    return client
        .query(
            QueryReq.builder()
                .collectionName(name)
                .filter(filter)
                .outputFields(fields)
                .limit(limit)
                .offset(offset)
                .build())
        .getQueryResults();
  }

  private static Map<String, Object> entity(List<QueryResp.QueryResult> rows, long id) {
    return rows.stream()
        .map(QueryResp.QueryResult::getEntity)
        .filter(row -> Objects.equals(row.get("id"), id))
        .findFirst()
        .orElseThrow();
  }

  private static SearchReq.SearchReqBuilder searchOf(String name, float[]... vectors) {
    var data = new ArrayList<BaseVector>();
    for (float[] vector : vectors) {
      data.add(new FloatVec(vector));
    }
    return SearchReq.builder()
        .collectionName(name)
        .annsField("v")
        .data(data)
        .consistencyLevel(ConsistencyLevel.STRONG);
  }

  private static List<Object> ids(SearchResp response, int query) {
    return response.getSearchResults().get(query).stream()
        .map(SearchResp.SearchResult::getId)
        .toList();
  }

  private static DescribeCollectionResp describe(String name) {
    return client.describeCollection(DescribeCollectionReq.builder().collectionName(name).build());
  }

  private static boolean hasCollection(String name) {
    return client.hasCollection(HasCollectionReq.builder().collectionName(name).build());
  }

  private static boolean isLoaded(String name) {
    return client.getLoadState(GetLoadStateReq.builder().collectionName(name).build());
  }

  private static void drop(String name) {
    client.dropCollection(DropCollectionReq.builder().collectionName(name).build());
  }

  private static void assertFails(ThrowingCallable call, int code, String fragment) {
    MilvusClientException error = catchThrowableOfType(MilvusClientException.class, call);
    assertThat(error).as("a failure with code %s about '%s'", code, fragment).isNotNull();
    assertThat(error.getServerErrCode()).as(error.getMessage()).isEqualTo(code);
    assertThat(error.getMessage()).contains(fragment);
  }
}
