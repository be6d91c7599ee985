package io.elanus.it.soak;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.wire.proto.milvus.BatchDescribeCollectionRequest;
import io.elanus.wire.proto.milvus.FlushRequest;
import io.elanus.wire.proto.milvus.MilvusServiceGrpc;
import io.elanus.wire.proto.milvus.SearchRequest;
import io.elanus.wire.proto.milvus.SubSearchRequest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Random;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Sends small requests that demand disproportionate memory or CPU to a server with a 256 MB heap.
@Tag("full")
@Timeout(300)
@SuppressWarnings("NullAway.Init") // Set before all tests.
@Tag("deadline")
class AmplificationIT {
  private static final String KEY = "{'fieldName':'id','dataType':'Int64','isPrimary':true},";
  private static final String VECTOR =
      "{'fieldName':'v','dataType':'FloatVector','elementTypeParams':{'dim':2}},";
  private static final String INDEX = "'indexParams':[{'fieldName':'v','metricType':'L2'}]";

  private static SoakServer server;
  private static SoakClient client;
  private static Path objects;

  @BeforeAll
  static void start(@TempDir Path directory) throws Exception {
    objects = directory.resolve("data/objects");
    server = new SoakServer(directory, /* budgetMb= */ 512);
    client = new SoakClient(server.port());
  }

  @AfterAll
  static void stop() throws Exception {
    server.close();
    client.close();
  }

  /// Waits until all request memory is released, which shows that the work has stopped, and checks
  /// the server's health.
  @AfterEach
  void releasesEverything() throws Exception {
    while (reserved() > 0) {
      pause();
    }
    server.page("/healthz");
  }

  private static long reserved() throws IOException {
    return server.reservations().getOrDefault("requests", 0L);
  }

  private static void pause() throws InterruptedException {
    LockSupport.parkNanos(20_000_000);
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
  }

  private static void create(String name, String fields) throws Exception {
    client.rest(
        "collections/create", name, "'schema':{'fields':[" + KEY + VECTOR + fields + "]}," + INDEX);
    while (!client.rest("collections/get_load_state", name, "").contains("LoadStateLoaded")) {
      pause();
    }
  }

  private static String textMatchField(String name, String filters) {
    return "{'fieldName':'%s','dataType':'VarChar','nullable':true,'elementTypeParams':{'max_length':65535,'enable_analyzer':true,'enable_match':true,'analyzer_params':{'tokenizer':'standard','filter':[%s]}}}"
        .formatted(name, filters);
  }

  private static String row(String value) {
    return "{'id':1,'v':[1,2],'f':'" + value + "'}";
  }

  private static void insert(String collection, String value) throws Exception {
    client.rest("entities/insert", collection, "'data':[" + row(value) + "]");
  }

  @Test
  void rejectsFileResourceOverBudget() throws Exception {
    Files.writeString(objects.resolve("words.txt"), "word\n".repeat(4_000_000));

    assertThatThrownBy(
            () -> client.rest("file_resources/add", "", "'name':'words','path':'words.txt'"))
        .hasMessageContaining(MemoryBudget.SETTING);
  }

  @Test
  void boundsMemoryForRepeatedNames() throws Exception {
    create(
        "names",
        IntStream.range(0, 60)
            .mapToObj(i -> textMatchField("f" + i, ""))
            .collect(Collectors.joining(",")));
    var names = Collections.nCopies(100_000, "names");
    var describe = BatchDescribeCollectionRequest.newBuilder().addAllCollectionName(names).build();
    var search =
        SearchRequest.newBuilder()
            .addAllPartitionNames(names)
            .addAllSubReqs(Collections.nCopies(1000, SubSearchRequest.getDefaultInstance()))
            .build();

    client.grpc(
        MilvusServiceGrpc.getFlushMethod(),
        FlushRequest.newBuilder().addAllCollectionNames(names).build().toByteString(),
        60);
    assertThatThrownBy(() ->
            client.grpc(
                MilvusServiceGrpc.getBatchDescribeCollectionMethod(), describe.toByteString(), 60))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThatThrownBy(
            () -> client.grpc(MilvusServiceGrpc.getSearchMethod(), search.toByteString(), 60))
        .hasMessageContaining("placeholders");
  }

  @Test
  void rejectsGeometriesOverBudget() throws Exception {
    create("shapes", "{'fieldName':'f','dataType':'Geometry'}");
    Random random = new Random(1);
    insert(
        "shapes",
        IntStream.range(0, 4000)
            .mapToObj(_ -> random.nextInt(99_999) + " " + random.nextInt(99_999))
            .collect(Collectors.joining(",", "LINESTRING(", ")")));

    assertThatThrownBy(
            () -> client.count("shapes", "st_crosses(f, \\'LINESTRING(0 0, 9999 9999)\\')"))
        .hasMessageContaining(MemoryBudget.SETTING);
    assertThatThrownBy(() -> insert("shapes", "MULTIPOINT(" + "1 1,".repeat(900_000) + "1 1)"))
        .hasMessageContaining(MemoryBudget.SETTING);
  }

  @Test
  void analyzersThatTogetherExceedTheHeapAreRebuilt() throws Exception {
    for (int c = 0; c < 8; c++) {
      String prefix = "{'type':'regex','expr':'word|" + c;
      create(
          "patterns" + c,
          IntStream.range(0, 30)
              .mapToObj(i ->
                  textMatchField(
                      i == 0 ? "f" : "f" + i,
                      "{'type':'synonym','synonyms':['x,y']},"
                          + String.join(
                              ",",
                              Collections.nCopies(2, prefix + i + "a{1000}".repeat(14) + "'}"))))
              .collect(Collectors.joining(",")));
    }
    insert("patterns0", "word");

    assertThat(client.count("patterns0", "text_match(f, \\'word\\')")).isEqualTo(1);
  }

  @Test
  void slowAnalysisYieldsAndStopsOnDisconnect() throws Exception {
    String synonyms = "{'type':'synonym','synonyms':['x,y']}";
    create(
        "slow",
        textMatchField(
            "f", synonyms + ",{'type':'regex','expr':'" + "[ab]{1000}".repeat(10) + "c'}"));
    create("fast", textMatchField("f", synonyms));
    String rows = "'data':" + Collections.nCopies(60, row("a".repeat(65_000)));

    try (var _ = client.stall("entities/insert", "slow", rows, /* withheldBytes= */ 0);
        var _ = client.stall("entities/insert", "slow", rows, /* withheldBytes= */ 0)) {
      for (int i = 0; i < 100; i++) {
        insert("fast", "x");
      }
      assertThat(reserved()).isGreaterThan(rows.length());
    }
  }
}
