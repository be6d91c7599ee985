package io.elanus.it.fuzz;

import static java.util.stream.Collectors.joining;

import io.elanus.base.random.Rng;
import io.elanus.wire.proto.common.PlaceholderType;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/// The collections that [ReadGenerator] reads. Together they have every index type, with extreme
/// parameters, and values that make reads expensive. Other generators do not know their names, so
/// they are never dropped.
final class IndexedCollections {
  /// Lets the server index the small segments of these collections.
  static final Map<String, String> SETTINGS =
      Map.of(
          "indexCoord.segment.minSegmentNumRowsToEnableIndex", "64",
          "proxy.maxVectorFieldNum", "10");

  /// A vector field.
  ///
  /// @param type the type of its queries
  /// @param params the members of the index's `params` object
  record Target(
      String collection,
      String field,
      PlaceholderType type,
      int dim,
      String index,
      String metric,
      String params) {}

  /// A collection with many rows and only `id`, `n` and a vector.
  static final String TALL = "tall";

  static final List<Target> TARGETS =
      List.of(
          floats("lists", "IVF_FLAT", 8, "'nlist':65536"),
          floats("lists", "IVF_SQ8", 8, "'nlist':4,'refine':true"),
          floats("lists", "IVF_PQ", 8, "'nlist':4,'m':8,'nbits':16"),
          floats("lists", "IVF_RABITQ", 32, "'nlist':4,'refine':true"),
          floats("lists", "SCANN", 8, "'nlist':4"),
          floats("lists", "AUTOINDEX", 32, ""),
          bits("lists", "BIN_IVF_FLAT", "HAMMING", "'nlist':4"),
          new Target("lists", "bm25", PlaceholderType.VarChar, 0, "SPARSE_WAND", "BM25", ""),
          floats("graphs", "HNSW", 8, "'M':2"),
          floats("graphs", "HNSW_SQ", 8, "'M':2048,'sq_type':'SQ6','refine':true"),
          floats("graphs", "HNSW_PQ", 8, "'M':4,'m':8,'refine':true"),
          floats("graphs", "HNSW_PRQ", 4, "'M':4,'m':2,'nrq':4,'nbits':12"),
          floats("graphs", "DISKANN", 8, "'max_degree':4"),
          bits("graphs", "MINHASH_LSH", "MHJACCARD", "'mh_lsh_band':8"),
          new Target(
              "graphs",
              "sparse",
              PlaceholderType.SparseFloatVector,
              0,
              "SPARSE_INVERTED_INDEX",
              "IP",
              ""),
          new Target(
              "graphs", "s[v]", PlaceholderType.EmbListFloatVector, 2, "HNSW", "MAX_SIM_L2", ""),
          floats(TALL, "FLAT", 2, ""));

  private static final int ROWS = 300;
  private static final int GROWING_ROWS = 20;
  private static final int TALL_ROWS = 30_000;

  private static final String SCALARS =
      """
      {'fieldName':'text','dataType':'VarChar',
       'elementTypeParams':{'max_length':65535,'enable_analyzer':true,'enable_match':true}},
      {'fieldName':'grams','dataType':'VarChar','elementTypeParams':{'max_length':65535}},
      {'fieldName':'doc','dataType':'JSON'},
      {'fieldName':'shape','dataType':'Geometry'},
      {'fieldName':'tags','dataType':'Array','elementDataType':'Int64',
       'elementTypeParams':{'max_capacity':4096}},
      """;

  private static final String SCALAR_INDEXES =
      """
      {'fieldName':'text','indexType':'Trie'},
      {'fieldName':'grams','indexType':'NGRAM','params':{'min_gram':%1$d,'max_gram':%1$d}},
      {'fieldName':'doc','indexType':'INVERTED','params':{'json_path':'doc','json_cast_type':'JSON'}},
      {'fieldName':'shape','indexType':'RTREE'},
      {'fieldName':'tags','indexType':'BITMAP'},
      """;

  private static final String BM25 =
      """
      ,'functions':[{'name':'f','type':'BM25','inputFieldNames':['text'],'outputFieldNames':['bm25']}]
      """;

  private static final String STRUCT =
      """
      ,'structFields':[{'fieldName':'s','dataType':'ArrayOfStruct','typeParams':{'max_capacity':8},
       'fields':[{'fieldName':'v','dataType':'ArrayOfVector','elementDataType':'FloatVector',
                  'elementTypeParams':{'dim':2}}]}]
      """;

  private final RestFuzzer rest;
  private final Rng rng = new Rng(1);

  private IndexedCollections(RestFuzzer rest) {
    this.rest = rest;
  }

  private static Target floats(String collection, String index, int dim, String params) {
    return new Target(collection, index, PlaceholderType.FloatVector, dim, index, "L2", params);
  }

  private static Target bits(String collection, String index, String metric, String params) {
    return new Target(collection, index, PlaceholderType.BinaryVector, 64, index, metric, params);
  }

  static List<Target> targetsOf(String collection) {
    return TARGETS.stream().filter(target -> target.collection.equals(collection)).toList();
  }

  /// Creates and loads the collections, each with an indexed and a growing segment.
  static void create(RestFuzzer rest) throws IOException, InterruptedException {
    IndexedCollections collections = new IndexedCollections(rest);
    collections.define("lists", SCALARS, SCALAR_INDEXES.formatted(2), BM25);
    collections.define("graphs", SCALARS, SCALAR_INDEXES.formatted(20_000), STRUCT);
    collections.define(TALL, "", "", "");
    for (String name : List.of("lists", "graphs", TALL)) {
      collections.load(name);
    }
  }

  private void define(String name, String scalars, String scalarIndexes, String more)
      throws IOException, InterruptedException {
    List<Target> targets = targetsOf(name);
    post(
        "/collections/create",
        name,
        """
        'schema':{'enableDynamicField':true,'fields':[%s%s{'fieldName':'n','dataType':'Int64'},
         {'fieldName':'id','dataType':'Int64','isPrimary':true}]%s}
        """
            .formatted(
                scalars, targets.stream().map(IndexedCollections::field).collect(joining()), more));
    insert(name, 0, name.equals(TALL) ? TALL_ROWS : ROWS);
    post("/collections/flush", name, "'dbName':'default'");
    post(
        "/indexes/create",
        name,
        "'indexParams':[%s%s{'fieldName':'n','indexType':'INVERTED'}]"
            .formatted(
                scalarIndexes, targets.stream().map(IndexedCollections::index).collect(joining())));
  }

  private void load(String name) throws IOException, InterruptedException {
    for (Target target : targetsOf(name)) {
      await("/indexes/describe", name, "'indexName':'" + indexName(target) + "'", "Finished");
    }
    post("/collections/load", name, "'dbName':'default'");
    await("/collections/get_load_state", name, "'dbName':'default'", "LoadStateLoaded");
    insert(name, TALL_ROWS, TALL_ROWS + GROWING_ROWS);
  }

  private static String field(Target target) {
    return switch (target.type) {
      case EmbListFloatVector -> "";
      case SparseFloatVector, VarChar ->
          "{'fieldName':'%s','dataType':'SparseFloatVector'},".formatted(target.field);
      default ->
          "{'fieldName':'%s','dataType':'%s','elementTypeParams':{'dim':%d}},"
              .formatted(target.field, target.type, target.dim);
    };
  }

  private static String index(Target target) {
    return "{'fieldName':'%s','indexName':'%s','indexType':'%s','metricType':'%s','params':{%s}},"
        .formatted(target.field, indexName(target), target.index, target.metric, target.params);
  }

  private static String indexName(Target target) {
    return target.field.replaceAll("\\W", "_");
  }

  private void insert(String name, int from, int to) throws IOException, InterruptedException {
    List<Target> targets = targetsOf(name);
    IntFunction<String> row =
        id ->
            "{%s%s'id':%d,'n':%d}"
                .formatted(
                    name.equals(TALL) ? "" : scalars(id),
                    targets.stream().map(this::vector).collect(joining()),
                    id,
                    id % 1000);
    post("/entities/insert", name, "'data':" + IntStream.range(from, to).mapToObj(row).toList());
  }

  /// One row in a hundred has values of the maximum size.
  private static String scalars(int id) {
    boolean isLarge = id % 100 == 0;
    String text = isLarge ? "a ".repeat(32_000) : "a fox " + id % 50;
    return "'text':'%1$s','grams':'%1$s','doc':{'a':%2$d,'b':'%1$s'},'shape':'POINT(%2$d %3$d)','tags':[%4$s1],"
        .formatted(text, id % 90, id % 7, "2,".repeat(isLarge ? 4000 : 1));
  }

  private String vector(Target target) {
    return switch (target.type) {
      case VarChar -> "";
      case SparseFloatVector -> "'sparse':{'1':0.5,'%d':1},".formatted(2 + rng.nextInt(1000));
      case EmbListFloatVector -> "'s':[{'v':%s},{'v':%s}],".formatted(numbers(2), numbers(2));
      case BinaryVector -> "'%s':%s,".formatted(target.field, numbers(target.dim / Byte.SIZE));
      default -> "'%s':%s,".formatted(target.field, numbers(target.dim));
    };
  }

  private List<Integer> numbers(int count) {
    return IntStream.range(0, count).mapToObj(_ -> rng.nextInt(100)).toList();
  }

  private String post(String route, String name, String members)
      throws IOException, InterruptedException {
    return rest.postOk(route, "{'collectionName':'" + name + "'," + members + "}");
  }

  /// Polls until the response contains `expected`, bounded only by the test's timeout.
  private void await(String route, String name, String members, String expected)
      throws IOException, InterruptedException {
    while (!post(route, name, members).contains(expected)) {
      LockSupport.parkNanos(20_000_000);
    }
  }
}
