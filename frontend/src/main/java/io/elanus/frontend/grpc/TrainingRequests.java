package io.elanus.frontend.grpc;

import com.google.protobuf.ByteString;
import io.elanus.base.random.Rng;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.common.DslType;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.CreateIndexRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.UpsertRequest;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.DataType;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FieldSchema;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;

/// Builds the requests of [TrainingCalls] for a collection like the SDKs' quick setup: an integer
/// key, a float vector with the default index, and dynamic fields.
///
/// Not thread-safe.
final class TrainingRequests {
  static final String COLLECTION = "training";

  /// Not a multiple of a SIMD register, so that the kernels also process a remainder.
  private static final int DIM = 70;

  static final int ROWS_PER_DOCUMENT = 2;
  static final int TENANTS = 50;

  private final Rng rng = new Rng(1);
  private long nextKey;

  CreateCollectionRequest createCollection() {
    CollectionSchema schema =
        CollectionSchema.newBuilder()
            .setName(COLLECTION)
            .setEnableDynamicField(true)
            .addFields(
                FieldSchema.newBuilder()
                    .setName("id")
                    .setDataType(DataType.Int64)
                    .setIsPrimaryKey(true))
            .addFields(
                FieldSchema.newBuilder()
                    .setName("vector")
                    .setDataType(DataType.FloatVector)
                    .addTypeParams(pair("dim", Integer.toString(DIM))))
            .build();
    return CreateCollectionRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setSchema(schema.toByteString())
        .setConsistencyLevel(ConsistencyLevel.Bounded)
        .build();
  }

  CreateIndexRequest createIndex() {
    return CreateIndexRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setFieldName("vector")
        .addExtraParams(pair("index_type", "AUTOINDEX"))
        .addExtraParams(pair("metric_type", "COSINE"))
        .build();
  }

  InsertRequest insert(int rows) {
    nextKey += rows;
    return InsertRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setNumRows(rows)
        .addAllFieldsData(columns(nextKey - rows, rows))
        .build();
  }

  UpsertRequest upsert(int rows) {
    return UpsertRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setNumRows(rows)
        .addAllFieldsData(columns(/* firstKey= */ 0, rows))
        .build();
  }

  private List<FieldData> columns(long firstKey, int rows) {
    FieldData.Builder keys = FieldData.newBuilder().setFieldName("id").setType(DataType.Int64);
    FieldData.Builder vectors =
        FieldData.newBuilder().setFieldName("vector").setType(DataType.FloatVector);
    FieldData.Builder dynamic =
        FieldData.newBuilder().setFieldName("$meta").setType(DataType.JSON).setIsDynamic(true);
    vectors.getVectorsBuilder().setDim(DIM);
    for (long key = firstKey; key < firstKey + rows; key++) {
      keys.getScalarsBuilder().getLongDataBuilder().addData(key);
      for (int i = 0; i < DIM; i++) {
        vectors.getVectorsBuilder().getFloatVectorBuilder().addData(nextComponent());
      }
      dynamic
          .getScalarsBuilder()
          .getJsonDataBuilder()
          .addData(ByteString.copyFromUtf8(metadata(key)));
    }
    return List.of(keys.build(), vectors.build(), dynamic.build());
  }

  private static String metadata(long key) {
    long document = key / ROWS_PER_DOCUMENT;
    return "{\"text\":\"%s\",\"document\":\"d%d\",\"tenant\":\"t%d\",\"page\":%d}"
        .formatted(("passage " + key + ". ").repeat(8), document, document % TENANTS, key % 7);
  }

  DeleteRequest delete(String filter) {
    return DeleteRequest.newBuilder().setCollectionName(COLLECTION).setExpr(filter).build();
  }

  SearchRequest search(ConsistencyLevel level, String filter) {
    ByteBuffer vector = ByteBuffer.allocate(Float.BYTES * DIM).order(ByteOrder.LITTLE_ENDIAN);
    while (vector.hasRemaining()) {
      vector.putFloat(nextComponent());
    }
    PlaceholderValue.Builder query =
        PlaceholderValue.newBuilder()
            .setTag("$0")
            .setType(PlaceholderType.FloatVector)
            .addValues(ByteString.copyFrom(vector.array()));
    return SearchRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setDsl(filter)
        .setDslType(DslType.BoolExprV1)
        .setPlaceholderGroup(
            PlaceholderGroup.newBuilder().addPlaceholders(query).build().toByteString())
        .setNq(1)
        .setConsistencyLevel(level)
        .addOutputFields("text")
        .addOutputFields("document")
        .addSearchParams(pair("topk", "10"))
        .addSearchParams(pair("round_decimal", "-1"))
        .addSearchParams(pair("ignore_growing", "False"))
        .addSearchParams(pair("params", "{}"))
        .build();
  }

  QueryRequest query(String filter, String output) {
    return QueryRequest.newBuilder()
        .setCollectionName(COLLECTION)
        .setExpr(filter)
        .addOutputFields(output)
        .setUseDefaultConsistency(true)
        .build();
  }

  private float nextComponent() {
    return (float) (rng.nextDouble() - 0.5);
  }

  private static KeyValuePair pair(String key, String value) {
    return KeyValuePair.newBuilder().setKey(key).setValue(value).build();
  }
}
