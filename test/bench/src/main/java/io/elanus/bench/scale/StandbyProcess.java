package io.elanus.bench.scale;

import io.elanus.base.config.Settings;
import io.elanus.base.id.StoreIdentity;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.server.cluster.Role;
import io.elanus.server.identity.StoreCheck;
import io.elanus.server.node.ClusterNode;
import io.elanus.server.storage.OpenStorageBackends;
import java.io.IOException;
import java.io.OutputStream;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// A coordinator in a JVM of its own, so that it starts cold and its CPU time can be measured. It
/// exits when its standard input closes. Requires Linux.
///
/// Not thread-safe.
final class StandbyProcess implements AutoCloseable {
  private static final String READY = "ready";

  private final Process process;

  /// Starts a standby with default settings, and waits until it has joined and warmed itself up.
  StandbyProcess(String etcd, int channels) throws IOException, InterruptedException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
    // The collector that the launcher selects on a small machine.
    command.addAll(List.of("-XX:+UseSerialGC", "-XX:-UseDynamicNumberOfCompilerThreads"));
    command.addAll(List.of("-cp", System.getProperty("java.class.path")));
    command.addAll(List.of(StandbyProcess.class.getName(), etcd, "" + channels));
    process = new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.INHERIT).start();
    if (process.inputReader().lines().noneMatch(READY::equals)) {
      throw new IOException("the standby did not start");
    }
    Thread.ofVirtual().start(() -> process.inputReader().lines().forEach(System.out::println));
    Thread.sleep(Duration.ofSeconds(5));
  }

  public static void main(String[] args) throws Exception {
    Settings settings =
        Settings.of(
            Map.of(
                "rootCoord.dmlChannelNum",
                args[1],
                "common.http.managementPort",
                "-1",
                "elanus.idle.timeout",
                "0"));
    try (ClusterNode _ =
        ClusterNode.start(
            List.of(Role.COORDINATOR),
            settings,
            Tracer.NONE,
            "etcd",
            threads -> withEmptyStores(LocalCluster.open(args[0], threads)))) {
      System.out.println(READY);
      System.in.transferTo(OutputStream.nullOutputStream());
      System.exit(0);
    }
  }

  /// The cluster's WAL and objects are in another JVM, so stand-ins get their identity.
  private static OpenStorageBackends withEmptyStores(MetaStore meta) {
    OpenStorageBackends stores =
        new OpenStorageBackends(meta, new MemoryWal(), new MemoryObjectStore());
    StoreIdentity identity =
        new StoreCheck(
                meta,
                () -> stores.wal().identity(""),
                stores::objects,
                Runnable::run,
                /* standalone= */ false)
            .identity();
    stores.wal().identity(CoordConfig.DEFAULT.channels().prefix()).write(identity);
    stores.objects().put(ObjectKeys.IDENTITY, identity.toString().getBytes(StandardCharsets.UTF_8));
    return stores;
  }

  /// Returns the CPU time so far, including garbage collection but not JIT compilation.
  double cpuSeconds() throws IOException {
    long nanos = process.info().totalCpuDuration().orElseThrow().toNanos();
    try (Stream<Path> tasks = Files.list(Path.of("/proc", "" + process.pid(), "task"))) {
      for (Path task : tasks.toList()) {
        try {
          if (Files.readString(task.resolve("comm")).contains("CompilerThre")) {
            nanos -= Long.parseLong(Files.readString(task.resolve("schedstat")).split(" ", 2)[0]);
          }
        } catch (NoSuchFileException _) {
          // The thread has exited, which compiler threads do not.
        }
      }
    }
    return nanos / 1e9;
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
  }
}
