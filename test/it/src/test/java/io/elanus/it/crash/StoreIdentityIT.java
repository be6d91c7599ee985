package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.it.support.RestClient;
import io.elanus.server.cluster.Role;
import io.elanus.server.config.StartupException;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.node.ClusterNode;
import io.elanus.server.storage.StorageBackends;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Starts servers on stores that do not belong together, and follows the advice that they give.
@Timeout(300)
@Tag("full")
class StoreIdentityIT {
  private static final String FORCE = "elanus.storage.forceStart";
  private static final int ROWS = 10;

  /// Dropped files are deleted, and the WAL is truncated, at once.
  private static final Map<String, String> SETTINGS =
      Map.of(
          "elanus.drop.retention.seconds",
          "0",
          "rootCoord.dmlChannelNum",
          "2",
          "proxy.port",
          "0",
          "common.http.managementPort",
          "-1",
          "dataCoord.gc.dropTolerance",
          "0",
          "streaming.walRecovery.persistInterval",
          "20ms");

  @TempDir static Path copies = Path.of("unset");
  @TempDir Path temp = Path.of("unset");

  /// Writes `earlier` with the collection `first`, its successor `latest` with more rows and the
  /// collection `second`, and the unrelated directory `foreign`.
  @BeforeAll
  static void writeDirectories() throws IOException {
    Path latest = copies.resolve("latest");
    run(latest, SETTINGS, rest -> create(rest, "first"));
    copy(latest, copies.resolve("earlier"));
    run(
        latest,
        SETTINGS,
        rest -> {
          insert(rest, "first", ROWS);
          create(rest, "second");
        });
    run(copies.resolve("foreign"), SETTINGS, rest -> create(rest, "other"));
  }

  private static void run(Path data, Map<String, String> settings, Consumer<RestClient> requests)
      throws IOException {
    try (Elanus db = Elanus.start(data, settings);
        RestClient rest = new RestClient(db.uri())) {
      requests.accept(rest);
    }
  }

  private static Map<String, String> forced() {
    Map<String, String> settings = new TreeMap<>(SETTINGS);
    settings.put(FORCE, "true");
    return settings;
  }

  private static void create(RestClient rest, String name) {
    rest.postOk("collections/create", "{'collectionName':'%s','dimension':2}".formatted(name));
    insert(rest, name, 0);
    flush(rest, name);
  }

  private static void flush(RestClient rest, String name) {
    rest.postOk("collections/flush", "{'collectionName':'%s'}".formatted(name));
  }

  private static void insert(RestClient rest, String name, int firstId) {
    String rows =
        IntStream.range(firstId, firstId + ROWS)
            .mapToObj(id -> "{'id':%d,'vector':[1,%d]}".formatted(id, id))
            .collect(Collectors.joining(","));
    rest.postOk("entities/insert", "{'collectionName':'%s','data':[%s]}".formatted(name, rows));
  }

  private static int count(RestClient rest, String name) {
    rest.awaitLoaded(name);
    String query =
        "{'collectionName':'%s','filter':'id >= 0','consistencyLevel':'Strong'}".formatted(name);
    return rest.postOk("entities/query", query).getAsJsonArray().size();
  }

  private static void copy(Path from, Path to) throws IOException {
    try (Stream<Path> files = Files.walk(from)) {
      for (Path file :
          files.filter(each -> !each.startsWith(from.resolve("meta/native"))).toList()) {
        Files.copy(file, to.resolve(from.relativize(file)));
      }
    }
  }

  /// Returns the contents of the files in the `stores` that exist.
  private static Map<Path, ByteBuffer> contents(Path data, String... stores) throws IOException {
    Map<Path, ByteBuffer> contents = new TreeMap<>();
    try (Stream<Path> files = Files.walk(data)) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        if (Stream.of(stores).anyMatch(data.relativize(file)::startsWith)) {
          contents.put(file, ByteBuffer.wrap(Files.readAllBytes(file)));
        }
      }
    }
    return contents;
  }

  /// Copies `latest`, moves one of its stores to `original`, and takes that of `source` instead.
  private Path replace(String store, String source) throws IOException {
    Path data = temp.resolve("data");
    copy(copies.resolve("latest"), data);
    Files.move(data.resolve(store), temp.resolve("original"));
    if (!source.equals("none")) {
      copy(copies.resolve(source).resolve(store), data.resolve(store));
    }
    return data;
  }

  @ParameterizedTest
  @CsvSource({
    "meta, none, the metadata is missing",
    "meta, earlier, the metadata is older than the object store",
    "meta, foreign, belong to different deployments",
    "wal, none, the WAL is missing",
    "wal, earlier, the WAL is older than the metadata",
    "wal, foreign, the WAL and the metadata belong to different deployments",
    "objects, none, the object store is missing",
    "objects, earlier, the object store is older than the metadata",
    "objects, foreign, the object store and the metadata belong to different deployments"
  })
  void refusesToStartUntilTheOriginalIsPutBack(String store, String source, String reason)
      throws IOException {
    Path data = replace(store, source);
    Map<Path, ByteBuffer> before = contents(data, "wal", "objects");

    assertThatThrownBy(() -> Elanus.start(data, SETTINGS).close())
        .hasMessageContainingAll(reason, "Put back", FORCE + "=true");

    assertThat(contents(data, "wal", "objects")).isEqualTo(before);
    if (!source.equals("none")) {
      Files.move(data.resolve(store), temp.resolve("wrong"));
    }
    assertThat(data.resolve(store)).doesNotExist();
    Files.move(temp.resolve("original"), data.resolve(store));
    run(data, SETTINGS, rest -> assertThat(count(rest, "first")).isEqualTo(2 * ROWS));
  }

  @Test
  void forcedStartDoesNotTakeOverTheObjectsOfAnotherDeployment() throws IOException {
    Path data = replace("objects", "foreign");
    Map<Path, ByteBuffer> before = contents(data, "objects");

    assertThatThrownBy(() -> run(data, forced(), _ -> {}))
        .hasMessageContaining("does not take over");

    assertThat(contents(data, "objects")).isEqualTo(before);
  }

  /// `rows` is what remains of the collection `first`, whose second batch is only in the WAL.
  @ParameterizedTest
  @CsvSource({"meta, none, 0", "meta, earlier, 20", "wal, none, 10", "wal, foreign, 10"})
  void forcedStartServesWhatRemainsAndKeepsAllSegments(String store, String source, int rows)
      throws IOException {
    Path data = replace(store, source);
    Map<Path, ByteBuffer> before = contents(data, "objects/segments");

    run(
        data,
        forced(),
        rest -> {
          create(rest, "third");
          if (rows == 0) {
            rest.postOk("collections/create", "{'collectionName':'first','dimension':2}");
          }
          assertThat(count(rest, "first")).isEqualTo(rows);
          insert(rest, "first", 2 * ROWS);
          flush(rest, "first");
        });
    run(
        data,
        SETTINGS,
        rest -> {
          assertThat(count(rest, "first")).isEqualTo(rows + ROWS);
          assertThat(count(rest, "third")).isEqualTo(ROWS);
        });

    assertThat(contents(data, "objects/segments")).containsAllEntriesOf(before);
  }

  @Test
  void missingMetadataLogStopsTheServerUnlessForced() throws IOException {
    Path data = temp.resolve("data");
    copy(copies.resolve("latest"), data);
    try (Stream<Path> files = Files.list(data.resolve("meta/rocks"))) {
      Files.delete(
          files
              .filter(file -> file.toString().endsWith(".log"))
              .sorted()
              .findFirst()
              .orElseThrow());
    }
    Map<Path, ByteBuffer> before = contents(data, "objects/segments");

    assertThatThrownBy(() -> Elanus.start(data, SETTINGS).close())
        .hasMessageContainingAll("a log file is missing", FORCE + "=true");
    run(data, forced(), rest -> create(rest, "third"));

    assertThat(contents(data, "objects/segments")).containsAllEntriesOf(before);
  }

  @Test
  void acceptsTheRootOfANewVolume() throws IOException {
    Files.createDirectory(temp.resolve("lost+found"));

    run(temp, SETTINGS, rest -> rest.postOk("collections/list", "{}"));
  }

  /// Stores that outlive the nodes, like etcd, Kafka and S3.
  private record SharedStores(MetaStore meta, WalBackend wal, ObjectStore objects)
      implements StorageBackends {
    ClusterNode start(Map<String, String> settings, Role... roles) throws StartupException {
      return ClusterNode.start(
          List.of(roles), Settings.of(settings), Tracer.NONE, "memory", _ -> this);
    }

    SharedStores withMeta(Threads threads, List<KeyValue> snapshot) {
      MetaStore other = new MemoryMetaStore(threads.clock(), threads.timers());
      snapshot.stream()
          .filter(entry -> entry.lease().isNone())
          .forEach(entry -> other.txn(Txn.put(entry.key(), entry.value())).join());
      return new SharedStores(other, wal, objects);
    }

    @Override
    public void close() {}
  }

  @Test
  @Tag("deadline")
  void clusterWithEmptyOrOlderMetadataDeletesNothing() throws Exception {
    try (SystemThreads threads = new SystemThreads("stores", (_, _) -> {})) {
      SharedStores stores =
          new SharedStores(
              new MemoryMetaStore(threads.clock(), threads.timers()),
              new MemoryWal(),
              new MemoryObjectStore());
      List<KeyValue> snapshot;
      try (ClusterNode node = stores.start(SETTINGS, Role.values());
          RestClient rest = new RestClient(node.uri())) {
        create(rest, "first");
        create(rest, "dropped");
        snapshot = stores.meta().range(KeyRange.ALL).join().entries();
        ObjectStat dropped = stores.objects().list("segments/").getLast();
        insert(rest, "first", ROWS);
        flush(rest, "first");
        rest.postOk("collections/drop", "{'collectionName':'dropped'}");
        while (stores.objects().exists(dropped.key())) {
          rest.postOk("collections/list", "{}");
        }
      }
      List<ObjectStat> before = stores.objects().list("");
      SharedStores empty = stores.withMeta(threads, List.of());
      SharedStores older = stores.withMeta(threads, snapshot);

      for (Role role : List.of(Role.COORDINATOR, Role.STREAMING_NODE, Role.DATA_NODE)) {
        assertThatThrownBy(() -> empty.start(SETTINGS, role).close())
            .hasMessageContainingAll("the metadata is missing", "etcd.rootPath");
        assertThatThrownBy(() -> older.start(SETTINGS, role).close())
            .hasMessageContaining("the metadata is older");
      }
      assertThat(stores.objects().list("")).isEqualTo(before);

      // A forced start would give up what the checkpoint has.
      try (ClusterNode node = older.start(forced(), Role.COORDINATOR)) {
        assertThat(node.failure().join()).hasMessageContaining("run 'elanus recover'");
      }
      stores.objects().deleteAll(ObjectKeys.CHECKPOINT);
      before = stores.objects().list("");
      try (ClusterNode node = older.start(forced(), Role.values());
          RestClient rest = new RestClient(node.uri())) {
        // The second batch is replayed unless the WAL was truncated first.
        int rows = count(rest, "first");
        assertThat(rows).isIn(ROWS, 2 * ROWS);
        insert(rest, "first", 2 * ROWS);
        assertThat(count(rest, "first")).isEqualTo(rows + ROWS);
      }
      assertThat(stores.objects().list("")).containsAll(before);
    }
  }
}
