package io.elanus.server.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.random.Rng;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.rest.RestHandler;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.testkit.Scale;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.service.CallContext;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests that the report of pending background work has no gaps. All roles run in random
/// interleavings while the report is requested continuously, and nothing may change after the first
/// empty one.
final class PendingWorkTest {
  private static final int ROWS = 10;
  private static final int MAX_STEPS = 1_000_000;

  /// Lets a whole report fit between two tasks of the other roles.
  private static final int WORKER_SLOWDOWN = 20;

  private static final String INDEX =
      "'indexParams':[{'fieldName':'vector','indexName':'vector','metricType':'COSINE','indexType':'HNSW','params':{'M':%d,'elanus.replace':'true'}}]";

  @TempDir Path imports = Path.of("unset");

  /// The descriptions that were reported, without their numbers.
  private final Set<String> reported = new TreeSet<>();

  @Test
  void nothingChangesAfterAnEmptyReport() throws IOException {
    Files.write(imports.resolve("rows.jsonl"), rows(/* batch= */ 9));

    Seeds.forEach("pending work", Scale.rounds(3, 100), rng -> run(new Server(rng)));

    assertThat(String.join("\n", reported))
        .contains(
            "flush channel",
            "build index",
            "compact",
            "load or release",
            "replace an index",
            "finish import");
  }

  private static void run(Server server) {
    server.postAndSettle("collections/create", "'dimension':2");
    server.postAndSettle("indexes/create", INDEX.formatted(4));
    for (int batch = 0; batch < 3; batch++) {
      server.post("entities/insert", "'data':" + rows(batch));
      server.postAndSettle("collections/flush", "'dbName':'default'");
    }
    server.postAndSettle("entities/insert", "'data':" + rows(/* batch= */ 3));
    // Seals a fourth segment, which makes a merge due, and does not wait for its flush.
    server.postAndSettle(
        "collections/fields/add", "'schema':{'fieldName':'n','dataType':'Int64','nullable':true}");
    server.postAndSettle("indexes/create", INDEX.formatted(8));
    server.postAndSettle("jobs/import/create", "'files':[['rows.jsonl']]");
    server.post("entities/delete", "'filter':'id < 15'");
    server.postAndSettle("collections/flush", "'dbName':'default'");
    server.postAndSettle("collections/compact", "'dbName':'default'");
    server.postAndSettle("collections/release", "'dbName':'default'");
    server.postAndSettle("collections/load", "'dbName':'default'");
    server.postAndSettle(
        "jobs/import/create", "'files':[['rows.jsonl']],'options':{'auto_commit':'false'}");
  }

  private static List<String> rows(int batch) {
    return IntStream.range(batch * ROWS, (batch + 1) * ROWS)
        .mapToObj(id -> "{\"id\":%d,\"vector\":[%d,1]}".formatted(id, id))
        .toList();
  }

  /// Is abandoned instead of closed, because closing blocks the only thread that runs its tasks.
  private final class Server {
    private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
    private final TestThreads threads;
    private final MemoryMetaStore meta;
    private final StandaloneRoles roles;
    private final RestHandler rest;

    Server(Rng rng) {
      threads = new TestThreads(rng.split("threads"));
      meta = new MemoryMetaStore(threads.clock(), threads.timers());
      Map<String, String> settings =
          Map.of(
              "rootCoord.dmlChannelNum", "1",
              "indexCoord.segment.minSegmentNumRowsToEnableIndex", "0",
              "dataNode.index.buildThreads", "1",
              "elanus.import.folder", imports.toString(),
              // What only the passing of time starts is not pending work.
              "elanus.idle.timeout", "0",
              "dataCoord.gc.dropTolerance", "24h",
              "dataNode.channel.updateChannelCheckpointInterval", "24h");
      roles =
          new StandaloneRoles(
              new Host(threads, rng, (_, fault) -> assertThat(fault).isNull(), metrics),
              new OpenStorageBackends(meta, new MemoryWal(), new MemoryObjectStore()),
              NodeSettings.bind(Settings.of(settings)));
      threads.await(roles.start(), Duration.ofMinutes(1));
      rest =
          new RestHandler(
              roles.proxy().clientApi(),
              Tracer.NONE,
              threads.clock(),
              _ -> Runnable::run,
              AccessLog.DISABLED,
              /* int64AsNumber= */ true);
    }

    void post(String route, String members) {
      byte[] body = ("{'collectionName':'c'," + members + "}").replace('\'', '"').getBytes(UTF_8);
      HttpCall call =
          new HttpCall(
              "POST",
              "/v2/vectordb/" + route,
              Map.of(),
              Map.of(),
              body,
              CallContext.background("test"));
      assertThat(new String(stepUntil(rest.handle(call)).body(), UTF_8))
          .as(route)
          .contains("\"code\":0");
    }

    void postAndSettle(String route, String members) {
      post(route, members);
      CompletableFuture<List<String>> idle = new CompletableFuture<>();
      reportUntilIdle(idle);
      List<String> state = stepUntil(idle);

      threads.advance(Duration.ofSeconds(15));
      assertThat(state()).as("the state after %s", route).containsExactlyElementsOf(state);
    }

    /// Completes `idle` with the state at the first empty report.
    private void reportUntilIdle(CompletableFuture<List<String>> idle) {
      roles
          .coordinator()
          .pendingWork()
          .whenComplete((work, failure) -> {
            if (failure != null) {
              idle.completeExceptionally(failure);
            } else if (work.isEmpty()) {
              idle.complete(state());
            } else {
              work.forEach(each -> reported.add(each.replaceAll("\\d", "")));
              reportUntilIdle(idle);
            }
          });
    }

    /// Unlike [TestThreads#await], leaves the other tasks queued once `future` is done.
    private <T> T stepUntil(CompletableFuture<T> future) {
      for (int step = 0; step < MAX_STEPS && !future.isDone(); step++) {
        threads.step(step % WORKER_SLOWDOWN == 0 ? "" : "coord/");
        threads.clock().advance(Duration.ofMillis(1));
        threads.manualTimers().fireNext();
      }
      assertThat(future).as("after %s", reported).isDone();
      return future.join();
    }

    /// Returns the stored records of segments, indexes and jobs, and the size of the loaded data.
    private List<String> state() {
      List<String> state = new ArrayList<>();
      for (KeyValue entry : meta.range(KeyRange.ALL).join().entries()) {
        if (entry.key().matches(".*(segment|index|import).*")) {
          state.add(entry.key() + " " + new String(entry.value(), UTF_8));
        }
      }
      for (String mode : List.of("mapped", "held")) {
        state.add(
            mode + " " + metrics.get("elanus_querynode_loaded_" + mode + "_bytes").gauge().value());
      }
      return state;
    }
  }
}
