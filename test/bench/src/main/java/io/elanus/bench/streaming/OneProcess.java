package io.elanus.bench.streaming;

import io.elanus.base.config.Settings;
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
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// A cluster that runs every role in this JVM, on real storage engines in a temporary directory.
final class OneProcess implements AutoCloseable {
  private static final Duration TTL = Duration.ofSeconds(60);
  private static final Duration PATIENCE = Duration.ofMinutes(5);

  private final Path folder;
  private final SystemThreads threads;
  private final Stores stores;
  private final ClusterProcess process;

  private OneProcess(
      Path directory, SystemThreads threads, Stores stores, NodeId id, Settings settings) {
    this.folder = directory;
    this.threads = threads;
    this.stores = stores;
    Self self = new Self();
    this.process =
        new ClusterProcess(
            new ClusterProcess.Host(
                threads, new Rng(1), OneProcess::report, new SimpleMeterRegistry()),
            stores.engines(),
            NodeSettings.bind(settings),
            id,
            List.of(Role.values()),
            self,
            TTL);
    self.services = process.services();
  }

  static void report(String where, Throwable fault) {
    System.err.println(where + ": " + fault);
  }

  /// Resolves every service to its in-process instance.
  private static final class Self implements Connector {
    private volatile Map<Class<?>, Object> services = Map.of();

    @Override
    public <S> S connect(Member member, Class<S> service) {
      return service.cast(Objects.requireNonNull(services.get(service)));
    }

    @Override
    public void disconnect(Member member) {}
  }

  static OneProcess start() throws Exception {
    return start(Stores.Kind.EMBEDDED, Settings.EMPTY);
  }

  static OneProcess start(Stores.Kind kind, Settings settings) throws Exception {
    return start(kind, settings, Files.createTempDirectory(Path.of("."), "bench-"));
  }

  /// Starts a cluster in an existing, empty directory, which is deleted on close.
  static OneProcess start(Stores.Kind kind, Settings settings, Path directory) throws Exception {
    SystemThreads threads = new SystemThreads("bench", OneProcess::report);
    Stores stores = Stores.open(kind, directory, threads);
    try {
      NodeId id = Session.newNodeId(stores.engines().meta()).get();
      OneProcess one = new OneProcess(directory, threads, stores, id, settings);
      one.process.start("here:1").get();
      while (!one.process.isLeader()) {
        Thread.sleep(5);
      }
      one.coordinator().whenChannelsReady().get();
      return one;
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
    return new CallContext(Deadline.after(threads.clock(), PATIENCE), "bench", idempotencyKey);
  }

  MetaStore meta() {
    return stores.engines().meta();
  }

  StreamingService streaming() {
    return (StreamingService)
        Objects.requireNonNull(process.services().get(StreamingService.class));
  }

  static void delete(Path directory) throws IOException {
    try (Stream<Path> files = Files.walk(directory)) {
      for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(file);
      }
    }
  }

  @Override
  public void close() throws IOException {
    process.close();
    stores.close();
    threads.close();
    delete(folder);
  }
}
