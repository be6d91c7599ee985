package io.elanus.it.support;

import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import io.milvus.v2.client.ConnectConfig;
import io.milvus.v2.client.MilvusClientV2;
import io.milvus.v2.client.RetryConfig;
import io.milvus.v2.common.ConsistencyLevel;
import io.milvus.v2.common.DataType;
import io.milvus.v2.common.IndexParam;
import io.milvus.v2.service.collection.request.AddFieldReq;
import io.milvus.v2.service.collection.request.CreateCollectionReq;
import io.milvus.v2.service.collection.request.LoadCollectionReq;
import io.milvus.v2.service.vector.request.QueryReq;
import io.milvus.v2.service.vector.request.SearchReq;
import io.milvus.v2.service.vector.request.data.FloatVec;
import io.milvus.v2.service.vector.response.QueryResp;
import io.milvus.v2.service.vector.response.SearchResp;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Helpers for common Java SDK calls.
public final class SdkCalls {
  private SdkCalls() {}

  /// Adapts an SDK client to try-with-resources.
  public record CloseableClient(MilvusClientV2 client) implements AutoCloseable {
    @Override
    public void close() {
      client.close();
    }
  }

  /// Connects like [#connect], for use in try-with-resources.
  public static CloseableClient open(String uri) {
    return new CloseableClient(connect(uri));
  }

  /// Connects with SDK retries disabled, so that each call is sent only once.
  public static MilvusClientV2 connect(String uri) {
    MilvusClientV2 client =
        new MilvusClientV2(
            ConnectConfig.builder()
                .uri(uri)
                .connectTimeoutMs(20_000)
                .rpcDeadlineMs(30_000)
                .build());
    client.retryConfig(RetryConfig.builder().maxRetryTimes(1).build());
    return client;
  }

  /// Creates and loads a collection with an INT64 primary key `id`, an INT64 field `ver`, and a
  /// FLOAT_VECTOR field `v` with an HNSW index and the L2 metric.
  public static void createAndLoadCollection(MilvusClientV2 client, String name, int dim) {
    CreateCollectionReq.CollectionSchema schema =
        CreateCollectionReq.CollectionSchema.builder().build();
    schema.addField(
        AddFieldReq.builder().fieldName("id").dataType(DataType.Int64).isPrimaryKey(true).build());
    schema.addField(AddFieldReq.builder().fieldName("ver").dataType(DataType.Int64).build());
    schema.addField(
        AddFieldReq.builder().fieldName("v").dataType(DataType.FloatVector).dimension(dim).build());
    IndexParam index =
        IndexParam.builder()
            .fieldName("v")
            .indexType(IndexParam.IndexType.HNSW)
            .metricType(IndexParam.MetricType.L2)
            .extraParams(Map.of("M", 8, "efConstruction", 64))
            .build();
    client.createCollection(
        CreateCollectionReq.builder()
            .collectionName(name)
            .collectionSchema(schema)
            .indexParams(List.of(index))
            .consistencyLevel(ConsistencyLevel.STRONG)
            .build());
    // Creating a collection with an index starts the load but does not wait for it.
    client.loadCollection(LoadCollectionReq.builder().collectionName(name).build());
  }

  /// Returns a row for the schema of [#createAndLoadCollection].
  public static JsonObject row(long id, long version, float[] vector) {
    JsonObject row = new JsonObject();
    row.addProperty("id", id);
    row.addProperty("ver", version);
    JsonArray values = new JsonArray();
    for (float value : vector) {
      values.add(value);
    }
    row.add("v", values);
    return row;
  }

  /// Returns the primary keys of the `limit` nearest neighbors of `vector`, nearest first.
  public static List<Object> nearest(
      MilvusClientV2 client, String name, float[] vector, int limit) {
    return client
        .search(
            SearchReq.builder()
                .collectionName(name)
                .annsField("v")
                .data(List.of(new FloatVec(vector)))
                .limit(limit)
                .consistencyLevel(ConsistencyLevel.STRONG)
                .build())
        .getSearchResults()
        .getFirst()
        .stream()
        .map(SearchResp.SearchResult::getId)
        .toList();
  }

  /// Returns the number of rows that match `filter`, at Strong consistency.
  public static long count(MilvusClientV2 client, String collection, String filter) {
    QueryResp response =
        client.query(
            QueryReq.builder()
                .collectionName(collection)
                .filter(filter)
                .outputFields(List.of("count(*)"))
                .consistencyLevel(ConsistencyLevel.STRONG)
                .build());
    Object count = response.getQueryResults().getFirst().getEntity().get("count(*)");
    return (Long) Objects.requireNonNull(count);
  }
}
