package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Runs a Kafka broker as a child process on free local ports. Requires
/// `org.apache.kafka:kafka_2.13` on the class path.
///
/// Not thread-safe.
public final class KafkaBroker implements AutoCloseable {
  /// An arbitrary KRaft cluster id.
  private static final String CLUSTER = "4L6g3nShT-eMCtK--X86sw";

  private final Path directory;
  private final int id;
  private final int port;
  private final int controllerPort;
  private @Nullable Process process;

  private KafkaBroker(Path directory, int id, int controllerPort) throws IOException {
    this.directory = Files.createDirectories(directory);
    this.id = id;
    this.port = ServerProcesses.freePort();
    this.controllerPort = controllerPort;
  }

  /// Starts a single broker with its data in `directory` and waits until it listens, which takes
  /// several seconds.
  public static KafkaBroker start(Path directory) throws IOException, InterruptedException {
    return startCluster(directory, 1, List.of()).getFirst();
  }

  /// Starts brokers with the ids 1 to `count` and waits until they listen. The first is also the
  /// only controller.
  ///
  /// @param overrides lines of `server.properties`, in which the brokers' listener is `CLIENT`
  public static List<KafkaBroker> startCluster(Path directory, int count, List<String> overrides)
      throws IOException, InterruptedException {
    int controllerPort = ServerProcesses.freePort();
    List<KafkaBroker> brokers = new ArrayList<>();
    boolean started = false;
    try {
      for (int id = 1; id <= count; id++) {
        KafkaBroker broker =
            new KafkaBroker(
                id == 1 ? directory : directory.resolve("broker-" + id), id, controllerPort);
        brokers.add(broker);
        Files.write(broker.settings(), broker.defaultSettings(count));
        Files.write(broker.settings(), overrides, StandardOpenOption.APPEND);
        broker.format();
        broker.launch();
      }
      for (KafkaBroker broker : brokers) {
        broker.awaitListening();
      }
      started = true;
      return brokers;
    } finally {
      if (!started) {
        brokers.forEach(KafkaBroker::close);
      }
    }
  }

  private void format() throws IOException, InterruptedException {
    String quorum = id == 1 ? "--standalone" : "--no-initial-controllers";
    run("kafka.tools.StorageTool", "format", "-t", CLUSTER, "-c", settings().toString(), quorum)
        .waitFor();
  }

  private Path settings() {
    return directory.resolve("server.properties");
  }

  private List<String> defaultSettings(int brokers) {
    String controller = ServerProcesses.HOST + ":" + controllerPort;
    String listeners = "CLIENT://" + address() + (id == 1 ? ",CONTROLLER://" + controller : "");
    return List.of(
        "process.roles=" + (id == 1 ? "broker,controller" : "broker"),
        "node.id=" + id,
        "controller.quorum.bootstrap.servers=" + controller,
        "listeners=" + listeners,
        "advertised.listeners=" + listeners,
        "controller.listener.names=CONTROLLER",
        "inter.broker.listener.name=CLIENT",
        "listener.security.protocol.map=CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "log.dirs=" + directory.resolve("logs"),
        "default.replication.factor=1",
        "offsets.topic.replication.factor=1",
        "offsets.topic.num.partitions=2",
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
        "transaction.state.log.replication.factor=" + brokers,
        "transaction.state.log.min.isr=1",
        "transaction.state.log.num.partitions=4",
        "group.initial.rebalance.delay.ms=0",
        "socket.request.max.bytes=209715200",
        "auto.create.topics.enable=false",
        "log.cleaner.dedupe.buffer.size=8388608");
  }

  private Process run(String main, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(
        List.of(
            "-Xmx384m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            main));
    command.addAll(List.of(arguments));
    return new ProcessBuilder(command)
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.appendTo(directory.resolve("kafka.log").toFile()))
        .start();
  }

  /// Restarts the broker after [#kill] with the same ports and data.
  public void start() throws IOException, InterruptedException {
    launch();
    awaitListening();
  }

  private void launch() throws IOException {
    process = run("kafka.Kafka", settings().toString());
  }

  private void awaitListening() throws IOException, InterruptedException {
    ServerProcesses.awaitListening(
        Objects.requireNonNull(process), port, directory.resolve("kafka.log"));
  }

  /// Returns the bootstrap address as `host:port`.
  public String address() {
    return ServerProcesses.HOST + ":" + port;
  }

  /// Sends SIGKILL and waits for the process to exit.
  public void kill() throws InterruptedException {
    Process running = process;
    if (running != null) {
      running.destroyForcibly().waitFor();
    }
  }

  @Override
  public void close() {
    try {
      kill();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
