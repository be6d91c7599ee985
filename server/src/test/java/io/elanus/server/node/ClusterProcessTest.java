package io.elanus.server.node;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.Settings;
import io.elanus.base.id.NodeId;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.Watch;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.NodeSettings;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.TsoService.AllocId;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests how a [ClusterProcess] stops after fencing and during registration.
final class ClusterProcessTest {
  /// Long enough that no lease expires during a test.
  private static final Duration TTL = Duration.ofDays(1);

  private final TestThreads threads = new TestThreads();
  private final MemoryMetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final List<Throwable> faults = new ArrayList<>();

  private static final class NoNetwork implements Connector {
    @Override
    public <S> S connect(Member member, Class<S> service) {
      throw new IllegalStateException("unexpected remote call");
    }

    @Override
    public void disconnect(Member member) {}
  }

  private ClusterProcess process(MetaStore store, Role... roles) {
    return new ClusterProcess(
        new ClusterProcess.Host(
            threads, new Rng(1), (_, fault) -> faults.add(fault), new SimpleMeterRegistry()),
        new OpenStorageBackends(store, new MemoryWal(), new MemoryObjectStore()),
        NodeSettings.bind(Settings.EMPTY),
        new NodeId(1),
        List.of(roles),
        new NoNetwork(),
        TTL);
  }

  /// After a pause, the lease can still appear valid although a newer term has been stored.
  /// Allocating a million ids forces a metadata write, which discovers that term.
  @Test
  void fencedCoordinatorStopsWithoutReportingFault() {
    ClusterProcess process = process(meta, Role.COORDINATOR);
    threads.await(process.start("here"));
    threads.pump();
    assertThat(process.isLeader()).isTrue();

    threads.await(meta.txn(Txn.put("coord/term", "2".getBytes(StandardCharsets.UTF_8))));
    requireNonNull(process.coordinatorOrNull())
        .tso()
        .allocId(CallContext.background("test"), new AllocId(1_000_000));
    threads.pump();

    assertThat(process.lost()).isCompletedExceptionally();
    assertThat(faults).isEmpty();
  }

  private record NotifyingWatch(Watch watch, Runnable onClose) implements Watch {
    @Override
    public long startRevision() {
      return watch.startRevision();
    }

    @Override
    public void close() {
      watch.close();
      onClose.run();
    }
  }

  /// Wraps `store` to run a callback whenever a watch is closed.
  private static MetaStore withWatchCloseHook(MetaStore store, Runnable onClose) {
    return (MetaStore)
        Proxy.newProxyInstance(
            MetaStore.class.getClassLoader(),
            new Class<?>[] {MetaStore.class},
            (_, method, arguments) -> {
              Object response = method.invoke(store, arguments);
              return method.getName().equals("watch")
                  ? ((CompletableFuture<?>) response)
                      .thenApply(it -> new NotifyingWatch((Watch) it, onClose))
                  : response;
            });
  }

  /// The session's write is held back and then released from within `close()`, when it closes a
  /// watch.
  @Test
  void removesSessionRegisteredDuringClose() {
    FaultyMetaStore slow = new FaultyMetaStore(meta);
    MetaStore store =
        withWatchCloseHook(
            slow,
            () -> {
              slow.release();
              threads.pump();
            });
    ClusterProcess process = process(store);
    slow.hold();
    process.start("here");
    threads.pump();

    process.close();

    threads.pump();
    assertThat(threads.await(meta.range(KeyRange.prefix("session/"), 10)).entries()).isEmpty();
    assertThat(faults).isEmpty();
  }
}
