package io.elanus.it.fuzz;

import static io.elanus.it.fuzz.ReadGenerator.pair;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.server.node.StandaloneNode;
import io.elanus.testkit.Scale;
import io.elanus.wire.proto.common.MilvusCluster;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.common.PlaceholderType;
import io.elanus.wire.proto.common.PlaceholderValue;
import io.elanus.wire.proto.milvus.CreateCollectionRequest;
import io.elanus.wire.proto.milvus.QueryRequest;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
import io.elanus.wire.proto.milvus.UpdateReplicateConfigurationRequest;
import io.elanus.wire.proto.newer.MetricAggSpec;
import io.elanus.wire.proto.newer.SearchAggregationSpec;
import io.elanus.wire.proto.newer.SearchRequestPart;
import io.elanus.wire.proto.schema.CollectionSchema;
import io.elanus.wire.proto.schema.FunctionSchema;
import io.elanus.wire.proto.schema.TemplateArrayValue;
import io.elanus.wire.proto.schema.TemplateValue;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Sends amplified requests, one at a time, to a server in this JVM, and fails if one occupies much
/// more heap than the server has reserved for it. The properties of [FuzzIT] apply, and
/// `-Delanus.fuzz.timeoutMs=N` gives each generated request more time.
@Timeout(value = 60, unit = TimeUnit.MINUTES, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
@SuppressWarnings("NullAway.Init") // Set before all tests.
@Tag("full")
@Tag("deadline")
class AllocationFuzzIT {
  private static final int REQUESTS =
      Integer.getInteger("elanus.fuzz.requests", Scale.rounds(60, 500));
  private static final int FIRST = Integer.getInteger("elanus.fuzz.first", 0);
  private static final long SEED = Long.getLong("elanus.seed", 1);

  /// Ends generated requests that are merely slow.
  private static final Duration TIMEOUT =
      Duration.ofMillis(Integer.getInteger("elanus.fuzz.timeoutMs", Scale.of(300, 1_000)));

  private static final int MAX_REQUEST_BYTES = 4 << 20;

  /// A reservation can come and go while the heap is measured, so an excess must repeat.
  private static final int CONFIRMATIONS = 3;

  /// Covers the classes and bounded caches that the server fills on first use.
  private static final long MAX_RETAINED_BYTES = 40 << 20;

  /// Covers what one series of similar requests fills, apart from the caches that are weighed.
  private static final long MAX_RESIDUE_BYTES = 5 << 20;

  private static FuzzFindings findings;
  private static StandaloneNode node;
  private static FuzzClient client;
  private static HeapMonitor heap;
  private static long idleBytes;

  @BeforeAll
  @Timeout(300)
  static void start() throws Exception {
    findings = new FuzzFindings();
    node =
        StandaloneNode.startInMemory(
            Settings.of(IndexedCollections.SETTINGS)
                .with(Map.of("proxy.port", "0", "common.http.managementPort", "-1"))
                .with(Map.of(MemoryBudget.SETTING, "512")));
    client = new FuzzClient(node.port(), /* token= */ "", findings);
    IndexedCollections.create(client.rest());
    heap = new HeapMonitor(node.memory());
    idleBytes = heap.sampleIdle().unreservedBytes();
  }

  @AfterAll
  static void stop() {
    client.close();
    node.close();
    findings.close();
  }

  @AfterEach
  void foundAndRetainsNothing() {
    assertThat(findings.report()).as("seed %s", SEED).isEmpty();
    HeapMonitor.Sample idle = heap.sampleIdle();
    assertThat(idle.unreservedBytes() - idleBytes)
        .as("bytes retained with seed %s:%n%s", SEED, idle.evidence())
        .isLessThan(MAX_RETAINED_BYTES);
  }

  /// Records a finding if the request exceeds its reservation, and returns whether it succeeded.
  private static boolean check(String label, FuzzRequest request, Duration timeout) {
    for (int run = 1; ; run++) {
      CompletableFuture<Boolean> succeeded = new CompletableFuture<>();
      HeapMonitor.Sample excess =
          heap.measure(() -> request.send("", timeout).thenAccept(succeeded::complete));
      if (excess.unreservedBytes() <= HeapMonitor.TOLERANCE_BYTES) {
        return succeeded.join();
      }
      if (run == CONFIRMATIONS) {
        findings.add(
            request.name()
                + " exceeds its reservation "
                + excess.evidence().lines().skip(4).limit(1).toList(),
            "%s, by %d MB: %s%n%s"
                .formatted(
                    label, excess.unreservedBytes() >> 20, request.describe(), excess.evidence()));
        return succeeded.join();
      }
    }
  }

  private static boolean succeeds(Message read) {
    return check(
        "a read", client.grpc().call(read, /* isCompressed= */ false), Duration.ofMinutes(1));
  }

  private static QueryRequest query(String collection, String filter) {
    return QueryRequest.newBuilder()
        .setCollectionName(collection)
        .setExpr(filter)
        .addOutputFields("count(*)")
        .build();
  }

  private static SearchRequest.Builder search(String collection, String field, int dim) {
    PlaceholderValue.Builder vector =
        PlaceholderValue.newBuilder()
            .setType(PlaceholderType.FloatVector)
            .addValues(ByteString.copyFrom(new byte[dim * Float.BYTES]));
    return SearchRequest.newBuilder()
        .setCollectionName(collection)
        .setPlaceholderGroup(
            PlaceholderGroup.newBuilder().addPlaceholders(vector).build().toByteString())
        .addSearchParams(pair("anns_field", field))
        .addSearchParams(pair("topk", 300));
  }

  @Test
  @Tag("long")
  void generatedRequestsOccupyNoMoreHeapThanTheyReserve() throws Exception {
    System.out.println("AllocationFuzzIT: -Delanus.seed=" + SEED);
    int successes = 0;
    for (int i = FIRST; i < FIRST + REQUESTS; i++) {
      client.restoreCollection();
      FuzzValues values = new FuzzValues(new Rng(SEED).split(String.valueOf(i)));
      successes +=
          check("request " + i, client.amplified(values, MAX_REQUEST_BYTES), TIMEOUT) ? 1 : 0;
    }
    System.out.println("AllocationFuzzIT: " + successes + " of " + REQUESTS + " succeeded");
  }

  @Test
  void finishedRequestsLeaveNoMoreHeapThanIsAccountedFor() {
    // Recall is sampled from the first search on that uses the index.
    assertThat(succeeds(Residue.search("").build())).isTrue();
    SoftAssertions softly = new SoftAssertions();
    for (Residue residue : Residue.values()) {
      heap.emptyCaches();
      HeapMonitor.Sample before = heap.sampleIdle();
      for (int i = 0; i < Scale.rounds(1, 3) * residue.requests; i++) {
        FuzzRequest request = residue.request(client, i);
        assertThat(request.send("", Duration.ofMinutes(1)).join()).as("%s", residue).isTrue();
      }
      HeapMonitor.Sample after = heap.sampleIdle();
      softly
          .assertThat(after.unreservedBytes() - before.unreservedBytes())
          .as("bytes left by %s:%n%s", residue, after.evidence())
          .isLessThan(MAX_RESIDUE_BYTES);
    }
    softly.assertAll();
  }

  @Test
  void boundsIndexPlansOfLongFilters() {
    String literal = "grams like '%" + "a".repeat(100_000) + "%'";
    String complements =
        IntStream.range(0, 20_000).mapToObj(i -> "n != " + i).collect(joining(" or "));

    assertThat(succeeds(query("graphs", literal))).as("long grams").isTrue();
    assertThat(succeeds(query("lists", literal))).as("many grams").isTrue();
    assertThat(succeeds(query(IndexedCollections.TALL, complements))).as("complements").isTrue();
  }

  @Test
  void keepsThePositionsOfARepeatedWordOnce() {
    assertThat(succeeds(query("lists", "phrase_match(text, 'a a')"))).isTrue();
    assertThat(succeeds(query("lists", "phrase_match(text, '" + "a ".repeat(20_000) + "')")))
        .isTrue();
  }

  @Test
  void stopsMatchingTermsAtTheDeadline() {
    // Takes minutes. The monitor fails if the work outlasts the call.
    QueryRequest slow = query("lists", "text_match(text, '" + "a ".repeat(200_000) + "')");

    assertThat(
            check(
                "a slow read",
                client.grpc().call(slow, /* isCompressed= */ false),
                Duration.ofSeconds(1)))
        .isFalse();
  }

  @Test
  void reservesTheNamesThatBucketsRepeat() throws Exception {
    for (int length : new int[] {1, 1 << 20}) {
      SearchAggregationSpec.Builder buckets =
          SearchAggregationSpec.newBuilder()
              .addFields("n")
              .setSize(1000)
              .putMetrics(
                  "m".repeat(length),
                  MetricAggSpec.newBuilder().setOp("max").setFieldName("id").build());
      ByteString part =
          SearchRequestPart.newBuilder().setSearchAggregation(buckets).build().toByteString();

      assertThat(succeeds(search(IndexedCollections.TALL, "FLAT", 2).mergeFrom(part).build()))
          .isEqualTo(length == 1);
    }
  }

  @Test
  void boundsListsOfFields() {
    SearchRequest.Builder search =
        search("graphs", "HNSW", 8)
            .addSearchParams(pair("group_by_fields", "text,".repeat(20_000) + "n"));

    assertThat(succeeds(search.build())).isTrue();
    String keys = IntStream.range(0, 1025).mapToObj(i -> "key" + i).collect(joining(","));
    assertThat(
            succeeds(
                search("graphs", "HNSW", 8).addSearchParams(pair("order_by_fields", keys)).build()))
        .isFalse();
    assertThat(
            succeeds(
                query("graphs", "").toBuilder()
                    .addQueryParams(search.getSearchParams(2))
                    .addQueryParams(pair("limit", 10))
                    .build()))
        .isTrue();
  }

  @Test
  void countsSubSearchesBeforeConvertingThem() {
    SearchRequest.Builder search = search("graphs", "HNSW", 8);
    search.addAllSubReqs(Collections.nCopies(600_000, SubSearchRequest.getDefaultInstance()));

    assertThat(succeeds(search.build())).isFalse();
  }

  @Test
  void reservesTheConvertedFormOfFunctions() {
    for (int count : new int[] {1 << 18, 1 << 20}) {
      List<FunctionSchema> empty = Collections.nCopies(count, FunctionSchema.getDefaultInstance());
      SearchRequest.Builder search = search("graphs", "HNSW", 8);
      search.getFunctionScoreBuilder().addAllFunctions(empty);
      CreateCollectionRequest.Builder create =
          CreateCollectionRequest.newBuilder()
              .setCollectionName("functions")
              .setSchema(
                  CollectionSchema.newBuilder().addAllFunctions(empty).build().toByteString());

      assertThat(succeeds(search.build())).isFalse();
      assertThat(succeeds(create.build())).isFalse();
    }
  }

  @Test
  void reservesTheConvertedValuesOfTemplates() {
    int count = 4_000_000;
    TemplateArrayValue.Builder numbers = TemplateArrayValue.newBuilder();
    numbers.getLongDataBuilder().addAllData(Collections.nCopies(count, 1L));
    TemplateArrayValue.Builder json = TemplateArrayValue.newBuilder();
    json.getJsonDataBuilder().addData(ByteString.copyFromUtf8("[" + "1,".repeat(count / 2) + "1]"));

    for (TemplateArrayValue.Builder list : List.of(numbers, json)) {
      TemplateValue value = TemplateValue.newBuilder().setArrayVal(list).build();
      QueryRequest.Builder query = query("graphs", "n in {list} and n in {missing}").toBuilder();
      assertThat(succeeds(query.putExprTemplateValues("list", value).build())).isFalse();
    }
  }

  @Test
  void countsClustersBeforeConvertingThem() {
    UpdateReplicateConfigurationRequest.Builder update =
        UpdateReplicateConfigurationRequest.newBuilder();
    update
        .getReplicateConfigurationBuilder()
        .addAllClusters(Collections.nCopies(1 << 20, MilvusCluster.getDefaultInstance()));

    assertThat(succeeds(update.build())).isFalse();
  }

  @Test
  void segmentsDoNotRetainFilters() {
    for (int i = 0; i < 16; i++) {
      assertThat(succeeds(query("lists", "text like '%" + "b".repeat(600_000) + i + "'"))).isTrue();
    }
  }
}
