package io.elanus.server.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.HealthProblem;
import io.elanus.base.loop.Duty;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.object.ObjectWal;
import io.elanus.engine.log.object.ObjectWalConfig;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.rest.RestHandler;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.FailureDetector;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.cluster.SessionGuard;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.management.MetricsExporter;
import io.elanus.server.status.DutyMonitor;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests what a process with all roles and a WAL in the bucket reports while its stores fail.
final class DutiesTest {
  private final TestThreads threads = new TestThreads();
  private final MetricsExporter metrics = new MetricsExporter();
  private final List<Throwable> faults = new ArrayList<>();

  /// Every problem that has been reported at some time.
  private final Set<String> reported = new TreeSet<>();

  /// A pattern for the failing requests to the bucket, each of which is a method and a key.
  private String failing = "";

  private boolean isOutage;
  private @Nullable Supplier<CompletableFuture<?>> txnOutcome;
  private int rows;

  private final MetaStore meta = metaStore();
  private final ObjectStore bucket = bucket();
  private final ClusterProcess process = process();
  private final DutyMonitor monitor = new DutyMonitor(process::duties, threads, metrics.registry());
  private final RestHandler rest =
      new RestHandler(
          process.clientApi(),
          Tracer.NONE,
          threads.clock(),
          _ -> Runnable::run,
          AccessLog.DISABLED,
          /* int64AsNumber= */ true);

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(
        Proxy.newProxyInstance(
            type.getClassLoader(),
            new Class<?>[] {type},
            (self, method, arguments) -> {
              try {
                return handler.invoke(self, method, arguments);
              } catch (InvocationTargetException e) {
                throw requireNonNull(e.getCause());
              }
            }));
  }

  private MetaStore metaStore() {
    MetaStore store = new MemoryMetaStore(threads.clock(), threads.timers());
    return proxy(
        MetaStore.class,
        (_, method, arguments) ->
            txnOutcome != null && method.getName().equals("txn")
                ? txnOutcome.get()
                : method.invoke(store, arguments));
  }

  private ObjectStore bucket() {
    ObjectStore store = new MemoryObjectStore();
    return proxy(
        ObjectStore.class,
        (self, method, arguments) -> {
          if (method.isDefault()) {
            return InvocationHandler.invokeDefault(self, method, arguments);
          }
          if (arguments != null && (method.getName() + " " + arguments[0]).matches(failing)) {
            DbException error =
                DbException.withMessageSuffix(
                    ErrorCode.IO_FAILED,
                    "alice may not access secret (Status Code: " + (isOutage ? "503)" : "403)"));
            throw isOutage ? error.asRetriable() : error;
          }
          return method.invoke(store, arguments);
        });
  }

  private final class Loopback implements Connector {
    @Override
    public <S> S connect(Member member, Class<S> service) {
      Object local = requireNonNull(process.services().get(service));
      return SessionGuard.intercept(service, local, (_, call) -> call.apply(local));
    }

    @Override
    public void disconnect(Member member) {}
  }

  private ClusterProcess process() {
    Map<String, String> settings =
        Map.of(
            "rootCoord.dmlChannelNum", "1",
            "quotaAndLimits.flushRate.enabled", "false",
            "dataNode.channel.updateChannelCheckpointInterval", "3",
            "dataCoord.gc.dropTolerance", "1",
            "dataCoord.gc.interval", "60",
            "elanus.scrub.interval", "60");
    ObjectWal wal = new ObjectWal(bucket, meta, threads, new ObjectWalConfig(100));
    return new ClusterProcess(
        new Host(threads, new Rng(1), (_, fault) -> faults.add(fault), metrics.registry()),
        new OpenStorageBackends(meta, wal, bucket),
        NodeSettings.bind(Settings.of(settings)),
        threads.await(Session.newNodeId(meta)),
        List.of(Role.values()),
        new Loopback(),
        Duration.ofSeconds(10));
  }

  @BeforeEach
  void start() {
    threads.await(process.start("here"));
    pass(/* seconds= */ 5);
    succeed("collections/create", ",'dimension':2");
    write();
    pass(/* seconds= */ 5);
  }

  @AfterEach
  void hasNoFaults() {
    assertThat(faults).isEmpty();
  }

  private CompletableFuture<HttpReply> post(String route, String members) {
    byte[] body = ("{'collectionName':'secret'" + members + "}").replace('\'', '"').getBytes(UTF_8);
    CallContext context = CallContext.background("test");
    return rest.handle(
        new HttpCall("POST", "/v2/vectordb/" + route, Map.of(), Map.of(), body, context));
  }

  private void succeed(String route, String members) {
    HttpReply reply = threads.await(post(route, members), Duration.ofMinutes(1));
    assertThat(new String(reply.body(), UTF_8)).contains("\"code\":0");
  }

  /// Causes work for every duty. The requests may fail or never complete.
  private void write() {
    post("entities/insert", ",'data':[{'id':" + rows++ + ",'vector':[1,2]}]")
        .thenCompose(_ -> post("collections/flush", ""))
        .thenCompose(_ -> post("collections/compact", ""));
  }

  private void pass(int seconds) {
    for (int i = 0; i < seconds; i++) {
      threads.advance(Duration.ofSeconds(1));
      reported.addAll(monitor.problems());
    }
  }

  private void writeFor(int seconds) {
    for (int i = 0; i < seconds; i += 10) {
      write();
      pass(/* seconds= */ 10);
    }
  }

  private String scrape() {
    return metrics.scrape(/* nodeId= */ 1);
  }

  @ParameterizedTest
  @CsvSource({
    "delete .*, updating the store identity",
    "put store-identity, updating the store identity",
    "put store-identity, WAL truncation",
    "put metadata-checkpoint/.*, the metadata checkpoint",
    "size metadata-checkpoint/.*, verifying the metadata checkpoint",
    "list .*, updating the store identity",
    "list deltas/, garbage collection",
    "delete segments/.*, garbage collection",
    "delete wal/.*/records/.*, WAL truncation",
    "put wal/.*/records/.*, uploading the WAL",
    "put segments/.*, flushing",
    "size segments/.*, the scrub"
  })
  void reportsDeniedRequestsUntilTheySucceed(String denied, String subject) {
    String problem = subject + " is failing: access denied";
    failing = denied;
    writeFor(/* seconds= */ 30);
    for (int i = 0; i < 90 && !monitor.problems().contains(problem); i++) {
      pass(/* seconds= */ 1);
    }

    assertThat(monitor.problems()).contains(problem);
    assertThat(scrape())
        .contains(
            "elanus_health_problem{cause=\"access denied\",state=\"failing\",subject=\"%s\"} 1"
                .formatted(subject))
        .doesNotContain("secret", "alice");
    assertThat(process.detector().readinessProblems()).isEmpty();

    failing = "";
    pass(/* seconds= */ 35);
    assertThat(monitor.problems()).isEmpty();
    assertThat(scrape()).doesNotContain("elanus_health_problem{");
  }

  @Test
  void reportsObsoleteCheckpointsThatCannotBeDeleted() {
    // A checkpoint that has lost an object is replaced.
    bucket.delete(bucket.list("metadata-checkpoint/").getLast().key());
    failing = "delete metadata-checkpoint/.*";
    pass(/* seconds= */ 45);
    assertThat(monitor.problems()).containsExactly("garbage collection is failing: access denied");

    failing = "";
    pass(/* seconds= */ 7);
    assertThat(monitor.problems()).isEmpty();
  }

  @Test
  void problemsWithAndWithoutCauseShareOneMetric() {
    MultiGauge gauge = FailureDetector.problemGauge(metrics.registry());
    gauge.register(List.of(MultiGauge.Row.of(Tags.of("subject", "the WAL", "state", "slow"), 1)));
    monitor.setSpaceProblem(Optional.of(new HealthProblem("etcd", "full", "NOSPACE", "secret")));
    pass(/* seconds= */ 1);

    assertThat(monitor.problems()).containsExactly("etcd is full: NOSPACE");
    assertThat(scrape())
        .contains(
            "elanus_health_problem{state=\"slow\",subject=\"the WAL\"} 1",
            "elanus_health_problem{cause=\"NOSPACE\",state=\"full\",subject=\"etcd\"} 1");
    // This use also keeps the gauge reachable, to which the registry refers weakly.
    gauge.register(List.of());
    assertThat(scrape()).doesNotContain("state=\"slow\"").contains("cause=\"NOSPACE\"");
  }

  @Test
  void reportsRejectedMetadataWrites() {
    DbException full =
        DbException.withMessageSuffix(ErrorCode.IO_FAILED, "etcd: mvcc: database space exceeded")
            .asRetriable();
    txnOutcome = () -> CompletableFuture.failedFuture(full);
    writeFor(/* seconds= */ 50);
    assertThat(monitor.problems())
        .contains(
            "writing the metadata is failing: etcd is over its quota",
            "the WAL checkpoint is failing: etcd is over its quota");

    txnOutcome = null;
    pass(/* seconds= */ 20);
    assertThat(monitor.problems()).isEmpty();
  }

  @Test
  void reportsWorkThatHangsUntilTheProcessNoLongerHasIt() {
    txnOutcome = CompletableFuture::new;
    pass(/* seconds= */ 70);
    assertThat(monitor.problems())
        .contains("writing the metadata is overdue: no progress for 1 min");

    txnOutcome = null;
    process.leave();
    pass(/* seconds= */ 2);
    assertThat(monitor.problems()).noneMatch(problem -> problem.contains("the metadata"));
    assertThat(scrape()).doesNotContain("duty=\"metadata_writes\"");
  }

  @Test
  void briefOutageFailoverAndIdlenessRaiseNoAlarm() {
    writeFor(/* seconds= */ 40);
    isOutage = true;
    failing = ".*";
    writeFor(/* seconds= */ 20);
    failing = "";
    writeFor(/* seconds= */ 20);

    long term = requireNonNull(process.coordinatorOrNull()).term();
    threads.await(meta.txn(Txn.put("coord/term", Long.toString(term + 1).getBytes(UTF_8))));
    writeFor(/* seconds= */ 30);
    assertThat(requireNonNull(process.coordinatorOrNull()).term()).isGreaterThan(term);
    pass(/* seconds= */ 11 * 60);

    assertThat(reported).isEmpty();
    for (Duty.Kind kind : Duty.Kind.values()) {
      String duty = kind.name().toLowerCase(Locale.ROOT);
      assertThat(scrape()).contains("elanus_duty_last_success_timestamp_seconds{duty=\"" + duty);
    }
  }
}
