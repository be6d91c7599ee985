package io.elanus.dist.local;

import com.sun.management.OperatingSystemMXBean;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.engine.storage.remote.BucketConfig;
import io.elanus.server.config.ServerConfig;
import io.elanus.server.config.StartupException;
import io.elanus.server.node.ListenAddress;
import io.elanus.server.transport.PortConfig;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The processes of a local cluster with their ports and command lines. Creating a layout checks
/// that the programs exist and the ports are free, and writes nothing.
///
/// Immutable.
final class ClusterLayout {
  private static final int MIN_BUDGET_MB = 512;
  private static final String DRAIN_DELAY = "elanus.cluster.drainDelay";

  private final @Nullable LocalKafka kafka;
  private final Credentials credentials;
  private final List<Service> stores;
  private final Service recovery;
  private final List<Service> roles = new ArrayList<>();

  ClusterLayout(ClusterSpec spec, Consumer<String> progress) throws StartupException, IOException {
    PortConfig clients = ConfigBinder.bind(PortConfig.class, spec.settings());
    ServerConfig server = ConfigBinder.bind(ServerConfig.class, spec.settings());
    Ports ports = new Ports(spec.data());
    int proxies =
        spec.processes().getOrDefault(ClusterSpec.NODE, 0)
            + spec.processes().getOrDefault(ClusterSpec.PROXY, 0);
    claimChosenPorts(ports, clients, server, proxies);
    credentials = new Credentials(spec.data(), spec.settings());
    Service etcd = Stores.etcd(spec.data(), ports, spec.environment(), credentials);
    BucketConfig account = ConfigBinder.bind(BucketConfig.class, spec.settings());
    Service s3 = Stores.s3(spec.data(), ports, spec.environment(), account, credentials.s3Secret);
    kafka =
        spec.usesKafka()
            ? new LocalKafka(spec.data(), ports, spec.environment(), credentials)
            : null;
    stores = kafka == null ? List.of(etcd, s3) : List.of(etcd, s3, kafka.service());

    Map<String, String> shared = new TreeMap<>(credentials.settings());
    shared.put("etcd.endpoints", Ports.LOOPBACK + ":" + etcd.port());
    shared.put("minio.address", Ports.LOOPBACK + ":" + s3.port());
    shared.put("minio.cloudProvider", "aws");
    if (kafka != null) {
      shared.put("kafka.brokerList", Ports.LOOPBACK + ":" + kafka.service().port());
    }
    shared.put("localStorage.path", spec.data().resolve("files").toString());
    shared.put("elanus.cluster.port", "0");
    for (String key : shared.keySet()) {
      if (spec.settings().get(key) != null) {
        progress.accept("warning: ignoring " + key + ", which a local cluster sets itself");
      }
    }
    if (kafka == null) {
      shared.put("mq.type", "object"); // It is not the default of a single role.
    }
    if (spec.settings().get(DRAIN_DELAY) == null) {
      shared.put(DRAIN_DELAY, "1ms"); // There is no load balancer to wait for.
    }
    if (spec.settings().get(MemoryBudget.SETTING) == null && !isHeapSizeChosen()) {
      shared.put(MemoryBudget.SETTING, Long.toString(budgetMb(spec)));
    }
    recovery = recovery(spec, shared);
    for (Map.Entry<String, Integer> role : spec.processes().entrySet()) {
      boolean isProxy = List.of(ClusterSpec.NODE, ClusterSpec.PROXY).contains(role.getKey());
      for (int i = 0; i < role.getValue(); i++) {
        int earlier = processesOf(ClusterSpec.PROXY).size();
        int port = !isProxy ? -1 : clients.port() == 0 ? ports.free() : clients.port() + earlier;
        boolean isChosen = isProxy && earlier == 0 && server.managementPort() > 0;
        int managementPort = isChosen ? server.managementPort() : ports.free();
        roles.add(role(spec, role.getKey(), i + 1, shared, port, managementPort));
      }
    }
  }

  private static void claimChosenPorts(
      Ports ports, PortConfig clients, ServerConfig server, int proxies) throws StartupException {
    if (server.managementPort() < 0) {
      throw new StartupException(
          "a local cluster needs its management ports; use --management-port 0 for a free one",
          null);
    }
    for (int i = 0; i < proxies && clients.port() > 0; i++) {
      ports.claim(
          new ListenAddress("client", clients.bind(), clients.port() + i, "--port", "--bind"));
    }
    if (server.managementPort() > 0) {
      ports.claim(
          new ListenAddress(
              "management",
              server.managementBind(),
              server.managementPort(),
              "--management-port",
              "--management-bind"));
    }
  }

  /// Returns whether the user's JVM options, which the roles inherit, set the maximum heap size.
  private static boolean isHeapSizeChosen() {
    return ManagementFactory.getRuntimeMXBean().getInputArguments().stream()
        .anyMatch(option -> option.matches("-Xmx.*|-XX:Max(HeapSize|RAM).*"));
  }

  /// Divides three quarters of the machine's memory; by default each role would claim half of it.
  private static long budgetMb(ClusterSpec spec) {
    long machineMb =
        ManagementFactory.getPlatformMXBean(OperatingSystemMXBean.class).getTotalMemorySize() >> 20;
    int processes = spec.processes().values().stream().mapToInt(Integer::intValue).sum();
    return Math.max(MIN_BUDGET_MB, machineMb * 3 / 4 / processes);
  }

  private Service role(
      ClusterSpec spec,
      String role,
      int number,
      Map<String, String> shared,
      int port,
      int managementPort) {
    List<String> command = command(spec, role, shared);
    command.addAll(List.of("--management-port", Integer.toString(managementPort)));
    if (port >= 0) {
      command.addAll(List.of("--port", Integer.toString(port)));
    }
    return new Service(role + "-" + number, command, environment(spec), port, managementPort);
  }

  private Service recovery(ClusterSpec spec, Map<String, String> shared) {
    List<String> command = command(spec, "recover", shared);
    command.add("--yes");
    return new Service(
        "recover", command, environment(spec), /* port= */ -1, /* managementPort= */ -1);
  }

  private static List<String> command(ClusterSpec spec, String name, Map<String, String> shared) {
    List<String> command = new ArrayList<>(spec.launcher());
    command.add(name);
    command.addAll(spec.roleArguments());
    shared.forEach((key, value) -> command.addAll(List.of("--set", key + "=" + value)));
    return command;
  }

  private Map<String, String> environment(ClusterSpec spec) {
    Map<String, String> environment = new HashMap<>(spec.environment());
    // A restarted role must not rebuild the jars that the others are running from.
    environment.put("ELANUS_BUILDING", "1");
    environment.putAll(credentials.variables());
    return environment;
  }

  /// Returns the step that restores the metadata from the bucket.
  Service recovery() {
    return recovery;
  }

  /// Returns null if the WAL is in the object store.
  @Nullable LocalKafka kafka() {
    return kafka;
  }

  Credentials credentials() {
    return credentials;
  }

  List<Service> stores() {
    return stores;
  }

  List<Service> roles() {
    return List.copyOf(roles);
  }

  /// Returns the processes that have a role, those with all roles first.
  List<Service> processesOf(String role) {
    return roles.stream()
        .filter(service -> service.name().matches("(" + ClusterSpec.NODE + "|" + role + ")-\\d+"))
        .toList();
  }
}
