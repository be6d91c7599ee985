package io.elanus.it.fuzz;

import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/// Generates a collection with a field `x` that is expensive to flush, index, compact or load, and
/// its values. All JSON has single quotes, as [RestFuzzer#post] expects.
///
/// Not thread-safe.
final class RowGenerator {
  private static final int MAX_VARCHAR_BYTES = 65_000;

  private static final List<String> ANALYZERS =
      List.of(
          "{'type':'standard'}",
          "{'type':'english'}",
          "{'type':'chinese'}",
          "{'tokenizer':'whitespace'}",
          "{'tokenizer':'icu'}",
          "{'tokenizer':{'type':'jieba','mode':'exact','dict':['aa']}}",
          "{'tokenizer':'jieba','filter':['pinyin']}",
          "{'tokenizer':{'type':'lindera','dict_kind':'ipadic'}}",
          "{'tokenizer':{'type':'lindera','dict_kind':'ko-dic'}}",
          "{'tokenizer':{'type':'char_group','delimiters':[',']},'filter':['asciifolding']}",
          "{'tokenizer':{'type':'language_identifier','analyzers':{'default':{'tokenizer':'icu'}}}}",
          "{'tokenizer':'standard','filter':[{'type':'synonym','synonyms':['a,b,c,d,e,f,g,h']}]}",
          "{'tokenizer':'standard','filter':[{'type':'decompounder','word_list':['a']}]}",
          "{'tokenizer':'standard','filter':[{'type':'regex','expr':'^b'},"
              + "{'type':'stemmer','language':'german'}]}");

  /// The units of texts, in which `#` stands for a counter.
  private static final List<String> UNITS =
      List.of(
          "a,", "a ", "a", "# ", "#", "\u4e2d\u6587", "\u3042", "\u30a2#", "\ud55c ", "\u00e9.");

  /// The members of the definition of `x`, and the index on it or an empty string.
  private record Field(String definition, String index) {}

  private enum Kind {
    MATCH,
    BM25,
    MIN_HASH,
    NGRAM,
    JSON,
    ARRAY,
    GEOMETRY,
    SPARSE
  }

  private final FuzzValues values;
  private final Kind kind;
  private final Field field;
  private final int maxBytes;

  /// Creates a generator of inserts of up to about `maxBytes`.
  RowGenerator(FuzzValues values, int maxBytes) {
    this.values = values;
    this.maxBytes = maxBytes;
    this.kind = values.oneIn(3) ? Kind.MATCH : values.pick(List.of(Kind.values()));
    this.field = field();
  }

  private Field field() {
    String text =
        "'dataType':'Text','elementTypeParams':{'enable_analyzer':true,'enable_match':%s,'analyzer_params':%s}"
            .formatted(kind == Kind.MATCH, values.pick(ANALYZERS));
    return switch (kind) {
      case MATCH, BM25, MIN_HASH -> new Field(text, "");
      case NGRAM ->
          new Field(
              "'dataType':'VarChar','elementTypeParams':{'max_length':65535}",
              "'NGRAM','params':{'min_gram':%d,'max_gram':%d}"
                  .formatted(1 + values.nextInt(2), 2 + values.nextInt(8)));
      case JSON ->
          new Field(
              "'dataType':'JSON'", "'INVERTED','params':{'json_path':'x','json_cast_type':'JSON'}");
      case ARRAY ->
          new Field(
              "'dataType':'Array','elementDataType':'VarChar',"
                  + "'elementTypeParams':{'max_capacity':4096,'max_length':65535}",
              values.pick(List.of("'INVERTED'", "'BITMAP'")));
      case GEOMETRY -> new Field("'dataType':'Geometry'", "'RTREE'");
      case SPARSE ->
          new Field("'dataType':'SparseFloatVector'", "'SPARSE_INVERTED_INDEX','metricType':'IP'");
    };
  }

  /// Returns the member `schema` of a request that creates the collection.
  String schema() {
    String output =
        switch (kind) {
          case BM25 -> ",{'fieldName':'y','dataType':'SparseFloatVector'}";
          case MIN_HASH ->
              ",{'fieldName':'y','dataType':'BinaryVector','elementTypeParams':{'dim':512}}";
          default -> "";
        };
    String function =
        "{'name':'f','type':'%s','inputFieldNames':['x'],'outputFieldNames':['y']}"
            .formatted(kind == Kind.BM25 ? "BM25" : "MinHash");
    return """
    'schema':{'fields':[{'fieldName':'id','dataType':'Int64','isPrimary':true},
     {'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},
     {'fieldName':'x',%s}%s],'functions':[%s]}
    """
        .formatted(field.definition, output, output.isEmpty() ? "" : function);
  }

  /// Returns the member `indexParams`. Each index is named after its field.
  String indexes() {
    String other =
        switch (kind) {
          case BM25 -> "'SPARSE_INVERTED_INDEX','metricType':'BM25'";
          case MIN_HASH -> "'MINHASH_LSH','metricType':'MHJACCARD','params':{'mh_lsh_band':4}";
          default -> field.index;
        };
    String index = "{'fieldName':'%1$s','indexName':'%1$s','indexType':%2$s}";
    return "'indexParams':[%s%s]"
        .formatted(
            index.formatted("v", "'HNSW','metricType':'L2'"),
            other.isEmpty() ? "" : "," + index.formatted(indexedField(), other));
  }

  /// Returns the field whose index is the most expensive one.
  String indexedField() {
    return switch (kind) {
      case MATCH -> "v";
      case BM25, MIN_HASH -> "y";
      default -> "x";
    };
  }

  /// Returns a filter that is true for all rows, but has to read `x` or its index.
  String filter() {
    String predicate =
        switch (kind) {
          case MATCH -> "text_match(x, \\'a\\')";
          case NGRAM -> "x like \\'%a a%\\'";
          case JSON -> "x[\\'missing\\'] == 1";
          case ARRAY -> "array_contains(x, \\'a\\')";
          case GEOMETRY -> "st_intersects(x, \\'POINT(1 1)\\')";
          case BM25, MIN_HASH, SPARSE -> "id < 0";
        };
    return predicate + " or id % 2 < 2";
  }

  /// Returns a value that costs nothing.
  String smallValue() {
    return value(/* bytes= */ 1, /* salt= */ 0);
  }

  /// Returns the values of one insert: a few huge ones, or many that have the type's maximum size.
  ///
  /// @param halvings how often the size is halved
  List<String> largeValues(int firstId, int halvings) {
    int totalBytes = (maxBytes - values.nextInt(maxBytes / 2)) >> halvings;
    boolean isBounded = kind == Kind.NGRAM || kind == Kind.JSON;
    int bytes = Math.min(totalBytes, isBounded || values.oneIn(5) ? MAX_VARCHAR_BYTES : totalBytes);
    return IntStream.range(0, totalBytes / bytes)
        .mapToObj(row -> value(bytes, firstId + row))
        .toList();
  }

  private String value(int bytes, int salt) {
    String unit = values.pick(UNITS);
    // A character of a unit has up to three bytes.
    int chars = unit.chars().allMatch(c -> c < 128) ? bytes : bytes / 3;
    return switch (kind) {
      case MATCH, BM25, MIN_HASH, NGRAM ->
          "'" + fill(chars, "", i -> unit.replace("#", Integer.toString(i + salt, 36))) + "'";
      case JSON ->
          switch (values.nextInt(4)) {
            case 0 -> "{'" + salt + "k".repeat(Math.min(bytes, 49_000)) + "':1}";
            case 1 -> "{'a':[" + fill(bytes, ",", i -> "" + i % 10) + "]}";
            case 2 -> "{'%s':{%s}}".formatted("k".repeat(bytes / 2), members(bytes / 2, salt));
            default -> "{" + members(bytes, salt) + "}";
          };
      case ARRAY ->
          "[" + fill(bytes, ",", i -> "'" + salt + "e".repeat(bytes / 4000) + i + "'") + "]";
      case GEOMETRY ->
          switch (values.nextInt(3)) {
            case 0 -> "'LINESTRING(0 0," + fill(bytes, ",", i -> i % 9 + " " + i % 7) + ")'";
            case 1 -> "'MULTIPOINT(" + fill(bytes, ",", i -> "(" + i % 9 + " 1)") + ")'";
            default -> "'MULTIPOLYGON(" + fill(bytes, ",", _ -> "((0 0,1 0,1 1,0 0))") + ")'";
          };
      case SPARSE -> "{" + members(bytes, salt) + "}";
    };
  }

  private static String members(int bytes, int salt) {
    return fill(bytes, ",", i -> "'" + (1000L * i + salt) + "':1");
  }

  /// Joins `part(0)`, `part(1)` and so on until they reach `chars`.
  private static String fill(int chars, String separator, IntFunction<String> part) {
    StringBuilder out = new StringBuilder(part.apply(0));
    for (int i = 1; out.length() < chars; i++) {
      out.append(separator).append(part.apply(i));
    }
    return out.toString();
  }

  @Override
  public String toString() {
    return kind + " " + field;
  }
}
