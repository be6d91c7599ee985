package io.elanus.role.proxy.context;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.FunctionSchema;
import io.elanus.base.schema.FunctionType;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.engine.text.token.Token;
import io.elanus.role.proxy.api.AnalyzerRequest;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests analyzers that use file resources, which the proxy reads through the coordinator.
///
/// The resource `words` is the file `stop.txt`, with the stop words "of" and "the".
class AnalyzerFilesTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private final FakeCluster cluster = new FakeCluster(FakeCluster.collection(/* shards= */ 1));
  private final ProxyApi proxy = cluster.proxy();

  /// The object store path of the resource `words`.
  private String contentPath = "";

  @BeforeEach
  void addStopWordsFile() {
    byte[] words = "of\nthe\n".getBytes(UTF_8);
    contentPath = FileResourceMeta.contentPath(8, Sha256.hex(words));
    cluster.files.put(new FileResourceMeta(8, "words", "my/stop.txt", contentPath), words);
  }

  private static String params(String resource, String file) {
    return """
    {"tokenizer":"standard","filter":[{"type":"stop","stop_words_file":
      {"type":"remote","resource_name":"%s","file_name":"%s"}}]}\
    """
        .formatted(resource, file);
  }

  private static FieldSchema text(String params, Map<String, String> files) {
    return FieldSchema.of(102, "text", DataType.VARCHAR)
        .withTypeParams(
            Map.of(
                "max_length", "9",
                "enable_analyzer", "true",
                "enable_match", "true",
                "analyzer_params", params))
        .withFiles(files);
  }

  private static DdlRequest.CreateCollection create(String params, Map<String, String> files) {
    FieldSchema text = text(params, files);
    return new DdlRequest.CreateCollection(
        "default",
        new CollectionSchema(
            "new",
            "",
            /* dynamicFieldEnabled= */ false,
            /* version= */ 0,
            List.of(
                FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ false),
                FakeCluster.vectorField(),
                text)),
        /* shards= */ 1,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.STRONG, Map.of()));
  }

  private Map<String, String> filesOfCreated(DdlRequest.CreateCollection request) {
    cluster.threads.await(proxy.ddl(CONTEXT, request));
    DdlRequest sent = cluster.ddls.getLast();
    return ((DdlRequest.CreateCollection) sent).schema().fields().getLast().files();
  }

  @Test
  void bindsFileContentsToNewFields() {
    assertThat(filesOfCreated(create(params("words", "stop.txt"), Map.of())))
        .isEqualTo(Map.of("words", contentPath));
    assertThat(filesOfCreated(create("", Map.of("words", "a client's")))).isEmpty();
  }

  @Test
  void rejectsUnknownFiles() {
    assertThatThrownBy(() -> filesOfCreated(create(params("x", "stop.txt"), Map.of())))
        .hasMessageContaining("file resource: x not found in local resource list");
    assertThatThrownBy(() -> filesOfCreated(create(params("words", "x.txt"), Map.of())))
        .hasMessageContaining("file resource: words has the file stop.txt, not x.txt");
    assertThat(cluster.ddls).isEmpty();
  }

  @Test
  void doesNotTokenizeOnIdAllocationThread() {
    byte[] words = "only here\n".getBytes(UTF_8);
    String path = FileResourceMeta.contentPath(9, Sha256.hex(words));
    FieldSchema terms =
        FieldSchema.of(103, "terms", DataType.SPARSE_FLOAT_VECTOR)
            .withFlags(FieldSchema.Flags.NONE.withFunctionOutput(true));
    List<FieldSchema> fields =
        List.of(
            FakeCluster.primaryKeyField(DataType.INT64, /* autoId= */ true),
            text(params("others", "o.txt"), Map.of("others", path)),
            terms);
    FunctionSchema function =
        new FunctionSchema(
            1, "f", "", FunctionType.BM25, List.of("text"), List.of("terms"), Map.of());
    CollectionMeta meta = FakeCluster.collection(/* shards= */ 1, fields);
    FakeCluster bm25Cluster =
        new FakeCluster(
            meta.withSchema(
                meta.schema().nextVersion(fields, meta.schema().structs(), List.of(function))));
    bm25Cluster.files.put(new FileResourceMeta(9, "others", "o.txt", path), words);
    bm25Cluster.idAllocationGate = new CompletableFuture<>();
    ColumnBuilder texts = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, 1);
    texts.addString("a");
    CompletableFuture<?> inserted =
        bm25Cluster
            .proxy()
            .insert(
                CONTEXT,
                new WriteRequest.Insert(
                    "default",
                    "c",
                    "",
                    List.of(new NamedColumn("text", /* dynamic= */ false, texts.build())),
                    /* rowCount= */ 1,
                    /* schemaTimestamp= */ 0));
    bm25Cluster.threads.pump();

    bm25Cluster.idAllocationGate.complete(null);

    // This thread completed the allocation. Had it tokenized, it would have read the stop words.
    assertThat(bm25Cluster.fileReads).isZero();
    bm25Cluster.threads.await(inserted);
    assertThat(bm25Cluster.fileReads).isPositive();
  }

  @Test
  void analyzersRunWithFiles() {
    AnalyzerRequest request =
        new AnalyzerRequest(
            params("words", "stop.txt"), "default", "", "", List.of(), List.of("end of the time"));

    List<Token> tokens = cluster.threads.await(proxy.runAnalyzer(CONTEXT, request)).getFirst();

    assertThat(tokens).extracting(Token::term).containsExactly("end", "time");
  }
}
