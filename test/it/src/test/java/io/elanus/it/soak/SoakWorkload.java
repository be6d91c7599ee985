package io.elanus.it.soak;

import static io.elanus.it.soak.SoakData.BATCH_ROWS;
import static io.elanus.it.soak.SoakData.BULK;
import static io.elanus.it.soak.SoakData.DIM;
import static io.elanus.it.soak.SoakData.LEDGER;
import static io.elanus.it.soak.SoakData.TEXT;
import static io.elanus.it.soak.SoakData.WIDE;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.RunAnalyzerRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import java.io.IOException;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;

/// The requests of one client, and the writes that the server has acknowledged to it.
final class SoakWorkload {
  private static final int TIMEOUT_S = 30;
  private static final String ALL_VECTORS = "'filter':'id >= 0','limit':16000,'outputFields':['v']";
  private static final List<String> INDEXES =
      List.of(
          "'IVF_PQ'",
          "'IVF_SQ8'",
          "'DISKANN'",
          "'HNSW','params':{'M':2048,'efConstruction':60000}",
          "'HNSW_PRQ','params':{'m':2,'nbits':24,'nrq':16}");
  private static final List<String> PATTERNS =
      List.of("(\\\\\\\\w?){500}z$", "((a{1000}){1000}){1000}", "w1 w2");

  enum Kind {
    BULK_UPSERT,
    REST_UPSERT,
    TEXT_UPSERT,
    LEDGER_WRITES,
    LONG_DEFAULTS,
    INDEX_BUILD,
    IMPORT,
    COMPACTION,
    GRPC_QUERY,
    REST_QUERY,
    MANY_QUERIES,
    DEEP_SEARCH,
    HYBRID_SEARCH,
    GROUPED_SEARCH,
    TEXT_SEARCH,
    LONG_FILTER,
    REGEX,
    ANALYZER,
    UNREAD_RESPONSE,
    UNFINISHED_UPLOAD
  }

  private final long id;
  private final SoakData data;
  private final Random random;

  /// The name of a collection that only this client uses and keeps recreating.
  private final String scratch;

  private final List<Long> inserted = new ArrayList<>();
  private final List<Long> updated = new ArrayList<>();
  private final List<Long> deleted = new ArrayList<>();
  private long sequence;

  /// The `version` of this client's last acknowledged batch in [SoakData#BULK], or 0 if there is
  /// none.
  private long bulkVersion;

  SoakWorkload(int id, SoakData data, long seed) {
    this.id = id;
    this.data = data;
    this.random = new Random(seed);
    this.scratch = "scratch" + id;
  }

  Kind nextKind() {
    return Kind.values()[random.nextInt(Kind.values().length)];
  }

  String scratchCollection() {
    return scratch;
  }

  void run(Kind kind, SoakClient client) throws Exception {
    sequence++;
    switch (kind) {
      case BULK_UPSERT -> upsertBatch(client);
      case REST_UPSERT -> client.rest("entities/upsert", BULK, data.wideRows(upTo(1000)));
      case TEXT_UPSERT -> upsertText(client);
      case LEDGER_WRITES -> writeLedger(client);
      case LONG_DEFAULTS -> insertLongDefaults(client);
      case INDEX_BUILD -> buildIndex(client);
      case IMPORT -> importFile(client);
      case COMPACTION -> client.rest("collections/compact", pick(List.of(BULK, TEXT, LEDGER)), "");
      case GRPC_QUERY -> query(client, pick(List.of(WIDE, WIDE, BULK, TEXT)), "id >= 0", "*");
      case REST_QUERY -> client.rest("entities/query", WIDE, ALL_VECTORS);
      case MANY_QUERIES -> search(client, SoakData.search(WIDE, DIM, upTo(8000), 100), upTo(10));
      case DEEP_SEARCH ->
          search(
              client,
              SoakData.search(pick(List.of(WIDE, BULK)), DIM, upTo(2), 16_384).addOutputFields("v"),
              TIMEOUT_S);
      case HYBRID_SEARCH -> hybridSearch(client);
      case GROUPED_SEARCH ->
          client.rest(
              "entities/search",
              WIDE,
              "'limit':1600,'groupingField':'id','groupSize':10,'data':["
                  + data.jsonVector()
                  + "]");
      case TEXT_SEARCH ->
          client.rest(
              "entities/search",
              TEXT,
              "'limit':1000,'outputFields':['t'],'data':['" + words(upTo(8000)) + "']");
      case LONG_FILTER ->
          query(
              client, WIDE, "id in " + Arrays.toString(random.ints(upTo(500_000)).toArray()), "id");
      case REGEX -> client.count(TEXT, "t =~ \\'" + pick(PATTERNS) + "\\'");
      case ANALYZER -> analyze(client);
      case UNREAD_RESPONSE -> abandon(client.stall(WIDE, ALL_VECTORS, 0));
      case UNFINISHED_UPLOAD ->
          abandon(client.stall(WIDE, "'filter':'" + " ".repeat(50_000) + "'", upTo(60_000_000)));
    }
  }

  /// Asserts that every acknowledged write is visible.
  void verify(SoakClient client) throws Exception {
    if (bulkVersion > 0) {
      assertThat(
              client.count(
                  BULK,
                  "%d <= id < %d and version >= %d"
                      .formatted(id * BATCH_ROWS, (id + 1) * BATCH_ROWS, bulkVersion)))
          .isEqualTo(BATCH_ROWS);
    }
    assertThat(client.count(LEDGER, "id in " + inserted)).isEqualTo(inserted.size());
    assertThat(client.count(LEDGER, "version == 1 and id in " + updated)).isEqualTo(updated.size());
    assertThat(client.count(LEDGER, "id in " + deleted)).isZero();
  }

  private void upsertBatch(SoakClient client) throws IOException {
    client.grpc(MilvusServiceGrpc.getUpsertMethod(), data.batch(BULK, id, sequence), TIMEOUT_S);
    bulkVersion = sequence;
  }

  private void upsertText(SoakClient client) throws Exception {
    int first = random.nextInt(500);
    client.rest(
        "entities/upsert",
        TEXT,
        SoakData.rows(upTo(100), i -> "'id':%d,'t':'%s'".formatted(first + i, words(8000))));
  }

  /// Inserts two rows, then updates the first and deletes the second. The client id in the high 32
  /// bits keeps the keys distinct between clients.
  private void writeLedger(SoakClient client) throws Exception {
    long key = (id << 32) + 2 * sequence;
    client.rest(
        "entities/insert",
        LEDGER,
        SoakData.rows(2, i -> "'v':[0,1],'version':0,'id':" + (key + i)));
    inserted.add(key);
    client.rest(
        "entities/upsert", LEDGER, "'partialUpdate':true,'data':[{'version':1,'id':" + key + "}]");
    updated.add(key);
    client.rest("entities/delete", LEDGER, "'filter':'version == 0 and id == " + (key + 1) + "'");
    deleted.add(key + 1);
  }

  private void insertLongDefaults(SoakClient client) throws Exception {
    int rows = upTo(10_000);
    client.rest("collections/drop", scratch, "");
    SoakData.create(
        client,
        scratch,
        2,
        """
        ,{'fieldName':'p','dataType':'Int64','isPartitionKey':true},
        {'fieldName':'t','dataType':'VarChar','elementTypeParams':{'max_length':65535},'defaultValue':'%s'}
        """
            .formatted("x".repeat(60_000)),
        "'FLAT'");
    client.rest(
        "entities/insert",
        scratch,
        SoakData.rows(rows, i -> "'v':[0,1],'id':%d,'p':%d".formatted(i, i)));
    assertThat(client.count(scratch, "")).isEqualTo(rows);
  }

  /// The build runs until it ends or the next use of the scratch collection drops it.
  private void buildIndex(SoakClient client) throws Exception {
    String index = pick(INDEXES);
    client.rest("collections/drop", scratch, "");
    SoakData.createWide(client, scratch, index);
    client.grpc(MilvusServiceGrpc.getInsertMethod(), data.batch(scratch, 0, 0), TIMEOUT_S);
    client.rest("collections/flush", scratch, "");
    assertThat(client.count(scratch, "")).isEqualTo(BATCH_ROWS);
  }

  private void importFile(SoakClient client) throws Exception {
    client.rest("collections/drop", scratch, "");
    SoakData.createWide(client, scratch, "'AUTOINDEX'");
    client.rest("jobs/import/create", scratch, "'files':[['" + SoakData.IMPORT_FILE + "']]");
  }

  private void hybridSearch(SoakClient client) throws Exception {
    String subRequest = "{'annsField':'v','limit':16384,'data':[" + data.jsonVector() + "]}";
    client.rest(
        "entities/hybrid_search",
        WIDE,
        "'limit':1000,'outputFields':['v'],'rerank':{'strategy':'rrf'},'search':"
            + Collections.nCopies(upTo(64), subRequest));
  }

  private void analyze(SoakClient client) throws IOException {
    client.grpc(
        MilvusServiceGrpc.getRunAnalyzerMethod(),
        RunAnalyzerRequest.newBuilder()
            .setWithDetail(true)
            .addAllPlaceholder(
                Collections.nCopies(2, ByteString.copyFromUtf8("a ".repeat(upTo(500_000)))))
            .build()
            .toByteString(),
        TIMEOUT_S);
  }

  private static void query(SoakClient client, String collection, String filter, String output)
      throws IOException {
    client.grpc(
        MilvusServiceGrpc.getQueryMethod(),
        QueryRequest.newBuilder()
            .setCollectionName(collection)
            .setExpr(filter)
            .addOutputFields(output)
            .build()
            .toByteString(),
        TIMEOUT_S);
  }

  private static void search(SoakClient client, SearchRequest.Builder request, int timeoutS)
      throws IOException {
    client.grpc(MilvusServiceGrpc.getSearchMethod(), request.build().toByteString(), timeoutS);
  }

  private void abandon(Socket socket) throws IOException, InterruptedException {
    try (socket) {
      Thread.sleep(upTo(15_000));
    }
  }

  private String words(int count) {
    return random
        .ints(count, 0, 100_000)
        .mapToObj(word -> "w" + word)
        .collect(Collectors.joining(" "));
  }

  /// Returns the maximum itself, or one of its fractions down to 1/32.
  private int upTo(int max) {
    return Math.max(1, max >> random.nextInt(6));
  }

  private String pick(List<String> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
