package io.elanus.it;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.elanus.base.bytes.Sha256;
import io.elanus.it.support.RestClient;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.repair.Inspection;
import io.elanus.server.storage.DataDirectory;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.proto.newer.RestoreSnapshotRequest;
import io.elanus.wire.proto.newer.RestoreSnapshotResponse;
import io.elanus.wire.proto.newer.SnapshotsGrpc;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.stub.ClientCalls;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.CRC32C;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Tests backward compatibility: a data directory of each cluster version, left after SIGKILL, must
/// open and return the recorded results. `write_data_directory.py` generated the fixtures and
/// describes their content.
@Timeout(180)
@Tag("full")
class OldDataDirectoryIT {
  private static final JsonMapper JSON = JsonMapper.builder().build();
  private static final List<String> COLLECTIONS = List.of("vectors", "scalars", "history");
  private static final long VECTOR_INDEX_MAGIC = 0x58444956_4E414C45L;
  private static final int UNKNOWN_KIND = 12;
  private static final int CLUSTERED_KIND = 13;

  private final Logger rootLogger = (Logger) LoggerFactory.getLogger(Logger.ROOT_LOGGER_NAME);
  private final ListAppender<ILoggingEvent> warnings = new ListAppender<>();

  static List<Path> fixtures() {
    return IntStream.rangeClosed(ClusterVersion.MINIMUM, ClusterVersion.LATEST)
        .mapToObj(version -> Path.of("src/test/golden/version-" + version))
        .toList();
  }

  @BeforeEach
  void captureWarnings() {
    warnings.start();
    rootLogger.addAppender(warnings);
  }

  @AfterEach
  void stopCapturing() {
    rootLogger.detachAppender(warnings);
  }

  @ParameterizedTest
  @MethodSource("fixtures")
  void returnsRecordedResultsAfterUpgrade(Path fixture, @TempDir Path data) throws Exception {
    unzip(fixture.resolve("data.zip"), data);
    try (DataDirectory directory = DataDirectory.open(data)) {
      assertThat(Inspection.run(directory, (_, _) -> {}).problems()).isEmpty();
    }
    try (Elanus db = start(data, /* authorization= */ true)) {
      replayReads(fixture, db);
    }
    // An unreadable index is rebuilt without failing any read, so only the log shows it.
    assertThat(warnings.list)
        .map(event -> event.getFormattedMessage() + event.getKeyValuePairs())
        .noneMatch(line -> line.contains("indexes/"));
  }

  @ParameterizedTest
  @MethodSource("fixtures")
  void oldDataCanBeCompactedAndItsSnapshotsRestored(Path fixture, @TempDir Path data)
      throws Exception {
    unzip(fixture.resolve("data.zip"), data);
    try (Elanus db = start(data, /* authorization= */ false);
        RestClient rest = new RestClient(db.uri())) {
      for (String name : COLLECTIONS) {
        rest.postOk("collections/flush", "{'collectionName':'%s'}".formatted(name));
      }
      // Not "vectors": rebuilt approximate indexes may return other neighbors.
      rest.compact("scalars");
      rest.compact("history");
      assertSnapshotsAreRestored(db, rest);
      assertInvalidManifestsAreRejected(rest, data);
    }
    try (Elanus db = start(data, /* authorization= */ true)) {
      replayReads(fixture, db);
    }
  }

  @Test
  void unreadableIndexIsRebuiltAndItsFileDeleted(@TempDir Path data) throws Exception {
    Path fixture = fixtures().getFirst();
    unzip(fixture.resolve("data.zip"), data);
    List<Path> unreadable = new ArrayList<>();
    try (Stream<Path> files = Files.walk(data.resolve("objects/indexes"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        ByteBuffer header =
            ByteBuffer.wrap(Files.readAllBytes(file)).order(ByteOrder.LITTLE_ENDIAN);
        if (header.getLong(0) == VECTOR_INDEX_MAGIC && header.getInt(12) == CLUSTERED_KIND) {
          int checksumOffset = 56 + 24 * header.getInt(52);
          CRC32C crc = new CRC32C();
          crc.update(header.putInt(12, UNKNOWN_KIND).array(), 0, checksumOffset);
          Files.write(file, header.putInt(checksumOffset, (int) crc.getValue()).array());
          unreadable.add(file);
        }
      }
    }
    assertThat(unreadable).isNotEmpty();

    try (Elanus db = start(data, /* authorization= */ true)) {
      while (unreadable.stream().anyMatch(Files::exists)) {
        replayReads(fixture, db);
      }
      replayReads(fixture, db);
    }
  }

  /// Version 1 had two segment formats. Version 2 has the files of version 3.
  @ParameterizedTest
  @ValueSource(strings = {"1-compound", "3", "5"})
  @Tag("long")
  void intermediateFormatIsConvertedAtTheStart(String version, @TempDir Path data)
      throws Exception {
    earlierFormatIsConvertedAtTheStart(version, data);
  }

  @ParameterizedTest
  @ValueSource(strings = {"1", "4", "6"})
  void earlierFormatIsConvertedAtTheStart(String version, @TempDir Path data) throws Exception {
    Path fixture = Path.of("src/test/golden/version-" + version);
    unzip(fixture.resolve("data.zip"), data);
    Map<Path, String> exported = contentsOf(data.resolve("objects/exported"));
    assertThatThrownBy(() -> DataDirectory.openExisting(data).close())
        .hasMessageContainingAll("an earlier build", "start the server");

    try (Elanus db = start(data, /* authorization= */ false);
        RestClient rest = new RestClient(db.uri())) {
      assertSnapshotsAreRestored(db, rest);
    }
    try (Elanus db = start(data, /* authorization= */ true)) {
      replayReads(fixture, db);
    }

    try (DataDirectory directory = DataDirectory.openExisting(data)) {
      assertThat(Inspection.run(directory, (_, _) -> {}).problems()).isEmpty();
    }
    assertThat(contentsOf(data.resolve("objects/exported"))).containsAllEntriesOf(exported);
    assertThat(warnings.list)
        .filteredOn(event -> event.getLevel().isGreaterOrEqual(Level.WARN))
        .map(event -> event.getFormattedMessage() + event.getKeyValuePairs())
        .noneMatch(line -> line.contains("indexes/") || line.contains("orphan"));
  }

  @ParameterizedTest
  @CsvSource({"1-compound, compound", "4, manifest"})
  void failedConversionLeavesTheDirectoryAsItWas(String version, String damaged, @TempDir Path data)
      throws Exception {
    unzip(Path.of("src/test/golden/version-" + version + "/data.zip"), data);
    try (Stream<Path> files = Files.walk(data.resolve("objects/segments"))) {
      for (Path file : files.filter(each -> each.endsWith(damaged)).toList()) {
        byte[] content = Files.readAllBytes(file);
        content[20] ^= 1;
        Files.write(file, content);
      }
    }
    Map<Path, String> before = filesOf(data);

    assertThatThrownBy(() -> Elanus.start(data).close())
        .hasMessageContainingAll("cannot be converted", "/" + damaged, "that build still opens it");

    assertThat(filesOf(data)).isEqualTo(before);
  }

  /// Leaves out directories and lock files.
  private static Map<Path, String> filesOf(Path directory) throws IOException {
    Map<Path, String> files = contentsOf(directory);
    files.keySet().removeIf(path -> path.toFile().length() == 0 || Files.isDirectory(path));
    return files;
  }

  private static Map<Path, String> contentsOf(Path directory) throws IOException {
    Map<Path, String> contents = new TreeMap<>();
    try (Stream<Path> paths = Files.walk(directory)) {
      for (Path path : paths.toList()) {
        contents.put(path, Files.isDirectory(path) ? "" : Sha256.hex(Files.readAllBytes(path)));
      }
    }
    return contents;
  }

  private static void assertSnapshotsAreRestored(Elanus db, RestClient rest) {
    assertRestored(rest, restoreSnapshot(db, "from_catalog"), "from_catalog");
    String export =
        "{'targetCollectionName':'from_export','snapshotMetadataURI':'exported/snapshot.json'}";
    var job = rest.postOk("jobs/snapshot/restore_external", export).getAsJsonObject();
    assertRestored(rest, job.get("jobId").getAsLong(), "from_export");
  }

  private static void assertInvalidManifestsAreRejected(RestClient rest, Path data)
      throws IOException {
    Path manifest = data.resolve("objects/exported/snapshot.json");
    String genuine = Files.readString(manifest);
    for (List<String> change :
        List.of(
            List.of("\"primaryKey\":true", "\"primaryKey\":false", "primary key is not specified"),
            List.of("\"dim\":\"\\d+\"", "\"dim\":\"1000000\"", "invalid dimension"),
            List.of("\"id\":101,", "\"id\":100,", "field ids must be distinct"),
            List.of("\"vchannels\":\\[[^]]*]", "\"vchannels\":[]", "must have a shard"))) {
      Files.writeString(manifest, genuine.replaceAll(change.get(0), change.get(1)));
      String request = "{'targetCollectionName':'invalid','snapshotMetadataURI':'exported'}";
      assertThat(rest.post("jobs/snapshot/restore_external", request).toString())
          .contains(change.get(2));
    }
  }

  private static Elanus start(Path data, boolean authorization) throws IOException {
    return Elanus.start(
        data,
        Map.of(
            "common.security.authorizationEnabled", String.valueOf(authorization),
            "elanus.security.allowUnprotected", String.valueOf(!authorization),
            "rootCoord.dmlChannelNum", "2",
            // With a target, so few rows would be scanned and the stored graphs never read.
            "elanus.search.recall", "0",
            "indexCoord.segment.minSegmentNumRowsToEnableIndex", "32",
            "dataCoord.compaction.enableAutoCompaction", "false",
            "dataCoord.gc.dropTolerance", "0",
            // The idempotency key and the import job must not expire as the fixture ages.
            "streaming.walBroadcaster.tombstone.maxLifetime", "400000h"));
  }

  /// Repeats each request recorded in the fixture's `reads.jsonl` and compares the response with
  /// the recorded one.
  private static void replayReads(Path fixture, Elanus db) throws Exception {
    List<String> reads = Files.readAllLines(fixture.resolve("reads.jsonl"));
    assertThat(reads).isNotEmpty();
    try (HttpClient http = HttpClient.newHttpClient()) {
      for (String line : reads) {
        JsonNode read = JSON.readTree(line);
        String route = read.path("route").asString();
        byte[] user = read.path("user").asString().getBytes(UTF_8);
        HttpRequest request =
            HttpRequest.newBuilder(URI.create(db.uri() + "/v2/vectordb/" + route))
                .header("Content-Type", "application/json")
                .header("Accept-Type-Allow-Int64", "true")
                .header("Authorization", "Basic " + Base64.getEncoder().encodeToString(user))
                .header("Idempotency-Key", read.path("key").asString())
                .POST(HttpRequest.BodyPublishers.ofString(read.path("body").toString()))
                .build();
        JsonNode response =
            JSON.readTree(http.send(request, HttpResponse.BodyHandlers.ofString()).body());
        String call = route + " " + read.path("body");
        assertThat(response.path("code").asInt(-1)).as("%s: %s", call, response).isZero();
        assertContains(call + " data", response.path("data"), read.path("data"));
      }
    }
  }

  /// Objects may have gained members; everything else must be equal.
  private static void assertContains(String path, JsonNode actual, JsonNode expected) {
    if (expected.isObject()) {
      for (String name : expected.propertyNames()) {
        assertContains(path + "/" + name, actual.path(name), expected.path(name));
      }
    } else if (expected.isArray() && actual.isArray() && actual.size() == expected.size()) {
      for (int i = 0; i < expected.size(); i++) {
        assertContains(path + "/" + i, actual.path(i), expected.path(i));
      }
    } else {
      assertThat(actual.toString()).as(path).isEqualTo(expected.toString());
    }
  }

  /// Starts a restore over raw gRPC, because neither REST nor the Java SDK has this call, and
  /// returns the job id.
  private static long restoreSnapshot(Elanus db, String target) {
    ManagedChannel channel =
        ManagedChannelBuilder.forTarget(URI.create(db.uri()).getAuthority()).usePlaintext().build();
    try {
      RestoreSnapshotResponse response =
          ClientCalls.blockingUnaryCall(
              channel,
              SnapshotsGrpc.getRestoreSnapshotMethod().toBuilder()
                  .setFullMethodName("milvus.proto.milvus.MilvusService/RestoreSnapshot")
                  .build(),
              CallOptions.DEFAULT,
              RestoreSnapshotRequest.newBuilder()
                  .setName("before")
                  .setCollectionName("history")
                  .setTargetCollectionName(target)
                  .build());
      assertThat(response.getStatus().getCode()).as("%s", response).isZero();
      return response.getJobId();
    } finally {
      channel.shutdownNow();
    }
  }

  /// Waits for a restore and checks that it has the rows that were live in the fixture's snapshot
  /// of `history`.
  private static void assertRestored(RestClient rest, long jobId, String name) {
    rest.await(
        "jobs/snapshot/describe",
        "{'jobId':'%d'}".formatted(jobId),
        "state",
        "RestoreSnapshotCompleted");
    rest.postOk("collections/load", "{'collectionName':'%s'}".formatted(name));
    rest.awaitLoaded(name);
    String query = "{'collectionName':'%s','filter':'id >= 0'}".formatted(name);
    assertThat(rest.postOk("entities/query", query).getAsJsonArray())
        .map(row -> row.getAsJsonObject().get("id").getAsInt())
        .containsExactly(0, 2, 3, 4, 5, 6, 7, 8, 9, 10, 12, 13, 14);
  }

  static void unzip(Path archive, Path target) throws IOException {
    try (var zip = new ZipInputStream(Files.newInputStream(archive))) {
      for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
        Path file = target.resolve(entry.getName());
        Files.createDirectories(file.getParent());
        Files.copy(zip, file);
      }
    }
  }
}
