package io.elanus.it.fuzz;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.elanus.wire.proto.common.Highlighter;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.AlterCollectionRequest;
import io.elanus.wire.proto.milvus.DeleteRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.schema.TemplateValue;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/// Small requests that take long: those that build or run a slow analyzer, and keys that collide
/// under Fibonacci hashing.
final class SlowAnalyzers {
  /// Takes about 0.1 ms per character.
  private static final String REGEX = "(?:[a-y]?){1000}(?:[a-x]?){1000}(?:[a-w]?){1000}z";

  private static final String ANALYZER =
      "{'tokenizer':'whitespace','filter':[{'type':'regex','expr':'" + REGEX + "'}]}";

  /// The inverse of the multiplier of Fibonacci hashing.
  private static final long COLLIDING_STRIDE = 0xF1DE83E19937733DL;

  /// The number of requests that [#request] has.
  static final int KINDS = 9;

  private SlowAnalyzers() {}

  /// Creates two collections with a sealed and a growing row, of which only one has a BM25
  /// function.
  static void create(RestFuzzer rest, int chars) throws IOException, InterruptedException {
    define(rest, "slow", "", "", "");
    define(
        rest,
        "slow_bm25",
        ",{'fieldName':'s','dataType':'SparseFloatVector'}",
        "{'name':'f','type':'BM25','inputFieldNames':['t'],'outputFieldNames':['s']}",
        ",{'fieldName':'s','metricType':'BM25'}");
    for (String name : List.of("slow", "slow_bm25")) {
      String collection = "{'collectionName':'" + name + "'";
      String row = ",'data':[{'id':%d,'v':[0,0],'t':'" + word(chars) + "'}]}";
      rest.postOk("/entities/insert", collection + row.formatted(1));
      for (String route : List.of("flush", "release", "load")) {
        rest.postOk("/collections/" + route, collection + "}");
      }
      while (!rest.postOk("/collections/get_load_state", collection + "}")
          .contains("LoadStateLoaded")) {
        LockSupport.parkNanos(50_000_000);
      }
      rest.postOk("/entities/insert", collection + row.formatted(2));
    }
  }

  private static void define(
      RestFuzzer rest, String name, String field, String function, String index)
      throws IOException, InterruptedException {
    rest.postOk(
        "/collections/create",
        """
        {'collectionName':'%s','schema':{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},
         {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
         {'fieldName':'t','dataType':'VarChar','elementTypeParams':
          {'max_length':65535,'enable_analyzer':true,'enable_match':true,'analyzer_params':%s}}%s],'functions':[%s]},
         'indexParams':[{'fieldName':'v','metricType':'L2'}%s]}
        """
            .formatted(name, ANALYZER, field, function, index));
  }

  /// Inserts keys that a fixed hash function would put into one slot.
  static void insertCollidingKeys(RestFuzzer rest) throws IOException, InterruptedException {
    rest.postOk("/collections/create", "{'collectionName':'colliding','dimension':2}");
    rest.postOk(
        "/entities/insert",
        LongStream.range(0, 100_000)
            .mapToObj(i -> "{'id':" + i * COLLIDING_STRIDE + ",'vector':[1,1]}")
            .collect(Collectors.joining(",", "{'collectionName':'colliding','data':[", "]}")));
  }

  /// Sends the requests without analyzers whose cost once grew with the square of their size, or
  /// with the size of one row.
  static void sendCostlyShapes(RestFuzzer rest) throws IOException, InterruptedException {
    rest.postOk(
        "/collections/create",
        "{'collectionName':'shapes','schema':{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},"
            + "{'fieldName':'v','dataType':'SparseFloatVector'}]}}");
    rest.postOk(
        "/collections/alter_properties",
        "{'collectionName':'shapes','properties':{'collection.resource_groups':'a"
            + " ".repeat(30_000)
            + "b'}}");
    rest.postOk(
        "/collections/drop_properties",
        "{'collectionName':'shapes','propertyKeys':['collection.resource_groups']}");
    rest.postOk(
        "/indexes/create",
        "{'collectionName':'shapes','indexParams':[{'fieldName':'v','metricType':'IP'}]}");
    rest.postOk("/collections/load", "{'collectionName':'shapes'}");
    for (int id = 0; id < 2; id++) {
      rest.postOk(
          "/entities/insert",
          IntStream.range(0, id == 0 ? 20_000 : 2_000_000)
              .mapToObj(term -> "'" + term + "':1")
              .collect(
                  Collectors.joining(
                      ",", "{'collectionName':'shapes','data':[{'id':" + id + ",'v':{", "}}]}")));
    }
    rest.postOk(
        "/entities/query",
        "{'collectionName':'shapes','consistencyLevel':'Strong','filter':'id >= 0','outputFields':["
            + "'*',".repeat(15_000)
            + "'v']}");
    rest.postOk("/collections/drop", "{'collectionName':'shapes'}");
  }

  private static String word(int chars) {
    return "a".repeat(chars) + "z";
  }

  /// Returns a valid request that analyzes or matches a text of about `chars` characters.
  static Message request(int kind, boolean hasBm25, int chars) {
    String name = hasBm25 ? "slow_bm25" : "slow";
    String word = word(chars);
    SearchRequest.Builder search =
        search(name, "v", PlaceholderType.FloatVector, ByteString.copyFrom(new byte[8]));
    QueryRequest.Builder query = QueryRequest.newBuilder().setCollectionName(name);
    return switch (kind) {
      case 0 ->
          search
              .setHighlighter(
                  Highlighter.newBuilder()
                      .addParams(
                          ReadGenerator.pair(
                              "highlight_query",
                              "[{\"type\":\"TextMatch\",\"field\":\"t\",\"text\":\""
                                  + word
                                  + "\"}]")))
              .build();
      case 1 -> search.setDsl("text_match(t, '" + word + "')").build();
      case 2 -> query.setExpr("phrase_match(t, '" + word + "')").build();
      case 3 -> query.setExpr("t =~ '" + REGEX + "'").build();
      case 4 ->
          DeleteRequest.newBuilder()
              .setCollectionName(name)
              .setExpr("id < 0 and text_match(t, '" + word + "')")
              .build();
      case 5 ->
          RunAnalyzerRequest.newBuilder()
              .setAnalyzerParams(ANALYZER.replace('\'', '"'))
              .addPlaceholder(ByteString.copyFromUtf8(word))
              .build();
      case 6 ->
          search("slow_bm25", "s", PlaceholderType.VarChar, ByteString.copyFromUtf8(word)).build();
      case 7 ->
          query
              .setExpr("text_match(t, {word})")
              .putExprTemplateValues("word", TemplateValue.newBuilder().setStringVal(word).build())
              .build();
      // Makes the next request wait for the proxy's caches.
      default ->
          AlterCollectionRequest.newBuilder()
              .setCollectionName(name)
              .addProperties(ReadGenerator.pair("round", chars))
              .build();
    };
  }

  private static SearchRequest.Builder search(
      String collection, String field, PlaceholderType type, ByteString value) {
    PlaceholderValue.Builder query = PlaceholderValue.newBuilder().setType(type).addValues(value);
    return SearchRequest.newBuilder()
        .setCollectionName(collection)
        .setPlaceholderGroup(
            PlaceholderGroup.newBuilder().addPlaceholders(query).build().toByteString())
        .addSearchParams(ReadGenerator.pair("anns_field", field))
        .addSearchParams(ReadGenerator.pair("topk", 2));
  }
}
