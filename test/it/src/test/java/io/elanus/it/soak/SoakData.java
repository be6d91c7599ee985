package io.elanus.it.soak;

import com.google.protobuf.ByteString;
import io.elanus.wire.proto.common.KeyValuePair;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.InsertRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.schema.DataType;
import io.elanus.wire.proto.schema.FieldData;
import io.elanus.wire.proto.schema.FloatArray;
import io.elanus.wire.proto.schema.LongArray;
import io.elanus.wire.proto.schema.ScalarField;
import io.elanus.wire.proto.schema.VectorField;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Random;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/// The collections and payloads that all clients of a soak share.
final class SoakData {
  static final int DIM = 768;
  static final int BATCH_ROWS = 4000;

  /// A hundred rows that must stay searchable throughout.
  static final String SMALL = "small";

  /// The read-only target of heavy reads: 49 MB of vectors.
  static final String WIDE = "wide";

  /// Each client keeps replacing one batch of rows here.
  static final String BULK = "bulk";

  /// Each client keeps adding, updating and deleting single rows here.
  static final String LEDGER = "ledger";

  /// Long strings with a text index and a BM25 function.
  static final String TEXT = "text";

  static final String IMPORT_FILE = "rows.json";

  private static final String VERSION_FIELD = ",{'fieldName':'version','dataType':'Int64'}";

  private final ByteString vectorColumn;
  private final String jsonVector;

  SoakData(long seed) {
    Random random = new Random(seed);
    FloatArray.Builder floats = FloatArray.newBuilder();
    random.doubles((long) BATCH_ROWS * DIM).forEach(value -> floats.addData((float) value));
    vectorColumn =
        InsertRequest.newBuilder()
            .addFieldsData(
                FieldData.newBuilder()
                    .setFieldName("v")
                    .setType(DataType.FloatVector)
                    .setVectors(VectorField.newBuilder().setDim(DIM).setFloatVector(floats)))
            .build()
            .toByteString();
    jsonVector = floats.getDataList().subList(0, DIM).toString();
  }

  static void createSmall(SoakClient client) throws Exception {
    create(client, SMALL, 2, "", "'FLAT'");
    client.rest("entities/insert", SMALL, rows(100, i -> "'id':%d,'v':[%d,0]".formatted(i, i)));
  }

  void createOthers(SoakClient client, Path importDirectory) throws Exception {
    createWide(client, WIDE, "'FLAT'");
    createWide(client, BULK, "'AUTOINDEX'");
    create(client, LEDGER, 2, VERSION_FIELD, "'AUTOINDEX'");
    client.rest(
        "collections/create",
        TEXT,
        """
        'schema':{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'SparseFloatVector'},
          {'fieldName':'t','dataType':'VarChar',
           'elementTypeParams':{'max_length':65535,'enable_analyzer':true,'enable_match':true}}],
          'functions':[{'name':'f','type':'BM25','inputFieldNames':['t'],'outputFieldNames':['v']}]},
        'indexParams':[{'fieldName':'v','metricType':'BM25','indexType':'SPARSE_INVERTED_INDEX'}]
        """);
    for (int i = 0; i < 4; i++) {
      client.grpc(MilvusServiceGrpc.getInsertMethod(), batch(WIDE, i, i), 60);
    }
    client.rest("collections/flush", WIDE, "");
    Files.writeString(
        importDirectory.resolve(IMPORT_FILE),
        wideRows(2000).substring("'data':".length()).replace('\'', '"'));
  }

  static void createWide(SoakClient client, String name, String index) throws Exception {
    create(client, name, DIM, VERSION_FIELD, index);
  }

  static void create(SoakClient client, String name, int dim, String moreFields, String index)
      throws Exception {
    client.rest(
        "collections/create",
        name,
        """
        'schema':{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},
          {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':%d}}%s]},
        'indexParams':[{'fieldName':'v','metricType':'L2','indexType':%s}]
        """
            .formatted(dim, moreFields, index));
  }

  /// Returns a 12 MB insert or upsert of the `index`-th range of keys. The shared vector column is
  /// appended as bytes, because protobuf merges concatenated messages.
  ByteString batch(String collection, long index, long version) {
    return InsertRequest.newBuilder()
        .setCollectionName(collection)
        .setNumRows(BATCH_ROWS)
        .addFieldsData(longs("id", LongStream.range(index * BATCH_ROWS, (index + 1) * BATCH_ROWS)))
        .addFieldsData(longs("version", LongStream.generate(() -> version).limit(BATCH_ROWS)))
        .build()
        .toByteString()
        .concat(vectorColumn);
  }

  private static FieldData longs(String name, LongStream values) {
    return FieldData.newBuilder()
        .setFieldName(name)
        .setType(DataType.Int64)
        .setScalars(
            ScalarField.newBuilder()
                .setLongData(LongArray.newBuilder().addAllData(values.boxed().toList())))
        .build();
  }

  /// Returns rows of identical vectors whose negative keys belong to no batch.
  String wideRows(int count) {
    return rows(count, i -> "'id':" + (-1 - i) + ",'version':0,'v':" + jsonVector);
  }

  String jsonVector() {
    return jsonVector;
  }

  static String rows(int count, IntFunction<String> members) {
    return IntStream.range(0, count)
        .mapToObj(members)
        .collect(Collectors.joining("},{", "'data':[{", "}]"));
  }

  static SearchRequest.Builder search(String collection, int dim, int nq, int topK) {
    PlaceholderValue.Builder queries =
        PlaceholderValue.newBuilder()
            .setTag("$0")
            .setType(PlaceholderType.FloatVector)
            .addAllValues(
                Collections.nCopies(nq, ByteString.copyFrom(new byte[Float.BYTES * dim])));
    return SearchRequest.newBuilder()
        .setCollectionName(collection)
        .setNq(nq)
        .setUseDefaultConsistency(true)
        .setPlaceholderGroup(
            PlaceholderGroup.newBuilder().addPlaceholders(queries).build().toByteString())
        .addSearchParams(KeyValuePair.newBuilder().setKey("topk").setValue(Integer.toString(topK)));
  }
}
