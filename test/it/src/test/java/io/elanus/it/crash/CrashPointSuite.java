package io.elanus.it.crash;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.meta.LeaseId;
import io.elanus.it.crash.CrashSwitch.Step;
import io.elanus.role.coord.Coordinator;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.node.ClusterProcess;
import io.elanus.server.node.Host;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.server.storage.StorageBackends;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.CatalogService.ImportList;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.IndexStatus;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Crashes a server before and after every storage write of a DDL operation. After recovery the
/// operation must be fully applied or absent, and a retry with the same idempotency key must
/// succeed and execute only once (B-11 to B-15, B-30, B-41).
///
/// Subclasses supply the storage backends, which stay open across crashes like external services.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class CrashPointSuite {
  private static final String DB = "default";
  private static final String FILE = "import/rows.jsonl";
  private static final int FILE_ROWS = 3;
  private static final Duration TTL = Duration.ofSeconds(10);
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final FieldSchema.Flags NULLABLE = FieldSchema.Flags.NULLABLE;

  /// Uses only two channels to speed up restarts.
  private static final NodeSettings SETTINGS =
      NodeSettings.bind(Settings.of(Map.of("rootCoord.dmlChannelNum", "2")));

  /// Returns the storage backends shared by all incarnations.
  abstract OpenStorageBackends storage() throws Exception;

  /// Returns the operations to test. Subclasses with slow backends may return a subset.
  Set<Kind> kinds() {
    return EnumSet.allOf(Kind.class);
  }

  /// A DDL operation under test, with its prerequisites, its request and a check for its effect.
  enum Kind {
    CREATE_COLLECTION,
    DROP_COLLECTION,
    RENAME_COLLECTION,
    TRUNCATE_COLLECTION,
    ADD_FIELD,
    DROP_FIELD,
    CREATE_PARTITION,
    CREATE_ALIAS,
    CREATE_INDEX,
    LOAD,
    IMPORT;

    List<DdlRequest> prerequisites(String name) {
      return switch (this) {
        case CREATE_COLLECTION -> List.of();
        case DROP_FIELD -> List.of(create(name), ADD_FIELD.request(name), index(name, "more"));
        case LOAD -> List.of(create(name), index(name, "v"));
        default -> List.of(create(name));
      };
    }

    DdlRequest request(String name) {
      return switch (this) {
        case CREATE_COLLECTION -> create(name);
        case DROP_COLLECTION -> new DdlRequest.DropCollection(DB, name);
        case RENAME_COLLECTION -> new DdlRequest.RenameCollection(DB, name, "", name + "_new");
        case TRUNCATE_COLLECTION -> new DdlRequest.TruncateCollection(DB, name);
        case ADD_FIELD ->
            new DdlRequest.AddField(
                DB, name, FieldSchema.of(0, "more", DataType.INT64).withFlags(NULLABLE));
        case DROP_FIELD -> new DdlRequest.DropField(DB, name, "more", null);
        case CREATE_PARTITION -> new DdlRequest.CreatePartition(DB, name, "p");
        case CREATE_ALIAS -> new DdlRequest.CreateAlias(DB, name, name + "_alias");
        case CREATE_INDEX -> index(name, "v");
        case LOAD -> new DdlRequest.Load(DB, name, List.of(), /* replicas= */ 0, List.of());
        case IMPORT -> new DdlRequest.Import(DB, name, "", List.of(List.of(FILE)), Map.of());
      };
    }

    String label() {
      return name().toLowerCase(Locale.ROOT);
    }

    /// Returns a predicate that tests whether the operation has been applied to collection `name`.
    Predicate<Incarnation> effect(String name) {
      return switch (this) {
        case CREATE_COLLECTION -> server -> server.find(name).isPresent();
        case DROP_COLLECTION -> server -> server.find(name).isEmpty();
        case RENAME_COLLECTION ->
            server -> {
              boolean moved = server.find(name + "_new").isPresent();
              assertThat(server.find(name).isPresent())
                  .as("exactly one of the two names exists")
                  .isNotEqualTo(moved);
              return moved;
            };
        case TRUNCATE_COLLECTION ->
            server -> server.get(name).vchannels().stream().allMatch(server::isTruncated);
        case ADD_FIELD -> server -> server.get(name).schema().fields().size() == 3;
        case DROP_FIELD ->
            server -> {
              boolean dropped = server.get(name).schema().field("more") == null;
              assertThat(server.indexes(name).isEmpty())
                  .as("the index is dropped with its field")
                  .isEqualTo(dropped);
              return dropped;
            };
        case CREATE_PARTITION -> server -> server.get(name).partitions().size() == 2;
        case CREATE_ALIAS -> server -> server.find(name + "_alias").isPresent();
        case CREATE_INDEX -> server -> !server.indexes(name).isEmpty();
        case LOAD -> server -> server.isLoaded(name);
        case IMPORT -> server -> server.isImported(name);
      };
    }

    private static DdlRequest create(String name) {
      FieldSchema key =
          FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY);
      FieldSchema vector =
          FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "4"));
      return new DdlRequest.CreateCollection(
          DB,
          new CollectionSchema(
              name, "", /* dynamicFieldEnabled= */ false, /* version= */ 1, List.of(key, vector)),
          /* shards= */ 2,
          /* partitions= */ 0,
          new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
    }

    private static DdlRequest index(String name, String field) {
      Map<String, String> params = Map.of("index_type", "FLAT", "metric_type", "L2");
      return new DdlRequest.CreateIndex(DB, name, field, "i", params, params);
    }
  }

  /// An in-process server with all roles, from startup until its simulated crash.
  static final class Incarnation implements AutoCloseable {
    private final OpenStorageBackends storage;
    private final CrashSwitch crashSwitch = new CrashSwitch();
    private final SystemThreads threads = new SystemThreads("life", (_, _) -> {});
    private final ClusterProcess process;

    Incarnation(OpenStorageBackends storage) throws Exception {
      this.storage = storage;
      StorageBackends wrapped =
          new OpenStorageBackends(
              crashSwitch.wrap(storage.meta()), crashSwitch.wrap(storage.wal()), storage.objects());
      NodeId id = Session.newNodeId(wrapped.meta()).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      LoopbackConnector connector = new LoopbackConnector();
      this.process =
          new ClusterProcess(
              new Host(threads, new Rng(id.value()), (_, _) -> {}, new SimpleMeterRegistry()),
              wrapped,
              SETTINGS,
              id,
              List.of(Role.values()),
              connector,
              TTL);
      connector.services = process.services();
      process.start("here:1").get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
      while (!process.isLeader()) {
        pause();
      }
      coordinator().whenChannelsReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    /// Resolves every service to the local instance.
    private static final class LoopbackConnector implements Connector {
      private volatile Map<Class<?>, Object> services = Map.of();

      @Override
      public <S> S connect(Member member, Class<S> service) {
        return service.cast(Objects.requireNonNull(services.get(service)));
      }

      @Override
      public void disconnect(Member member) {}
    }

    private Coordinator coordinator() {
      return Objects.requireNonNull(process.coordinatorOrNull());
    }

    private CallContext context(String key) {
      return new CallContext(Deadline.after(threads.clock(), TIMEOUT), "test", key);
    }

    CompletableFuture<DdlResponse> send(DdlRequest request, String key) {
      return coordinator().catalog().ddl(context(key), request);
    }

    DdlResponse ddl(DdlRequest request, String key) throws Exception {
      return send(request, key).get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }

    Optional<CollectionMeta> find(String name) {
      try {
        return Optional.of(
            coordinator()
                .catalog()
                .collection(context(""), FindCollection.byName(DB, name))
                .thenApply(CollectionView::meta)
                .get(TIMEOUT.toSeconds(), TimeUnit.SECONDS));
      } catch (ExecutionException e) {
        DbException error = WireStatus.classify(e);
        assertThat(error.code()).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
        return Optional.empty();
      } catch (InterruptedException | TimeoutException e) {
        throw new AssertionError(e);
      }
    }

    List<IndexStatus> indexes(String name) {
      return coordinator()
          .dataCoord()
          .indexes(context(""), new DataCoordService.ListIndexes(get(name).id()))
          .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
          .join()
          .indexes();
    }

    boolean isTruncated(VChannel vchannel) {
      return coordinator()
          .dataCoord()
          .channelRecovery(context(""), new DataCoordService.FindChannelRecovery(vchannel))
          .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
          .join()
          .checkpoint()
          .truncationTick()
          .isAfter(HybridTs.ZERO);
    }

    boolean isLoaded(String name) {
      return coordinator()
              .queryCoord()
              .loadStatus(context(""), new QueryCoordService.FindLoad(get(name).id(), List.of()))
              .orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS)
              .join()
              .state()
          != QueryCoordService.LoadState.NOT_LOADED;
    }

    /// Waits until every import job has ended or the process has died.
    void awaitImports() throws Exception {
      while (!crashSwitch.isDead()) {
        CompletableFuture<ImportList> jobs = imports(null);
        await(jobs);
        if (crashSwitch.isDead()
            || jobs.join().imports().stream().allMatch(j -> j.phase().isFinished())) {
          return;
        }
        pause();
      }
    }

    private CompletableFuture<ImportList> imports(@Nullable CollectionId collection) {
      return coordinator().catalog().imports(context(""), new FindImports(0, collection));
    }

    /// Returns whether the collection has an import job and, if so, asserts that it imported each
    /// row once. Call [#awaitImports] first.
    boolean isImported(String name) {
      CollectionMeta collection = get(name);
      List<ImportStatus> jobs = imports(collection.id()).join().imports();
      if (jobs.isEmpty()) {
        return false;
      }
      assertThat(jobs).as("one job per idempotency key").hasSize(1);
      assertThat(jobs.getFirst().phase()).isEqualTo(ImportPhase.COMPLETED);
      assertThat(
              coordinator()
                  .dataCoord()
                  .countRows(context(""), new DataCoordService.CountRows(collection.id(), null))
                  .join()
                  .rows())
          .isEqualTo(FILE_ROWS);
      return true;
    }

    /// Waits for recovered broadcasts and imports, which resume in the background.
    void awaitIdle() throws Exception {
      while (!coordinator().broadcaster().tasks().get().isEmpty()) {
        pause();
      }
      awaitImports();
    }

    CollectionMeta get(String name) {
      return find(name).orElseThrow();
    }

    /// Waits until the call completes or the process has crashed.
    void await(CompletableFuture<?> response) throws Exception {
      while (!crashSwitch.isDead() && !response.isDone()) {
        pause(response);
      }
      if (!crashSwitch.isDead()) {
        response.get();
      }
    }

    private static void pause() throws Exception {
      pause(new CompletableFuture<>());
    }

    /// Waits up to 2 ms for `future`.
    private static void pause(CompletableFuture<?> future) throws Exception {
      try {
        future.get(2, TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        return; // The caller polls again.
      }
    }

    /// Stops the server without further storage writes, then revokes its leases to simulate their
    /// expiry.
    @Override
    public void close() {
      crashSwitch.abortPendingCalls();
      process.close();
      threads.close();
      for (LeaseId lease : crashSwitch.leases()) {
        storage.meta().revokeLease(lease).orTimeout(TIMEOUT.toSeconds(), TimeUnit.SECONDS).join();
      }
    }
  }

  @ParameterizedTest
  @MethodSource("kinds")
  void ddlIsAtomicAndIdempotentAtEveryCrashPoint(Kind kind) throws Exception {
    List<Step> steps = Step.numbered(stepsOf(kind));

    List<String> crashed = new ArrayList<>();
    for (int i = 0; i < steps.size(); i++) {
      if (crashAndRecover(kind, steps.get(i), kind.label() + "_" + i)) {
        crashed.add(steps.get(i).name());
      }
    }
    // Some recorded steps belong to background work and may not recur.
    assertThat(crashed).hasSizeGreaterThan(steps.size() / 2);
    assertThat(crashed)
        .as("every phase has crashed")
        .contains("before write of broadcast/task/", "after write of broadcast/task/")
        .anyMatch(name -> name.startsWith("before append"))
        .anyMatch(name -> name.startsWith("after append"));
  }

  /// Runs the operation without a crash and returns the names of the storage steps that it passed.
  private List<String> stepsOf(Kind kind) throws Exception {
    String name = kind.label() + "_whole";
    String rows =
        IntStream.range(0, FILE_ROWS)
            .mapToObj("{\"id\":%d,\"v\":[1,2,3,4]}\n"::formatted)
            .collect(Collectors.joining());
    storage().objects().put(FILE, rows.getBytes(StandardCharsets.UTF_8));
    try (Incarnation server = new Incarnation(storage())) {
      for (DdlRequest earlier : kind.prerequisites(name)) {
        server.ddl(earlier, "");
      }
      server.awaitIdle();
      server.crashSwitch.arm(null);
      server.ddl(kind.request(name), "key-" + name);
      server.awaitImports();
      return server.crashSwitch.passed();
    }
  }

  /// Crashes at `step`, recovers and checks the outcome. Returns false if the step was never
  /// reached.
  private boolean crashAndRecover(Kind kind, Step step, String name) throws Exception {
    Predicate<Incarnation> effect = kind.effect(name);
    DdlRequest request = kind.request(name);
    boolean crashed;
    List<String> passed;
    try (Incarnation first = new Incarnation(storage())) {
      for (DdlRequest earlier : kind.prerequisites(name)) {
        first.ddl(earlier, "");
      }
      first.awaitIdle();
      first.crashSwitch.arm(step);
      first.await(first.send(request, "key-" + name));
      first.awaitImports();
      crashed = first.crashSwitch.isDead();
      passed = first.crashSwitch.passed();
    }
    try (Incarnation second = new Incarnation(storage())) {
      second.awaitIdle();
      // A persisted task must complete. A crash at a background write can precede the task's
      // write, or find it in flight, which allows both outcomes.
      if (passed.contains("after write of broadcast/task/")) {
        assertThat(effect.test(second)).as("crash after %s", passed).isTrue();
      } else if (!passed
          .subList(0, passed.size() - 1)
          .contains("before write of broadcast/task/")) {
        assertThat(effect.test(second)).as("crash after %s", passed).isFalse();
      }

      DdlResponse retried = second.ddl(request, "key-" + name);
      assertThat(second.ddl(request, "key-" + name)).as("one result").isEqualTo(retried);
      second.awaitIdle();
      assertThat(effect.test(second)).as("after the retry, crash at %s", step).isTrue();
    }
    return crashed;
  }
}
