package io.elanus.bench.scale;

import io.elanus.adapter.etcd.EtcdConfig;
import io.elanus.adapter.etcd.EtcdMetaStore;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.role.proxy.node.ProxyNode;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Membership;
import io.elanus.server.cluster.Role;
import io.elanus.server.cluster.Session;
import io.elanus.server.cluster.Session.Member;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.node.ClusterProcess;
import io.elanus.server.node.Host;
import io.elanus.server.rpc.GrpcConnector;
import io.elanus.server.rpc.InternalAuth;
import io.elanus.server.rpc.InternalServer;
import io.elanus.server.storage.OpenStorageBackends;
import io.elanus.server.storage.StorageBackends;
import io.elanus.server.transport.Admission;
import io.elanus.server.transport.EventLoops;
import io.elanus.server.transport.PortConfig;
import io.elanus.server.transport.PortServer;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.QueryNodeService;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.TsoService;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.LongAdder;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// Cluster members in this JVM, each with its own session and gRPC port. The WAL and the object
/// store are in memory. The threads of a member are named after its role.
///
/// Members are added on one thread; the other methods are thread-safe.
final class LocalCluster implements AutoCloseable {
  /// Long enough for keepalives to cost nothing.
  private static final Duration TTL = Duration.ofMinutes(5);

  private static final int MAX_MESSAGE_BYTES = 256 << 20;

  /// The calls with which a coordinator reconciles a load.
  private static final Set<String> RECONCILING = Set.of("load", "release", "watch", "updateView");

  /// The way in which members of this JVM call each other. Other processes always use gRPC.
  enum Transport {
    DIRECT,
    GRPC
  }

  final SystemThreads threads = new SystemThreads("bench", LocalCluster::logFault);
  final MetaStore meta;
  private final StorageBackends storage;
  private final NodeSettings settings;
  private final Transport transport;
  private final Deque<AutoCloseable> resources = new ArrayDeque<>();
  private final Map<Role, EventLoops> networks = new EnumMap<>(Role.class);
  private final Map<NodeId, Map<Class<?>, Object>> services = new ConcurrentHashMap<>();
  private final Map<String, LongAdder> counters = new ConcurrentHashMap<>();
  private final List<ProxyApi> proxies = new ArrayList<>();
  private final Membership members;
  private volatile long lastReconcilingNanos;

  /// Creates a cluster without members.
  ///
  /// @param etcd the endpoint of the metadata store, or null to keep it in memory
  LocalCluster(@Nullable String etcd, Transport transport, Map<String, String> settings) {
    this.meta =
        etcd == null ? new MemoryMetaStore(threads.clock(), threads.timers()) : open(etcd, threads);
    this.storage =
        register(new OpenStorageBackends(meta, new MemoryWal(), new MemoryObjectStore()));
    this.settings = NodeSettings.bind(Settings.of(settings));
    this.transport = transport;
    Connector observer = connector(Role.DATA_NODE);
    this.members =
        register(new Membership(meta, threads, threads.loop("members", 65_536), observer));
    members.start().join();
  }

  static MetaStore open(String etcd, Threads threads) {
    return EtcdMetaStore.open(
        ConfigBinder.bind(
            EtcdConfig.class,
            Settings.of(Map.of("etcd.endpoints", etcd, "etcd.rootPath", "bench"))),
        threads,
        new Rng(System.nanoTime()));
  }

  private static void logFault(String source, Throwable fault) {
    System.err.println(source + ": " + fault);
  }

  private <T extends AutoCloseable> T register(T resource) {
    resources.push(resource);
    return resource;
  }

  /// Returns the network thread that the members with `role` share.
  EventLoops network(Role role) {
    return networks.computeIfAbsent(
        role, _ -> register(new EventLoops(role.label(), 1, Thread::startVirtualThread)));
  }

  /// Starts `count` real members and returns the last.
  ClusterProcess start(Role role, int count) throws IOException {
    SystemThreads shared = register(new SystemThreads(role.label(), LocalCluster::logFault));
    ClusterProcess last = null;
    for (int i = 0; i < count; i++) {
      NodeId id = Session.newNodeId(meta).join();
      Host host =
          new Host(shared, new Rng(id.value()), LocalCluster::logFault, new SimpleMeterRegistry());
      last =
          register(
              new ClusterProcess(host, storage, settings, id, List.of(role), connector(role), TTL));
      last.start(serve(id, role, last.services())).join();
      ProxyNode proxy = last.proxyNode();
      if (proxy != null) {
        proxies.add(proxy.clientApi());
      }
    }
    return Objects.requireNonNull(last);
  }

  /// Registers `count` [FakeQueryNode]s.
  void startFakeQueryNodes(int count) throws IOException {
    Loop loop = threads.loop("sessions", 65_536);
    List<Member> fakes = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      NodeId id = Session.newNodeId(meta).join();
      String address =
          serve(id, Role.QUERY_NODE, Map.of(QueryNodeService.class, new FakeQueryNode()));
      fakes.add(new Member(id, List.of(Role.QUERY_NODE), address));
    }
    Population.forEach(count, i -> Session.open(meta, threads, loop, fakes.get(i), TTL));
  }

  /// Opens the port of a member and returns its address.
  private String serve(NodeId id, Role role, Map<Class<?>, Object> local) throws IOException {
    services.put(id, local);
    Map<Class<?>, Object> observed = new HashMap<>();
    local.forEach((service, target) -> observed.put(service, observing(service, target)));
    MemoryBudget memory = MemoryBudget.unlimited();
    PortServer server =
        new PortServer(
            new PortConfig("127.0.0.1", 0, MAX_MESSAGE_BYTES, Duration.ofMinutes(1), 1),
            /* tls= */ null,
            network(role),
            InternalAuth.NONE.protect(
                new InternalServer(
                        threads.clock(),
                        Tracer.NONE,
                        memory,
                        network(role),
                        new RunningRequests(threads, 0))
                    .serveAll(observed)),
            _ -> CompletableFuture.completedFuture(HttpReply.text(404, "")),
            new Admission(threads.clock(), new Rng(1), memory, _ -> Runnable::run),
            /* callTimeout= */ null);
    return "127.0.0.1:" + register(server).port();
  }

  private Object observing(Class<?> service, Object target) {
    return Proxy.newProxyInstance(
        service.getClassLoader(),
        new Class<?>[] {service},
        (_, method, arguments) -> {
          if (RECONCILING.contains(method.getName())) {
            counter("served/" + method.getName()).increment();
            lastReconcilingNanos = System.nanoTime();
          }
          return method.invoke(target, arguments);
        });
  }

  /// Returns the [System#nanoTime] of the last gRPC call that loaded or released a segment or
  /// installed a query view.
  long lastReconcilingNanos() {
    return lastReconcilingNanos;
  }

  /// Returns the number of such calls by method.
  Map<String, Long> reconcilingCalls() {
    Map<String, Long> calls = new TreeMap<>();
    RECONCILING.forEach(method -> calls.put(method, counter("served/" + method).sum()));
    return calls;
  }

  private Connector connector(Role role) {
    GrpcConnector grpc =
        register(
            new GrpcConnector(
                network(role), threads.clock(), MAX_MESSAGE_BYTES, InternalAuth.NONE));
    return new Connector() {
      @Override
      public <S> S connect(Member member, Class<S> service) {
        Map<Class<?>, Object> local = services.get(member.node());
        return counting(
            role,
            service,
            local != null && transport == Transport.DIRECT
                ? Objects.requireNonNull(local.get(service))
                : grpc.connect(member, service));
      }

      @Override
      public void disconnect(Member member) {
        grpc.disconnect(member);
      }
    };
  }

  private <S> S counting(Role caller, Class<S> service, Object target) {
    LongAdder calls = counter(caller + "/" + service.getName());
    LongAdder readBytes = counter(caller + "/readBytes");
    return service.cast(
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, method, arguments) -> {
              calls.increment();
              Object result = method.invoke(target, arguments);
              return service == DelegatorService.class
                      && result instanceof CompletableFuture<?> call
                  ? call.whenComplete((response, _) -> {
                    if (response instanceof ReadResponse read) {
                      readBytes.add(read.heapBytes());
                    }
                  })
                  : result;
            }));
  }

  private LongAdder counter(String name) {
    return counters.computeIfAbsent(name, _ -> new LongAdder());
  }

  /// Returns the number of calls so far from members with the role `caller` to `service`.
  long calls(Role caller, Class<?> service) {
    return counter(caller + "/" + service.getName()).sum();
  }

  long tsoCalls() {
    return calls(Role.PROXY, TsoService.class) + calls(Role.STREAMING_NODE, TsoService.class);
  }

  /// Returns the heap size of all shard responses that proxies have received.
  long shardResponseBytes() {
    return counter(Role.PROXY + "/readBytes").sum();
  }

  /// Returns the bytes of the keys and values under `prefix` in the metadata store.
  long metadataBytes(String prefix) {
    return meta.range(KeyRange.prefix(prefix)).join().entries().stream()
        .mapToLong(entry -> entry.key().length() + entry.value().length)
        .sum();
  }

  /// Returns a client of the coordinator that joined last.
  <S> S coordinator(Class<S> service) {
    ServiceRegistry<S> registry = members.registry(Role.COORDINATOR, service);
    registry.refresh().join();
    return registry.node(registry.nodes().getLast());
  }

  /// Returns one of the proxies, chosen by any non-negative number.
  ProxyApi proxy(int number) {
    return proxies.get(number % proxies.size());
  }

  CallContext context() {
    return new CallContext(Deadline.after(threads.clock(), Duration.ofMinutes(2)), "bench");
  }

  /// Polls until `condition` holds, for at most two minutes.
  void await(BooleanSupplier condition) {
    Deadline deadline = context().deadline();
    while (!condition.getAsBoolean()) {
      if (deadline.hasPassed(threads.clock())) {
        throw new IllegalStateException("timed out");
      }
      LockSupport.parkNanos(10_000_000);
    }
  }

  @Override
  public void close() {
    for (AutoCloseable resource : resources) {
      try {
        resource.close();
      } catch (Exception e) {
        logFault("close", e);
      }
    }
    threads.close();
  }
}
