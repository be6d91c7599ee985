package io.elanus.sim;

import static io.elanus.sim.SimClient.DATABASE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.PropertyKeys;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.api.QueryRequest;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.meta.History;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.ReplicationConnector;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests reads as of a time of day, and starts with a wrong clock (rules T-07 and T-08).
@SuppressWarnings("NullAway.Init") // Each test starts its own deployment.
@Tag("full")
class TimeOfDaySimulationTest {
  private static final long YEAR_MS = Duration.ofDays(365).toMillis();
  private static final long WEEK_MS = Duration.ofDays(7).toMillis();
  private static final Map<String, String> HISTORY = Map.of(PropertyKeys.HISTORY_SECONDS, "3600");

  private final Rng rng = new Rng(1);
  private final SimScheduler scheduler = new SimScheduler(rng.split("schedule"));
  private final SimNetwork network = new SimNetwork(scheduler, rng.split("network"), Mutation.NONE);
  private final Violations violations = new Violations(EnumSet.allOf(Checker.class));
  private final SimMachine client =
      new SimMachine(scheduler, rng.split("client"), "client", violations::reportFault);
  private Deployment deployment;
  private List<String> coordinators;

  @AfterEach
  void checkViolations() {
    assertThat(violations.all()).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void readsAsOfATimeJustAfterARestartSeeExactlyTheEarlierWrites(boolean isCluster) {
    start(isCluster);
    create("past", HISTORY);
    List<Long> times = new ArrayList<>();
    for (int round = 0; round < 4; round++) {
      if (round % 2 == 0 && deployment instanceof SimCluster cluster) {
        cluster.restartOneByOne(List.of(coordinators.get(round / 2)));
        runFor(Duration.ofMillis(500));
      } else {
        restart(coordinators);
      }
      for (int i = 0; i < 2; i++) {
        write("past", times.size() + 1, WEEK_MS);
        long timeMs = clocks().max().orElseThrow();
        times.add(timeMs);
        scheduler.run(Duration.ofSeconds(2), () -> clocks().min().orElseThrow() > timeMs + 1);
        assertThat(keysAsOf("past", timeMs)).hasSize(times.size());
      }
    }
    runFor(Duration.ofSeconds(10));

    for (int i = 0; i < times.size(); i++) {
      assertThat(keysAsOf("past", times.get(i))).hasSize(i + 1);
    }
    History.Time time = History.parse(Instant.ofEpochMilli(times.get(2)).toString());
    ddl(new DdlRequest.CreateSnapshot(DATABASE, "past", "s", "", time.ts(), time.isTimeOfDay()));
    ddl(new DdlRequest.RestoreSnapshot(DATABASE, "past", "s", DATABASE, "copy"));
    runFor(Duration.ofSeconds(5));
    ddl(new DdlRequest.Load(DATABASE, "copy", List.of(), /* replicas= */ 1, List.of()));
    assertThat(keys("copy")).containsExactly(1L, 2L, 3L);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void startAYearAheadIsReportedAndUndone(boolean isCluster) {
    start(isCluster);
    create("ttl", Map.of(PropertyKeys.TTL_SECONDS, "100"));
    create("rows", Map.of(PropertyKeys.TTL_FIELD, "expires"));
    create("past", HISTORY);
    for (String name : List.of("early", "late")) {
      create(name, Map.of());
    }
    for (String name : List.of("ttl", "rows", "past")) {
      write(name, 1, WEEK_MS);
      call((proxy, context) -> proxy.flushAndWait(context, DATABASE, name));
    }
    ddl(new DdlRequest.DropCollection(DATABASE, "early"));
    long firstWriteMs = nowMs();

    deployment.hosts().forEach(host -> deployment.jumpClock(host, YEAR_MS));
    restart(deployment.hosts());
    assertThat(keys("rows")).isEmpty();
    runFor(Duration.ofSeconds(15));
    ddl(new DdlRequest.DropCollection(DATABASE, "late"));
    write("ttl", 2, WEEK_MS);
    HybridTs wrong = write("past", 2, WEEK_MS);
    deployment.hosts().forEach(host -> deployment.jumpClock(host, -YEAR_MS));
    runFor(Duration.ofSeconds(3));

    if (deployment instanceof SimCluster cluster) {
      assertThat(cluster.damage()).singleElement().asString().contains("elanus.clock.resetOn");
    }
    assertThatThrownBy(() -> keysAsOf("past", nowMs())).hasMessageContaining("clock was wrong");
    assertThat(compact("rows").failReason()).contains("expire too early");

    restart(coordinators);
    HybridTs corrected = write("ttl", 3, WEEK_MS);
    long resetMs = nowMs();
    write("rows", 2, Duration.ofSeconds(20).toMillis());

    assertThat(corrected).isGreaterThan(wrong);
    assertThat(corrected.physicalMs()).isBetween(resetMs - 2000, resetMs + 1000);
    assertThat(keys("ttl")).containsExactly(1L, 2L, 3L);
    assertThat(keys("rows")).containsExactly(1L, 2L);
    assertThat(dropped()).containsExactlyInAnyOrder("early", "late");
    if (deployment instanceof SimCluster cluster) {
      assertThat(cluster.damage()).isEmpty();
    }
    checkTimestampsFromTheTimeOfDay();
    checkRealTimeApplies(firstWriteMs, resetMs);
  }

  private void checkTimestampsFromTheTimeOfDay() {
    long computed = HybridTs.of(nowMs(), 0).value();
    var custom = new Consistency(/* useDefault= */ false, ConsistencyLevel.CUSTOMIZED, computed);
    assertThat(keys("ttl", Map.of(), custom)).containsExactly(1L, 2L, 3L);
    assertThatThrownBy(() -> keys("past", Map.of(History.AS_OF, Long.toString(computed))))
        .hasMessageContaining("precedes a reset");
    assertThatThrownBy(() -> keys("ttl", Map.of("iterator", "true", "limit", "9"), custom))
        .hasMessageContaining("precedes a reset");
  }

  private void checkRealTimeApplies(long firstWriteMs, long resetMs) {
    runFor(Duration.ofSeconds(25));
    assertThat(keys("rows")).containsExactly(1L);
    assertThat(storedRows("past")).as("after an idle flush").isEqualTo(2);

    long beforeDeleteMs = nowMs();
    runFor(Duration.ofSeconds(1));
    var delete = new WriteRequest.Delete(DATABASE, "past", "", "id in [1, 2]", Map.of());
    call((proxy, context) -> proxy.delete(context, delete));
    compact("past");
    assertThat(keys("past")).isEmpty();
    assertThat(keysAsOf("past", beforeDeleteMs)).containsExactly(1L, 2L);

    runFor(Duration.ofMillis(firstWriteMs + 103_000 - nowMs()));
    write("ttl", 4, WEEK_MS);
    assertThat(keys("ttl")).containsExactly(2L, 3L, 4L);
    assertThat(dropped()).containsExactly("late");

    runFor(Duration.ofMillis(resetMs + 103_000 - nowMs()));
    assertThat(keys("ttl")).containsExactly(4L);
    assertThat(dropped()).isEmpty();
    assertThat(storedRows("rows")).as("after a compaction").isEqualTo(1);
  }

  private void start(boolean isCluster) {
    Map<String, String> settings = new TreeMap<>(SimCluster.SETTINGS);
    settings.put("elanus.idle.timeout", "10s");
    settings.put("elanus.drop.retention.seconds", "100");
    settings.put("elanus.clock.resetOn", Instant.ofEpochMilli(nowMs()).toString().substring(0, 10));
    SimIdentity identity = new SimIdentity(settings, _ -> ReplicationConnector.NONE);
    network.makeStoresReliable();
    deployment =
        isCluster
            ? new SimCluster(scheduler, network, rng, violations, Mutation.NONE, identity)
            : new SimStandalone(scheduler, network, rng, violations, Mutation.NONE, identity);
    coordinators = isCluster ? List.of("coord-a", "coord-b") : deployment.hosts();
    awaitCoordinator();
  }

  private void restart(List<String> hosts) {
    hosts.forEach(deployment::crash);
    awaitCoordinator();
  }

  private void awaitCoordinator() {
    for (int i = 0; i < 300; i++) {
      runFor(Duration.ofMillis(100));
      if (!deployment.proxies().isEmpty()
          && call(
              (proxy, context) -> proxy.connect(context, DATABASE).handle((ts, _) -> ts != null))) {
        return;
      }
    }
    throw new AssertionError("no coordinator serves");
  }

  private long nowMs() {
    return client.clock().wallMs();
  }

  /// Returns the times of the running coordinators, whose clocks differ.
  private LongStream clocks() {
    return coordinators.stream()
        .map(deployment::machine)
        .filter(Objects::nonNull)
        .mapToLong(machine -> machine.clock().wallMs());
  }

  private void runFor(Duration duration) {
    scheduler.run(duration, () -> false);
  }

  private void create(String name, Map<String, String> properties) {
    List<FieldSchema> fields =
        List.of(
            FieldSchema.of(0, "id", DataType.INT64).withFlags(FieldSchema.Flags.PRIMARY_KEY),
            FieldSchema.of(0, "value", DataType.INT64),
            FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2")),
            FieldSchema.of(0, "expires", DataType.TIMESTAMPTZ));
    ddl(
        new DdlRequest.CreateCollection(
            DATABASE,
            new CollectionSchema(
                name, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, fields),
            /* shards= */ 1,
            /* partitions= */ 0,
            new DdlRequest.CreateCollection.Options(ConsistencyLevel.STRONG, properties)));
    Map<String, String> index = Map.of("index_type", "FLAT", "metric_type", "L2");
    ddl(new DdlRequest.CreateIndex(DATABASE, name, "v", "", index, Map.of()));
    ddl(new DdlRequest.Load(DATABASE, name, List.of(), /* replicas= */ 1, List.of()));
  }

  private HybridTs write(String name, long key, long lifetimeMs) {
    ColumnBuilder expires = new ColumnBuilder(DataType.VARCHAR, 0, 1);
    expires.addString(Instant.ofEpochMilli(nowMs() + lifetimeMs).toString());
    List<NamedColumn> columns = new ArrayList<>(SharedRows.columns(List.of(key)));
    columns.add(new NamedColumn("expires", /* dynamic= */ false, expires.build()));
    var insert =
        new WriteRequest.Insert(
            DATABASE, name, "", columns, /* rowCount= */ 1, /* schemaTimestamp= */ 0);
    return call((proxy, context) -> proxy.insert(context, insert)).timestamp();
  }

  private List<Long> keys(String name) {
    return keys(name, Map.of());
  }

  private List<Long> keys(String name, Map<String, String> params) {
    return keys(name, params, new Consistency(/* useDefault= */ false, ConsistencyLevel.STRONG, 0));
  }

  private List<Long> keys(String name, Map<String, String> params, Consistency consistency) {
    QueryRequest request =
        new QueryRequest(
            new ReadTarget(DATABASE, name, List.of(), "id > 0", Map.of(), List.of("id")),
            params,
            consistency);
    Column ids = SimClient.column(call((proxy, context) -> proxy.query(context, request)), "id");
    return IntStream.range(0, ids.rows()).mapToObj(ids::longAt).toList();
  }

  private List<Long> keysAsOf(String name, long timeMs) {
    return keys(name, Map.of(History.AS_OF, Instant.ofEpochMilli(timeMs).toString()));
  }

  private List<String> dropped() {
    return call((proxy, context) -> proxy.read(context, CatalogService.listDropped()))
        .collections()
        .stream()
        .map(CatalogService.DroppedView::name)
        .toList();
  }

  private int storedRows(String name) {
    return call(
            (proxy, context) -> proxy.read(context, DataCoordService.listSegments(DATABASE, name)))
        .segments()
        .stream()
        .mapToInt(segment -> segment.stats().rows())
        .sum();
  }

  private DataCoordService.CompactionStatus compact(String name) {
    call((proxy, context) -> proxy.flushAndWait(context, DATABASE, name));
    var options = DataCoordService.CompactionOptions.DEFAULT;
    long id =
        call((proxy, context) -> proxy.compact(context, DATABASE, name, options)).compactionId();
    runFor(Duration.ofSeconds(1));
    return call((proxy, context) -> proxy.compactionStatus(context, id));
  }

  private void ddl(DdlRequest request) {
    call((proxy, context) -> proxy.ddl(context, request));
  }

  private <T> T call(BiFunction<ProxyApi, CallContext, CompletableFuture<T>> request) {
    Duration timeout = Duration.ofSeconds(30);
    CompletableFuture<T> response =
        request.apply(
            network.client(client, deployment.proxies().getFirst(), ProxyApi.class),
            new CallContext(Deadline.after(client.clock(), timeout), "test"));
    scheduler.run(timeout.plusSeconds(1), response::isDone);
    assertThat(response).isDone();
    return response.join();
  }
}
