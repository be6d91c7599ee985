package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import io.elanus.it.support.RestClient;
import io.elanus.it.support.SdkCalls;
import io.elanus.server.embedded.ElanusExtension;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.common.DataType;
import io.milvus.v2.common.IndexParam;
import io.milvus.v2.service.collection.request.AddFieldReq;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.utility.request.FlushReq;
import io.milvus.v2.service.vector.request.InsertReq;
import io.milvus.v2.service.vector.request.SearchReq;
import io.milvus.v2.service.vector.request.data.FloatVec;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/// Compares grouping and reranking searches with brute-force results, over several shards with
/// growing and sealed segments.
@Timeout(value = 240, unit = TimeUnit.SECONDS)
class RankingIT {
  @RegisterExtension static final ElanusExtension db = new ElanusExtension();
  private static final String NAME = "groups";
  private static final int DIM = 4;

  /// An inserted row. `doc` is stored in the dynamic field.
  private record Row(long id, float[] vector, String text, long doc, long num) {
    double distance(float[] query) {
      double sum = 0;
      for (int d = 0; d < DIM; d++) {
        sum += Math.pow((double) vector[d] - query[d], 2);
      }
      return sum;
    }
  }

  private static final List<Row> ROWS = new ArrayList<>();
  private static MilvusClientV2 client;

  @BeforeAll
  static void fill() {
    client = SdkCalls.connect(db.uri());
    var schema = CreateCollectionReq.CollectionSchema.builder().enableDynamicField(true).build();
    schema.addField(
        AddFieldReq.builder().fieldName("id").dataType(DataType.Int64).isPrimaryKey(true).build());
    schema.addField(
        AddFieldReq.builder().fieldName("v").dataType(DataType.FloatVector).dimension(DIM).build());
    schema.addField(
        AddFieldReq.builder()
            .fieldName("text")
            .dataType(DataType.VarChar)
            .maxLength(20)
            .isNullable(true)
            .build());
    schema.addField(AddFieldReq.builder().fieldName("num").dataType(DataType.Int64).build());
    client.createCollection(
        CreateCollectionReq.builder()
            .collectionName(NAME)
            .collectionSchema(schema)
            .numShards(3)
            .consistencyLevel(ConsistencyLevel.STRONG)
            .indexParams(
                List.of(
                    IndexParam.builder()
                        .fieldName("v")
                        .indexType(IndexParam.IndexType.FLAT)
                        .metricType(IndexParam.MetricType.L2)
                        .build()))
            .build());
    client.loadCollection(LoadCollectionReq.builder().collectionName(NAME).build());
    Random random = new Random(11);
    for (int batch = 0; batch < 3; batch++) {
      List<JsonObject> data = new ArrayList<>();
      for (int i = 0; i < 700; i++) {
        data.add(row(random));
      }
      client.insert(InsertReq.builder().collectionName(NAME).data(data).build());
      if (batch < 2) {
        client.flush(FlushReq.builder().collectionNames(List.of(NAME)).build());
      }
    }
  }

  /// Generates and records a row. About seven in eight belong to group 0, so the other groups are
  /// easy to miss. Each group has its own region of the vector space, and group 3 has a null
  /// `text`.
  private static JsonObject row(Random random) {
    int group = random.nextInt(8) == 0 ? random.nextInt(12) : 0;
    float[] vector = new float[DIM];
    JsonArray elements = new JsonArray();
    for (int d = 0; d < DIM; d++) {
      vector[d] = random.nextFloat() + group;
      elements.add(vector[d]);
    }
    String text = group == 3 ? "" : "t" + group;
    Row row = new Row(ROWS.size(), vector, text, random.nextInt(5), random.nextInt(100));
    ROWS.add(row);
    JsonObject json = new JsonObject();
    json.addProperty("id", row.id);
    json.add("v", elements);
    if (!row.text.isEmpty()) {
      json.addProperty("text", row.text);
    }
    json.addProperty("doc", row.doc);
    json.addProperty("num", row.num);
    return json;
  }

  @AfterAll
  static void disconnect() {
    client.close();
  }

  /// Returns the ids of a brute-force grouping search: the best `size` rows of each of `limit`
  /// groups, after skipping `offset` groups.
  private static List<Long> expected(
      float[] query, Function<Row, Object> group, int offset, int limit, int size) {
    List<Row> rows = new ArrayList<>(ROWS);
    rows.sort(Comparator.comparingDouble(row -> row.distance(query)));
    Map<Object, List<Long>> groups = new LinkedHashMap<>();
    rows.forEach(
        row -> groups.computeIfAbsent(group.apply(row), g -> new ArrayList<>()).add(row.id));
    return groups.values().stream()
        .skip(offset)
        .limit(limit)
        .flatMap(ids -> ids.stream().limit(size))
        .toList();
  }

  private static List<Long> groupedSearch(
      float[] query, String field, int offset, int limit, int size) {
    return client
        .search(
            SearchReq.builder()
                .collectionName(NAME)
                .annsField("v")
                .data(List.of(new FloatVec(query)))
                .limit(limit)
                .offset(offset)
                .groupByFieldName(field)
                .groupSize(size)
                .strictGroupSize(true)
                .build())
        .getSearchResults()
        .getFirst()
        .stream()
        .map(hit -> (Long) hit.getId())
        .toList();
  }

  @Test
  void groupsContainBestRowsAcrossSegments() {
    Random random = new Random(12);
    for (int i = 0; i < 20; i++) {
      float[] query = new float[DIM];
      for (int d = 0; d < DIM; d++) {
        query[d] = 6 * random.nextFloat();
      }
      int offset = random.nextInt(3);
      int limit = 1 + random.nextInt(12);
      int size = 1 + random.nextInt(5);

      assertThat(groupedSearch(query, "text", offset, limit, size))
          .isEqualTo(expected(query, Row::text, offset, limit, size));
      assertThat(groupedSearch(query, "doc", offset, limit, size))
          .isEqualTo(expected(query, Row::doc, offset, limit, size));
    }
  }

  /// Searches over REST with the given request members and returns the IDs of the hits.
  private static List<Long> restSearch(String members) {
    try (RestClient rest = new RestClient(db.uri())) {
      String search =
          "{'collectionName':'groups','annsField':'v','consistencyLevel':'Strong'," + members + "}";
      List<Long> ids = new ArrayList<>();
      rest.rows("entities/search", JsonParser.parseString(search))
          .forEach(row -> ids.add(row.getAsJsonObject().get("id").getAsLong()));
      return ids;
    }
  }

  @Test
  void supportsGroupingOverRest() {
    assertThat(restSearch("'data':[[0,0,0,0]],'limit':4,'groupingField':'text','groupSize':2"))
        .isEqualTo(expected(new float[DIM], Row::text, 0, 4, 2));
  }

  private static String function(String params) {
    return "'functionScore':{'functions':[{'name':'f','type':'Rerank','inputFieldNames':"
        + params
        + "}]}";
  }

  /// The expected score is the L2 distance mapped to (0, 1], times a Gaussian of `num` with origin
  /// 50, offset 5, scale 10 and decay 0.3. The candidates are the 40 nearest rows.
  @Test
  void appliesGaussianDecay() {
    float[] query = new float[DIM];
    List<Long> expected =
        ROWS.stream()
            .sorted(Comparator.comparingDouble(row -> row.distance(query)))
            .limit(40)
            .sorted(
                Comparator.comparingDouble(row -> {
                  double deviation = Math.max(0, Math.abs(row.num - 50) - 5);
                  double score = 1 - 2 * Math.atan(row.distance(query)) / Math.PI;
                  return -score * Math.exp(Math.log(0.3) * deviation * deviation / 100);
                }))
            .skip(10)
            .map(Row::id)
            .toList();

    List<Long> found =
        restSearch(
            "'data':[[0,0,0,0]],'limit':30,'offset':10,'searchParams':{'elanus.candidates':40},"
                + function(
                    "['num'],'params':{'reranker':'decay','function':'gauss','origin':50,"
                        + "'scale':10,'offset':5,'decay':0.3}"));

    assertThat(found).isEqualTo(expected);
  }

  @Test
  void boostsRowsMatchingFilter() {
    float[] query = new float[DIM];
    List<Long> expected =
        ROWS.stream()
            .sorted(
                Comparator.comparingDouble(row -> row.distance(query) * (row.num < 20 ? 0.25 : 1)))
            .map(Row::id)
            .toList();

    List<Long> found =
        restSearch(
            "'data':[[0,0,0,0]],'limit':"
                + ROWS.size()
                + ","
                + function("[],'params':{'reranker':'boost','filter':'num < 20','weight':0.25}"));

    assertThat(found.subList(0, 300)).isEqualTo(expected.subList(0, 300));
  }

  @Test
  void searchByIdsUsesStoredVectors() {
    List<Long> expected = new ArrayList<>();
    for (int id : new int[] {1500, 7}) {
      expected.addAll(expected(ROWS.get(id).vector, Row::id, 0, 3, 1));
    }

    assertThat(restSearch("'ids':[1500,'7'],'limit':3")).isEqualTo(expected);
    assertThat(
            client
                .search(
                    SearchReq.builder()
                        .collectionName(NAME)
                        .annsField("v")
                        .ids(List.of(1500L, 7L))
                        .limit(3)
                        .build())
                .getSearchResults()
                .stream()
                .flatMap(hits -> hits.stream().map(hit -> (Long) hit.getId()))
                .toList())
        .isEqualTo(expected);
  }
}
