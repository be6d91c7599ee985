package io.elanus.it.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.it.cluster.ProcessCluster.Member;
import io.elanus.it.support.RestClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Wipes etcd and restores older snapshots of it, under a cluster of processes on Kafka and S3.
@Timeout(600)
@Tag("full")
@Tag("deadline")
class EtcdRestoreIT {

  /// A running coordinator can notice this before it compares the identities.
  private static final String OUTDATED_CHECKPOINT = "the metadata is older than its checkpoint";

  private static final int ROWS = 10;

  /// Orphans are deleted within two seconds, and sessions survive a restart of etcd.
  private static final List<String> SETTINGS =
      List.of(
          "dataCoord.gc.interval=1s",
          "dataCoord.gc.missingTolerance=0",
          "dataCoord.gc.dropTolerance=5s",
          "etcd.requestTimeout=60s",
          "common.session.ttl=10s");

  private final Path directory;
  private final ExternalServices services;
  private final ProcessCluster cluster;

  EtcdRestoreIT(@TempDir Path directory) throws IOException, InterruptedException {
    this.directory = directory;
    this.services = ExternalServices.start(directory);
    this.cluster = new ProcessCluster(directory, services);
  }

  @AfterEach
  void stop() throws IOException {
    cluster.close();
    services.close();
  }

  /// `StoreIdentityIT` tests the same in every run, with stores in memory.
  @Test
  @Tag("long")
  void clusterDoesNotStartOnEmptyOrOlderEtcd() throws Exception {
    Path older;
    try (RestClient rest = startWorkers(launch("coordinator"))) {
      create(rest, "first");
      older = services.etcd().snapshot();
      insertAndFlush(rest, "first", ROWS);
      create(rest, "second");
    }
    cluster.close();
    Path latest = services.etcd().snapshot();
    List<Path> objects = listObjects();

    services.etcd().restore(older);
    assertRefuses(launch("coordinator"), "the metadata is older than the object store");
    assertRefuses(launch("streamingnode"), "the metadata is older than the object store");
    services.etcd().restore(null);
    assertRefuses(launch("coordinator"), "the metadata is missing");
    assertThat(listObjects()).isEqualTo(objects);

    services.etcd().restore(latest);
    try (RestClient rest = startWorkers(launch("coordinator"))) {
      assertThat(count(rest, "first")).isEqualTo(2 * ROWS);
      assertThat(count(rest, "second")).isEqualTo(ROWS);
    }
  }

  @Test
  void runningClusterStopsOnEmptyOrOlderEtcd() throws Exception {
    Member coordinator = launch("coordinator");
    List<Path> objects;
    try (RestClient rest = startWorkers(coordinator)) {
      create(rest, "first");
      Path older = services.etcd().snapshot();
      create(rest, "second");
      objects = listObjects();
      // The coordinator keeps its lease, and is about to delete what the snapshot needs.
      rest.postOk("collections/drop", "{'collectionName':'first'}");
      services.etcd().restore(older);
      assertRefuses(
          coordinator, OUTDATED_CHECKPOINT, "the metadata is older than the object store");
    }
    cluster.close();
    assertThat(listObjects()).containsAll(objects);

    cluster.recover();
    coordinator = launch("coordinator");
    try (RestClient rest = startWorkers(coordinator)) {
      assertThat(rest.postOk("collections/list", "{}").toString()).isEqualTo("[\"second\"]");
      assertThat(count(rest, "second")).isEqualTo(ROWS);
      create(rest, "third");
      coordinator.kill();
      coordinator = launch("coordinator");
      coordinator.awaitLeadership();
      create(rest, "fourth");
      assertThat(count(rest, "third")).isEqualTo(ROWS);

      services.etcd().restore(null);
      objects = listObjects();
      assertRefuses(coordinator, OUTDATED_CHECKPOINT, "the metadata is missing");
    }
    assertThat(listObjects()).containsAll(objects);
  }

  private Member launch(String command, String... settings) throws IOException {
    return cluster.launch(
        command, Stream.concat(SETTINGS.stream(), Stream.of(settings)).toArray(String[]::new));
  }

  /// Starts the other roles once `coordinator` is active, and connects to the proxy.
  private RestClient startWorkers(Member coordinator) throws Exception {
    coordinator.awaitLeadership();
    for (Member node : List.of(launch("streamingnode"), launch("querynode"), launch("datanode"))) {
      node.awaitReady();
    }
    Member proxy = launch("proxy");
    proxy.awaitReady();
    return new RestClient("http://127.0.0.1:" + proxy.clientPort());
  }

  private static void assertRefuses(Member member, String... reasons) throws Exception {
    assertThat(member.awaitFailure())
        .containsAnyOf(reasons)
        .contains("etcd.rootPath", "'elanus recover'");
  }

  /// Lists the segment files in the directory of the S3 server.
  private List<Path> listObjects() throws IOException {
    try (Stream<Path> files = Files.walk(directory.resolve("s3/cluster/files/segments"))) {
      List<Path> found = files.filter(Files::isRegularFile).sorted().toList();
      assertThat(found).isNotEmpty();
      return found;
    }
  }

  private static void create(RestClient rest, String name) {
    rest.postOk("collections/create", "{'collectionName':'%s','dimension':2}".formatted(name));
    insertAndFlush(rest, name, 0);
  }

  private static void insertAndFlush(RestClient rest, String name, int firstId) {
    String rows =
        IntStream.range(firstId, firstId + ROWS)
            .mapToObj(id -> "{'id':%d,'vector':[1,%d]}".formatted(id, id))
            .collect(Collectors.joining(","));
    rest.postOk("entities/insert", "{'collectionName':'%s','data':[%s]}".formatted(name, rows));
    rest.postOk("collections/flush", "{'collectionName':'%s'}".formatted(name));
  }

  private static int count(RestClient rest, String name) {
    rest.awaitLoaded(name);
    String query =
        "{'collectionName':'%s','filter':'id >= 0','consistencyLevel':'Strong'}".formatted(name);
    return rest.postOk("entities/query", query).getAsJsonArray().size();
  }
}
