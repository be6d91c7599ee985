package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.drop;
import static io.elanus.role.coord.fixture.CoordinatorFixture.dropPartition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.schema;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.imports.ImportConfig;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.ImportPhase;
import io.elanus.wire.meta.ImportStatus;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CatalogService.FindImports;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.Gauge;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Tests the limit on stored metadata. There is no DataNode, so an import job stays unfinished
/// until it is aborted or times out.
class MetadataLimitTest {
  private static final int LIMIT_BYTES = 200_000;
  private static final String PADDING = "x".repeat(200);
  private static final String PATH = "import/" + PADDING + ".json";

  private final CoordinatorFixture fixture = new CoordinatorFixture();

  private Instance start(long limitBytes) {
    Coordinator.Options defaults = Coordinator.Options.DEFAULT;
    fixture.options =
        new Coordinator.Options(
            defaults.segments(),
            defaults.loads(),
            defaults.imports(),
            defaults.replication(),
            limitBytes);
    return fixture.start();
  }

  /// Sends requests until one exceeds the limit, and returns the number of those that were
  /// admitted.
  private static int fill(Instance instance, IntFunction<DdlRequest> requests) {
    for (int i = 0; i < 500; i++) {
      Throwable failure =
          instance.threads.await(instance.send(requests.apply(i)).handle((_, e) -> e));
      if (failure != null) {
        assertThat(WireStatus.classify(Futures.unwrap(failure)).code())
            .isEqualTo(ErrorCode.MEMORY_LIMIT_EXCEEDED);
        return i;
      }
    }
    throw new AssertionError("every request was admitted");
  }

  static Stream<IntFunction<DdlRequest>> growingRequests() {
    return Stream.of(
        i -> newCollection("c" + i),
        i -> alias("a", PADDING + i),
        i -> partition("a", PADDING + i),
        i -> new DdlRequest.AlterDatabase(DB, Map.of("k" + i, PADDING), List.of()),
        i -> new DdlRequest.CreatePrivilegeGroup(PADDING + i),
        i ->
            new DdlRequest.CreateResourceGroup(
                PADDING + i, new ResourceGroupMeta.Config(0, 0, List.of(), List.of(), Map.of())),
        _ -> importInto("a", Map.of()));
  }

  @ParameterizedTest
  @MethodSource("growingRequests")
  void limitsEveryKindOfRecordAcrossRestarts(IntFunction<DdlRequest> requests) {
    Instance instance = start(LIMIT_BYTES);
    instance.ddl(newCollection("a"));

    int admitted = fill(instance, requests);

    assertThat(admitted).isGreaterThan(3);
    assertThat(fill(start(LIMIT_BYTES), i -> requests.apply(admitted + i))).isZero();
  }

  @Test
  void reportsUsageAsGauge() {
    Instance instance = start(LIMIT_BYTES);
    Gauge usage =
        instance.metrics.get("elanus_metadata_usage_ratio").tag("share", "catalog").gauge();

    int admitted = fill(instance, i -> newCollection("c" + i));
    assertThat(usage.value()).isBetween(0.9, 1.4);

    IntStream.range(0, admitted).forEach(i -> instance.ddl(drop("c" + i)));
    instance.purgeDropped();
    assertThat(usage.value()).isLessThan(0.5);
  }

  @Test
  void countsSchemaOncePerShard() {
    int single = fill(start(LIMIT_BYTES), i -> newCollection("c" + i));
    Instance instance = start(LIMIT_BYTES);
    IntStream.range(0, single).forEach(i -> instance.ddl(drop("c" + i)));
    instance.purgeDropped();

    assertThat(fill(instance, i -> newCollection(schema("c" + i), /* shards= */ 8)))
        .isBetween(1, single / 3);
  }

  @Test
  void countsTheObjectsOfSmallProperties() {
    Map<String, String> properties =
        IntStream.range(0, 1000).boxed().collect(Collectors.toMap(String::valueOf, _ -> "a"));

    // They take 9 KB in the store, but over 100 KB on the heap.
    assertThat(fill(start(LIMIT_BYTES), i -> new DdlRequest.CreateDatabase("d" + i, properties)))
        .isZero();
  }

  @Test
  void storeOverItsLimitOpensAndShrinks() {
    Instance before = start(Long.MAX_VALUE);
    before.ddl(newCollection("a"));
    before.ddl(partition("a", "p"));
    before.ddl(index("a", "vec", "i"));
    before.ddl(alias("a", "b"));
    before.ddl(new DdlRequest.AlterCollection(DB, "a", Map.of("k", PADDING), List.of()));
    long job = before.ddl(importInto("a", Map.of("auto_commit", "false"))).jobId();

    Instance full = start(/* limitBytes= */ 100);

    assertThat(fill(full, _ -> newCollection("c"))).isZero();
    full.ddl(new DdlRequest.EndImport(job, /* commit= */ false));
    full.ddl(new DdlRequest.AlterCollection(DB, "a", Map.of(), List.of("k")));
    full.ddl(new DdlRequest.DropAlias(DB, "b"));
    full.ddl(dropPartition("a", "p"));
    full.ddl(drop("a"));
    assertThat(full.find(DB, "a")).isNull();
  }

  private static DdlRequest importInto(String collection, Map<String, String> options) {
    return new DdlRequest.Import(
        DB, collection, "", Collections.nCopies(2, List.of(PATH)), options);
  }

  private static List<ImportStatus> jobs(Instance instance, long id) {
    FindImports request = new FindImports(id, /* collectionId= */ null);
    return instance
        .threads
        .await(instance.coordinator.catalog().imports(CONTEXT, request))
        .imports();
  }

  private static long failedJob(Instance instance, String collection) {
    long id = instance.ddl(importInto(collection, Map.of("timeout", "1ms"))).jobId();
    instance.threads.advance(Duration.ofMillis(10));
    return id;
  }

  @Test
  void unfinishedImportsBlockNoDdlAndFreeTheirShareWhenTheyEnd() {
    Instance instance = start(LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    int admitted = fill(instance, _ -> importInto("a", Map.of("timeout", "5s")));

    instance.ddl(newCollection("b"));
    instance.threads.advance(Duration.ofSeconds(6));

    assertThat(fill(instance, _ -> importInto("b", Map.of("timeout", "5s")))).isEqualTo(admitted);
  }

  @Test
  void uncommittedImportsOfOneCollectionLeaveRoomForOthers() {
    Instance instance = start(LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    fill(instance, _ -> importInto("a", Map.of("auto_commit", "false")));

    assertThat(instance.ddl(importInto("b", Map.of())).jobId()).isPositive();
  }

  @Test
  void importsThatFillTheirShareLeaveRoomForAnotherCollectionOfTheDatabase() {
    Instance instance = start(2L * LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    fill(instance, _ -> importInto("a", Map.of("auto_commit", "false")));

    // The lower limit stands in for the growth of these jobs.
    assertThat(start(LIMIT_BYTES).ddl(importInto("b", Map.of())).jobId()).isPositive();
  }

  @Test
  void jobLimitHasAReserveForOtherCollections() {
    fixture.options =
        new Coordinator.Options(
            fixture.options.segments(),
            fixture.options.loads(),
            new ImportConfig(/* maxFiles= */ 2, /* maxJobs= */ 8, Duration.ZERO));
    Instance instance = fixture.start();
    Stream.of("a", "b", "c").forEach(name -> instance.ddl(newCollection(name)));
    IntStream.range(0, 8).forEach(_ -> instance.ddl(importInto("a", Map.of())));

    assertThat(instance.expectFailure(importInto("a", Map.of()))).hasMessageContaining("limit");
    instance.ddl(importInto("b", Map.of()));
    assertThat(instance.expectFailure(importInto("c", Map.of()))).hasMessageContaining("limit");
  }

  @Test
  void collectionThatFillsTheCatalogLeavesRoomForOthers() {
    Instance instance = start(2L * LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    fill(instance, i -> partition("a", PADDING + i));

    instance.ddl(newCollection("b"));

    assertThat(fill(instance, i -> partition("a", PADDING + "more" + i))).isZero();
  }

  private static DdlRequest createIn(String database, String name) {
    return new DdlRequest.CreateCollection(
        database,
        schema(name),
        /* shards= */ 1,
        /* partitions= */ 0,
        newCollection(name).options());
  }

  private static void createAndDrop(Instance instance, String database, String name) {
    instance.ddl(createIn(database, name));
    instance.ddl(new DdlRequest.DropCollection(database, name));
  }

  private static Stream<String> retained(Instance instance) {
    Catalog catalog = (Catalog) instance.coordinator.catalogView();
    return catalog.retentions().stream()
        .map(
            each -> Objects.requireNonNull(catalog.retainedCollection(each.collectionId())).name());
  }

  @Test
  void databaseThatFillsTheCatalogLosesOnlyItsOwnDroppedCollections() {
    Instance instance = start(4L * LIMIT_BYTES);
    instance.ddl(new DdlRequest.CreateDatabase("ann", Map.of()));
    createAndDrop(instance, DB, "before");
    createAndDrop(instance, "ann", "own");

    fill(instance, i -> createIn("ann", "c" + i));
    createAndDrop(instance, DB, "after");
    instance.ddl(new DdlRequest.DropCollection("ann", "c0"));
    instance.threads.advance(Duration.ofSeconds(30));

    assertThat(retained(instance)).containsExactlyInAnyOrder("before", "after");
  }

  @Test
  void furtherDropsDoNotPostponeThePurgesOfAShortage() {
    Instance instance = start(4L * LIMIT_BYTES);
    createAndDrop(instance, DB, "first");
    fill(instance, i -> newCollection("c" + i));
    assertThat(retained(instance)).containsExactly("first");

    for (int i = 0; i < 3; i++) {
      instance.ddl(drop("c" + i));
      instance.threads.advance(Duration.ofSeconds(2));
    }

    assertThat(retained(instance)).isEmpty();
  }

  @Test
  void largeCollectionsDoNotPurgeASmallOneOfTheirDatabase() {
    Instance instance = start(LIMIT_BYTES);
    createAndDrop(instance, DB, "small");
    instance.ddl(newCollection("a"));

    fill(instance, i -> partition("a", PADDING + i));
    instance.threads.advance(Duration.ofSeconds(30));

    assertThat(retained(instance)).containsExactly("small");
  }

  private Instance startWithCountLimits(int maxCapacity) {
    CoordConfig defaults = CoordConfig.DEFAULT;
    fixture.config =
        new CoordConfig(
            defaults.channels(),
            new CoordConfig.Limits(
                /* maxPartitions= */ 1024,
                /* maxDatabases= */ 2,
                maxCapacity,
                /* maxCollections= */ 64,
                /* maxCollectionsPerDatabase= */ 1024,
                /* maxResourceGroups= */ 1),
            defaults.broadcasts(),
            defaults.users(),
            defaults.roles(),
            defaults.groups(),
            new CoordConfig.Drops(Duration.ofHours(1), /* maxCollections= */ 3),
            defaults.writes(),
            defaults.indexes(),
            defaults.time());
    return fixture.start();
  }

  @Test
  void concurrentCreationsOfOneDatabaseDoNotUseTheReserve() {
    Instance instance = startWithCountLimits(/* maxCapacity= */ 1024);

    var responses =
        IntStream.range(0, 72).mapToObj(i -> instance.send(newCollection("c" + i))).toList();

    assertThat(responses)
        .filteredOn(response -> instance.threads.await(response.handle((_, e) -> e == null)))
        .hasSize(64);
  }

  @Test
  void countLimitsSpareTheDatabaseThatHoldsLittle() {
    Instance instance = startWithCountLimits(/* maxCapacity= */ 64);
    instance.ddl(new DdlRequest.CreateDatabase("ann", Map.of()));
    createAndDrop(instance, DB, "first");

    IntStream.range(0, 5).forEach(i -> createAndDrop(instance, "ann", "d" + i));
    instance.threads.advance(Duration.ofSeconds(5));
    IntStream.range(0, 64).forEach(i -> instance.ddl(createIn("ann", "c" + i)));

    assertThat(retained(instance)).containsExactly("first", "d3", "d4");
    assertThat(instance.expectFailure(new DdlRequest.CreatePartition("ann", "c0", "p")).code())
        .isEqualTo(ErrorCode.GENERAL_CAPACITY_EXCEEDED);
    instance.ddl(newCollection("b"));
  }

  @Test
  void importsIntoManyCollectionsLeaveRoomForAnotherDatabase() {
    fixture.options =
        new Coordinator.Options(
            fixture.options.segments(),
            fixture.options.loads(),
            new ImportConfig(/* maxFiles= */ 2, /* maxJobs= */ 8, Duration.ZERO));
    Instance instance = fixture.start();
    instance.ddl(new DdlRequest.CreateDatabase("bob", Map.of()));
    instance.ddl(createIn("bob", "b"));
    IntStream.range(0, 9).forEach(i -> instance.ddl(newCollection("c" + i)));
    IntStream.range(0, 9).forEach(i -> instance.ddl(importInto("c" + i, Map.of())));

    DdlRequest other = new DdlRequest.Import("bob", "b", "", List.of(List.of(PATH)), Map.of());
    assertThat(instance.ddl(other).jobId()).isPositive();
  }

  @Test
  void segmentsOverTheirShareDenyWritesToTheirCollectionOnly() {
    Instance instance = start(LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    CollectionMeta noisy = instance.collection("a");
    SegmentMeta.Location location =
        new SegmentMeta.Location(
            noisy.id(), noisy.partitions().getFirst().id(), noisy.vchannels().getFirst());
    instance.proxies.invalidated.clear();

    for (int i = 1; i < 500 && instance.proxies.invalidated.isEmpty(); i++) {
      assertThat(instance.view("a").writeDenial()).isNull();
      SegmentMeta segment =
          SegmentMeta.flushed(
              new SegmentId(i), location, "segments/" + i, DataCoordFixture.stats(i, 1));
      instance.threads.await(instance.coordinator.dataCoord().reportFlushed(CONTEXT, segment));
      instance.threads.pump();
    }

    assertThat(instance.proxies.invalidated.getFirst().collectionId()).isEqualTo(noisy.id());
    assertThat(instance.view("a").writeDenial()).contains("the segment records would exceed");
    assertThat(instance.view("b").writeDenial()).isNull();
    instance.ddl(partition("a", "p"));
    assertThat(start(LIMIT_BYTES).view("a").writeDenial()).isNotNull();
  }

  @Test
  void evictsFinishedJobsOfTheCollectionThatHasTheMost() {
    Instance instance = start(LIMIT_BYTES);
    instance.ddl(newCollection("a"));
    instance.ddl(newCollection("b"));
    long quiet = failedJob(instance, "a");
    List<Long> noisy = IntStream.range(0, 40).mapToObj(_ -> failedJob(instance, "b")).toList();

    Instance next = start(LIMIT_BYTES);

    List<Long> retained = jobs(next, /* id= */ 0).stream().map(ImportStatus::jobId).toList();
    assertThat(retained).contains(quiet, noisy.getLast()).doesNotContain(noisy.getFirst());
    assertThat(fixture.backingStore.range(KeyRange.prefix("import/job/")).join().entries())
        .hasSameSizeAs(retained);
    ImportStatus described = jobs(next, quiet).getFirst();
    assertThat(described.phase()).isEqualTo(ImportPhase.FAILED);
    assertThat(described.files())
        .extracting(ImportStatus.File::path)
        .allMatch(path -> path.contains(PATH))
        .hasSize(2);
  }

  @Test
  void boundsWhatAnImportRequestStores() {
    Instance instance = start(Long.MAX_VALUE);
    instance.ddl(newCollection("a"));
    Map<String, String> many =
        IntStream.range(0, 65).boxed().collect(Collectors.toMap(String::valueOf, _ -> "a"));

    assertThat(
            Stream.of(
                    importInto("a", many),
                    importInto("a", Map.of("k", PADDING.repeat(50))),
                    new DdlRequest.Import(DB, "a", "", List.of(List.of(PATH.repeat(5))), Map.of()),
                    new DdlRequest.Import(
                        DB, "a", "", List.of(Collections.nCopies(1025, "a.npy")), Map.of()))
                .map(request -> instance.expectFailure(request).code()))
        .containsOnly(ErrorCode.PARAMETER_INVALID);
  }
}
