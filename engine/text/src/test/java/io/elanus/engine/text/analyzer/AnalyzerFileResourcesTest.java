package io.elanus.engine.text.analyzer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.engine.text.token.Token;
import java.lang.ref.SoftReference;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests analyzers that load file resources.
class AnalyzerFileResourcesTest {
  private final Map<String, byte[]> objects = new HashMap<>();
  private final AtomicInteger reads = new AtomicInteger();
  private final FileResourceCache.Registration registration =
      FileResourceCache.register(this::read);

  private byte[] read(String path) {
    reads.incrementAndGet();
    byte[] content = objects.get(path);
    if (content == null) {
      throw DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", path);
    }
    return content;
  }

  @AfterEach
  void unregister() {
    registration.close();
  }

  /// Stores `content` as the resource `words`, and returns the map from that name to its path.
  private Map<String, String> resource(String content) {
    byte[] bytes = content.getBytes(UTF_8);
    String path = "test/" + Sha256.hex(bytes);
    objects.put(path, bytes);
    return Map.of("words", path);
  }

  /// Returns a JSON member `key` that refers to the resource `words`.
  private static String file(String key) {
    return "\"" + key + "\":{\"type\":\"remote\",\"resource_name\":\"words\",\"file_name\":\"f\"}";
  }

  private static String filter(String params) {
    return "{\"tokenizer\":\"whitespace\",\"filter\":[{" + params + "}]}";
  }

  private static List<String> terms(Analyzer analyzer, String text) {
    return analyzer.tokens(text).stream().map(Token::term).toList();
  }

  private List<String> terms(String params, String content, String text) {
    return terms(Analyzers.of(params, resource(content)), text);
  }

  @Test
  void loadsFilterWordsFromFiles() {
    assertThat(
            terms(
                filter("\"type\":\"stop\",\"stop_words\":[\"b\"]," + file("stop_words_file")),
                "\uFEFFa\r\nd e\r\n",
                "a b c d"))
        .containsExactly("c", "d");
    assertThat(
            terms(
                filter("\"type\":\"decompounder\"," + file("word_list_file")),
                "bank\nnote\n",
                "banknote bankrupt"))
        .containsExactly("bank", "note", "bankrupt");
    assertThat(
            terms(filter("\"type\":\"synonym\"," + file("synonyms_file")), "car, auto\n", "a auto"))
        .containsExactly("a", "auto", "car");
  }

  @Test
  void dictionaryFilesAddWordsToJieba() {
    String params =
        "{\"tokenizer\":{\"type\":\"jieba\",\"mode\":\"exact\"," + file("extra_dict_file") + "}}";

    assertThat(terms(Analyzers.of("{\"tokenizer\":\"jieba\"}"), "向量数据库")).doesNotContain("向量数据库");
    assertThat(terms(params, "向量数据库 5 n\n\n语义搜索\n", "向量数据库语义搜索")).containsExactly("向量数据库", "语义搜索");
    assertThatThrownBy(() -> terms(params, "向量 many", "向量"))
        .hasMessageContaining(
            "file resource words: jieba dictionary: frequency many is not a number");
  }

  @Test
  void limitsTheDictionariesBuiltFromOneFile() {
    String stop = "\"type\":\"stop\",\"stop_words\":[\"%d\"]," + file("stop_words_file");
    IntFunction<String> withDistinct =
        count ->
            filter(
                IntStream.range(0, 20)
                    .mapToObj(i -> stop.formatted(i % count))
                    .collect(Collectors.joining("},{")));

    assertThat(terms(withDistinct.apply(8), "a", "a 7 8")).containsExactly("8");
    assertThatThrownBy(() -> Analyzers.of(withDistinct.apply(9), resource("a")))
        .hasMessageContaining("distinct uses of file resource words");
  }

  @Test
  void reclaimedAnalyzerReadsItsFilesAgain() {
    String params = filter("\"type\":\"stop\"," + file("stop_words_file"));
    FieldSchema field =
        FieldSchema.of(100, "t", DataType.VARCHAR)
            .withTypeParams(Map.of(FieldAnalyzer.PARAMS, params))
            .withFiles(resource("reclaimed"));
    FieldAnalyzer analyzer = FieldAnalyzer.of(field);
    analyzer.loadFiles();

    assertThat(analyzer.defaultAnalyzer())
        .extracting("tokenizer.built")
        .satisfies(built -> ((SoftReference<?>) built).clear());

    assertThat(terms(analyzer.defaultAnalyzer(), "reclaimed words")).containsExactly("words");
  }

  @Test
  void loadsFileLazilyAndSharesIt() {
    String params = filter("\"type\":\"stop\"," + file("stop_words_file"));
    Map<String, String> paths = resource("once");
    Analyzer first = Analyzers.of(params, paths);
    Analyzer second = Analyzers.of(params, paths);
    assertThat(reads).hasValue(0);

    assertThat(terms(first, "once more")).containsExactly("more");
    assertThat(terms(second, "once more")).containsExactly("more");
    assertThat(reads).hasValue(1);
  }

  @Test
  void rejectsContentWithWrongDigest() {
    Map<String, String> paths = resource("before");
    objects.replaceAll((path, content) -> "after".getBytes(UTF_8));
    Analyzer analyzer = Analyzers.of(filter("\"type\":\"stop\"," + file("stop_words_file")), paths);

    assertThatThrownBy(() -> analyzer.tokens("x"))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));

    resource("before");
    assertThat(terms(analyzer, "before after")).containsExactly("after");
  }

  @Test
  void listsFileResourcesOfField() {
    String params =
        "{\"tokenizer\":{\"type\":\"language_identifier\",\"analyzers\":{\"default\":"
            + filter("\"type\":\"stop\"," + file("stop_words_file"))
            + "}}}";
    FieldSchema field =
        FieldSchema.of(100, "text", DataType.VARCHAR)
            .withTypeParams(
                Map.of(FieldAnalyzer.PARAMS, params, FieldAnalyzer.ENABLE_ANALYZER, "true"));

    List<FileResourceRef> uses = FieldAnalyzer.filesOf(field);
    assertThat(uses).extracting(FileResourceRef::resource).containsExactly("words");
    assertThat(uses).extracting(FileResourceRef::file).containsExactly("f");
    assertThatThrownBy(() -> uses.getFirst().loader().run())
        .hasMessageContaining("file resource: words not found in local resource list");

    FieldSchema resolved = field.withFiles(resource("x"));
    assertThat(terms(FieldAnalyzer.of(resolved).defaultAnalyzer(), "x y")).containsExactly("y");
    assertThat(resolved.clientParams()).isEqualTo(field.typeParams());
    assertThat(resolved.withFiles(Map.of())).isEqualTo(field);
  }

  @Test
  void rejectsInvalidFileConfig() {
    Map.of(
            "1", "file config of stop words dict file must be object",
            "{}", "file type of stop words dict file must be set",
            "{\"type\":\"x\"}", "unsupported file type x",
            "{\"type\":\"local\",\"path\":\"/etc/passwd\"}", "add the file as a file resource",
            "{\"type\":\"remote\",\"file_name\":\"f\"}", "resource name of remote file",
            "{\"type\":\"remote\",\"resource_name\":\"r\"}", "file name of remote file")
        .forEach((file, message) ->
            assertThatThrownBy(
                    () -> Analyzers.of(filter("\"type\":\"stop\",\"stop_words_file\":" + file)))
                .hasMessageContaining(message));
  }
}
