package io.elanus.it.fuzz;

import static io.elanus.it.fuzz.ReadGenerator.pair;
import static java.util.stream.Collectors.joining;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.elanus.wire.proto.common.ConsistencyLevel;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/// Series of legal requests to the [IndexedCollections] that differ in a part which the server may
/// keep, in a cache, a queue or a library. Each series would leave over 10 MB if it were kept
/// whole.
enum Residue {
  REGULAR_EXPRESSIONS(8),
  GEOMETRIES(40),
  LISTS(40),
  GROUPING_PATHS(24),
  SEARCH_PARAMS(250),
  ANALYZER_PARAMS(250),
  REST_MEMBERS(20);

  /// Jackson accepts member names of up to 50,000 characters.
  private static final int NAME_CHARS = 49_000;

  /// The length of the series.
  final int requests;

  Residue(int requests) {
    this.requests = requests;
  }

  /// Returns a request that differs from those with another `index`.
  FuzzRequest request(FuzzClient client, int index) {
    String name = index + "n".repeat(NAME_CHARS);
    if (this == REST_MEMBERS) {
      String members = join(12, ",", i -> "'%d-%s':1".formatted(i, name));
      return client.rest().call("/collections/has", "{'collectionName':'tall'," + members + "}");
    }
    return client.grpc().call(message(index, name), /* isCompressed= */ false);
  }

  private Message message(int index, String name) {
    return switch (this) {
      case REGULAR_EXPRESSIONS ->
          search(join(8, " or ", i -> "text =~ '(?:b{120}){120}%dx%d'".formatted(index, i)))
              .build();
      case GEOMETRIES ->
          search(
                  "st_within(shape, 'POLYGON((0 -9,%s,%d -9,0 -9))')"
                      .formatted(join(1500, ",", i -> i + " " + (9 + i % 2)), 1500 + index))
              .build();
      case LISTS ->
          search("doc['a'] in [%d,%s]".formatted(index, join(4000, ",", i -> "'" + i + "'")))
              .build();
      case GROUPING_PATHS ->
          search("")
              .addSearchParams(
                  pair("group_by_field", "doc" + "['a']".repeat(9000) + "[" + index + "]"))
              .build();
      case SEARCH_PARAMS ->
          search("").addSearchParams(pair("params", "{\"" + name + "\":1}")).build();
      default ->
          RunAnalyzerRequest.newBuilder()
              .setAnalyzerParams("{\"type\":\"standard\",\"" + name + "\":1}")
              .addPlaceholder(ByteString.copyFromUtf8("a fox"))
              .build();
    };
  }

  private static String join(int count, String separator, IntFunction<String> part) {
    return IntStream.range(0, count).mapToObj(part).collect(joining(separator));
  }

  /// Returns a search of an approximate index, which the server may repeat to measure its recall.
  static SearchRequest.Builder search(String filter) {
    PlaceholderValue.Builder vector =
        PlaceholderValue.newBuilder()
            .setType(PlaceholderType.FloatVector)
            .addValues(ByteString.copyFrom(new byte[8 * Float.BYTES]));
    return SearchRequest.newBuilder()
        .setCollectionName("graphs")
        .setConsistencyLevel(ConsistencyLevel.Eventually)
        .setDsl(filter)
        .setPlaceholderGroup(
            PlaceholderGroup.newBuilder().addPlaceholders(vector).build().toByteString())
        .addSearchParams(pair("anns_field", "HNSW"))
        .addSearchParams(pair("elanus.search.recall", 0)) // A target would scan so few rows.
        .addSearchParams(pair("topk", 1));
  }
}
