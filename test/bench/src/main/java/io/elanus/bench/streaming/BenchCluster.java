package io.elanus.bench.streaming;

import io.elanus.base.config.Settings;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.Coordinator;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.node.ClusterProcess;
import io.elanus.server.node.Host;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// A cluster that runs every role in this JVM, on real storage backends in a temporary directory.
final class BenchCluster implements AutoCloseable {
  private static final Duration SESSION_TTL = Duration.ofSeconds(60);
  private static final Duration CALL_TIMEOUT = Duration.ofMinutes(5);

  private final Path directory;
  private final SystemThreads threads;
  private final BenchStorage stores;
  private final ClusterProcess process;

  private BenchCluster(
      Path directory, SystemThreads threads, BenchStorage stores, NodeId id, Settings settings) {
    this.directory = directory;
    this.threads = threads;
    this.stores = stores;
    InProcessConnector connector = new InProcessConnector();
    this.process =
        new ClusterProcess(
            new Host(threads, new Rng(1), BenchCluster::logError, new SimpleMeterRegistry()),
            stores.backends(),
            NodeSettings.bind(settings),
            id,
            List.of(Role.values()),
            connector,
            SESSION_TTL);
    connector.services = process.services();
  }

  static void logError(String source, Throwable error) {
    System.err.println(source + ": " + error);
  }

  /// Resolves every service to its in-process instance.
  private static final class InProcessConnector implements Connector {
    private volatile Map<Class<?>, Object> services = Map.of();

    @Override
    public <S> S connect(Member member, Class<S> service) {
      return service.cast(Objects.requireNonNull(services.get(service)));
    }

    @Override
    public void disconnect(Member member) {}
  }

  static BenchCluster start() throws Exception {
    return start(BenchStorage.Kind.EMBEDDED, Settings.EMPTY);
  }

  static BenchCluster start(BenchStorage.Kind kind, Settings settings) throws Exception {
    return start(kind, settings, Files.createTempDirectory(Path.of("."), "bench-"));
  }

  /// Starts a cluster in an existing, empty directory, which is deleted on close.
  static BenchCluster start(BenchStorage.Kind kind, Settings settings, Path directory)
      throws Exception {
    SystemThreads threads = new SystemThreads("bench", BenchCluster::logError);
    BenchStorage stores = BenchStorage.open(kind, directory, threads);
    try {
      NodeId id = Session.newNodeId(stores.backends().meta()).get();
      BenchCluster cluster = new BenchCluster(directory, threads, stores, id, settings);
      cluster.process.start("here:1").get();
      while (!cluster.process.isLeader()) {
        Thread.sleep(5);
      }
      cluster.coordinator().whenChannelsReady().get();
      return cluster;
    } catch (Exception e) {
      stores.close(); // Otherwise etcd and Kafka would outlive this process.
      throw e;
    }
  }

  ProxyApi proxy() {
    return Objects.requireNonNull(process.proxyNode()).clientApi();
  }

  Coordinator coordinator() {
    return Objects.requireNonNull(process.coordinatorOrNull());
  }

  CallContext context() {
    return context("");
  }

  CallContext context(String idempotencyKey) {
    return new CallContext(Deadline.after(threads.clock(), CALL_TIMEOUT), "bench", idempotencyKey);
  }

  MetaStore meta() {
    return stores.backends().meta();
  }

  StreamingService streaming() {
    return (StreamingService)
        Objects.requireNonNull(process.services().get(StreamingService.class));
  }

  @Override
  public void close() throws IOException {
    process.close();
    stores.close();
    threads.close();
    LocalDirectory.deleteTree(directory);
  }
}
