package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Tracer;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.DataDirectory;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.server.storage.StorageMonitor;
import io.elanus.testkit.Scale;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Checks that DDL is linearizable. Twenty clients concurrently create, drop, rename, alias and
/// alter a few collections. Replayed in timestamp order, every successful request must be valid in
/// [CatalogModel], and every error must be correct for some state between the request and its
/// response. The final catalog must match the model, also after a restart.
///
/// Use `-Delanus.race.seconds=60` for a longer run.
class DdlRaceIT {
  private static final int CLIENTS = 20;
  private static final String DB = "default";
  private static final List<String> NAMES = List.of("ash", "beech", "cedar", "elm", "fir");
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  /// A request and the interval in which it executed. On success, `endTs` is its commit timestamp.
  private record Invocation(
      DdlRequest request, HybridTs startTs, HybridTs endTs, @Nullable ErrorCode error) {}

  /// The roles of a standalone server on a data directory, without ports.
  private static final class TestServer implements AutoCloseable {
    private final SystemThreads threads =
        new SystemThreads("race", (where, fault) -> assertThat(fault).as(where).isNull());
    private final DataDirectory directory;
    private final OpenStorageBackends storage;
    private final StandaloneRoles roles;

    TestServer(Path path) throws Exception {
      NodeSettings settings = NodeSettings.bind(Settings.EMPTY);
      directory = DataDirectory.open(path);
      storage =
          OpenStorageBackends.embedded(
              directory, threads, settings.server(), new StorageMonitor(threads));
      Host host =
          new Host(
              threads,
              new Rng(1),
              (where, fault) -> assertThat(fault).as(where).isNull(),
              new SimpleMeterRegistry(),
              Tracer.NONE,
              MemoryBudget.unlimited());
      roles = new StandaloneRoles(host, storage, settings);
      roles.coordinator().start().get();
      roles.coordinator().whenChannelsReady().get();
    }

    ProxyApi proxy() {
      return roles.proxy().clientApi();
    }

    CallContext context() {
      return new CallContext(Deadline.after(threads.clock(), TIMEOUT), "race");
    }

    @Override
    public void close() throws IOException {
      roles.close();
      storage.close();
      directory.close();
      threads.close();
    }
  }

  @Test
  void concurrentDdlIsLinearizableAndDurable(@TempDir Path directory) throws Exception {
    Duration race =
        Duration.ofSeconds(Integer.getInteger("elanus.race.seconds", Scale.small(1, 4)));
    List<Invocation> history = new ArrayList<>();
    CatalogModel finalState;
    try (TestServer server = new TestServer(directory);
        ExecutorService clients = Executors.newFixedThreadPool(CLIENTS)) {
      long until = server.threads.clock().nanoTime() + race.toNanos();
      List<Future<List<Invocation>>> running = new ArrayList<>();
      for (int i = 0; i < CLIENTS; i++) {
        Rng rng = new Rng(i);
        running.add(clients.submit(() -> race(server, rng, until)));
      }
      for (Future<List<Invocation>> client : running) {
        history.addAll(client.get());
      }
      finalState = check(history);
      compare(finalState, server);
    }
    try (TestServer next = new TestServer(directory)) {
      compare(finalState, next);
    }
    System.out.printf(
        "%d requests of %d clients, %d rejected%n",
        history.size(),
        CLIENTS,
        history.stream().filter(invocation -> invocation.error() != null).count());
  }

  /// Sends random requests until the monotonic time `until` and returns them with their outcomes.
  private static List<Invocation> race(TestServer server, Rng rng, long until) throws Exception {
    List<Invocation> history = new ArrayList<>();
    while (server.threads.clock().nanoTime() < until) {
      DdlRequest request = request(rng);
      HybridTs startTs = now(server);
      HybridTs endTs;
      ErrorCode rejection = null;
      try {
        endTs = server.proxy().ddl(server.context(), request).get().effectiveTs();
      } catch (Exception e) {
        DbException error = WireStatus.classify(e);
        rejection = error.code();
        endTs = now(server);
      }
      history.add(new Invocation(request, startTs, endTs, rejection));
    }
    return history;
  }

  private static HybridTs now(TestServer server) throws Exception {
    return server.proxy().allocTimestamp(server.context()).get();
  }

  private static String name(Rng rng) {
    return NAMES.get(rng.nextInt(NAMES.size()));
  }

  private static DdlRequest request(Rng rng) {
    String name = name(rng);
    return switch (rng.nextInt(9)) {
      case 0, 1, 2 -> createCollection(name);
      case 3 -> new DdlRequest.DropCollection(DB, name);
      case 4 -> new DdlRequest.RenameCollection(DB, name, DB, name(rng));
      case 5 -> new DdlRequest.CreateAlias(DB, name, name(rng));
      case 6 -> new DdlRequest.AlterAlias(DB, name, name(rng));
      case 7 -> new DdlRequest.DropAlias(DB, name);
      default -> {
        String value = Integer.toString(rng.nextInt(4));
        yield new DdlRequest.AlterCollection(
            DB, name, Map.of(CatalogModel.PROPERTY, value), List.of());
      }
    };
  }

  private static DdlRequest createCollection(String name) {
    FieldSchema.Flags key = FieldSchema.Flags.PRIMARY_KEY;
    FieldSchema id = FieldSchema.of(0, "id", DataType.INT64).withFlags(key);
    FieldSchema vector =
        FieldSchema.of(0, "v", DataType.FLOAT_VECTOR).withTypeParams(Map.of("dim", "2"));
    return new DdlRequest.CreateCollection(
        DB,
        new CollectionSchema(
            name, "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(id, vector)),
        /* shards= */ 2,
        /* partitions= */ 0,
        new DdlRequest.CreateCollection.Options(ConsistencyLevel.BOUNDED, Map.of()));
  }

  /// Replays the successful requests in timestamp order, checks each error against the intermediate
  /// states, and returns the final state.
  private static CatalogModel check(List<Invocation> history) {
    NavigableMap<HybridTs, CatalogModel> states = new TreeMap<>();
    CatalogModel state = CatalogModel.EMPTY;
    states.put(HybridTs.ZERO, state);
    int identity = 0;
    List<Invocation> successes =
        history.stream()
            .filter(invocation -> invocation.error() == null)
            .sorted(Comparator.comparing(Invocation::endTs))
            .toList();
    for (Invocation invocation : successes) {
      CatalogModel.Outcome outcome = state.apply(invocation.request(), ++identity);
      assertThat(outcome.error()).as("%s over %s", invocation, state).isNull();
      state = outcome.after() == null ? state : outcome.after();
      states.put(invocation.endTs(), state);
    }
    for (Invocation invocation : history) {
      if (invocation.error() != null) {
        HybridTs from = states.floorKey(invocation.startTs());
        assertThat(states.subMap(from, true, invocation.endTs(), true).values())
            .as("%s has a linearization point", invocation)
            .anyMatch(candidate ->
                candidate.apply(invocation.request(), 0).error() == invocation.error());
      }
    }
    return state;
  }

  /// Asserts that the server has the model's collections, each with its property value and aliases.
  private static void compare(CatalogModel model, TestServer server) throws Exception {
    Map<String, List<String>> expected = new TreeMap<>();
    model
        .names()
        .forEach((name, identity) -> {
          List<String> attributes = new ArrayList<>();
          attributes.add(model.properties().getOrDefault(identity, "unset"));
          model.aliases().entrySet().stream()
              .filter(alias -> alias.getValue().equals(identity))
              .map(Map.Entry::getKey)
              .sorted()
              .forEach(attributes::add);
          expected.put(name, attributes);
        });
    Map<String, List<String>> found = new TreeMap<>();
    for (CollectionView view :
        server.proxy().listCollections(server.context(), DB).get().collections()) {
      List<String> attributes = new ArrayList<>();
      attributes.add(
          view.meta().options().properties().getOrDefault(CatalogModel.PROPERTY, "unset"));
      attributes.addAll(view.aliases());
      found.put(view.meta().name(), attributes);
    }
    assertThat(found).isEqualTo(expected);
  }
}
