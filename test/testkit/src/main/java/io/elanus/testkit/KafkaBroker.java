package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Runs a single-node Kafka cluster as a child process on free local ports. Requires
/// `org.apache.kafka:kafka_2.13` on the class path.
///
/// Not thread-safe.
public final class KafkaBroker implements AutoCloseable {
  /// An arbitrary KRaft cluster id.
  private static final String CLUSTER = "4L6g3nShT-eMCtK--X86sw";

  private final Path directory;
  private final int port;
  private final int controllerPort;
  private @Nullable Process process;

  private KafkaBroker(Path directory) throws IOException {
    this.directory = directory;
    this.port = ServerProcesses.freePort();
    this.controllerPort = ServerProcesses.freePort();
  }

  /// Starts a broker with its data in `directory` and waits until it listens, which takes several
  /// seconds.
  public static KafkaBroker start(Path directory) throws IOException, InterruptedException {
    KafkaBroker broker = new KafkaBroker(directory);
    Path settings = broker.writeSettings();
    broker
        .run(
            "kafka.tools.StorageTool",
            "format",
            "-t",
            CLUSTER,
            "-c",
            settings.toString(),
            "--standalone")
        .waitFor();
    broker.start();
    return broker;
  }

  private Path settings() {
    return directory.resolve("server.properties");
  }

  private Path writeSettings() throws IOException {
    return Files.write(
        settings(),
        List.of(
            "process.roles=broker,controller",
            "node.id=1",
            "controller.quorum.bootstrap.servers=" + ServerProcesses.HOST + ":" + controllerPort,
            "listeners=PLAINTEXT://"
                + ServerProcesses.HOST
                + ":"
                + port
                + ",CONTROLLER://"
                + ServerProcesses.HOST
                + ":"
                + controllerPort,
            "advertised.listeners=PLAINTEXT://"
                + ServerProcesses.HOST
                + ":"
                + port
                + ",CONTROLLER://"
                + ServerProcesses.HOST
                + ":"
                + controllerPort,
            "controller.listener.names=CONTROLLER",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
            "log.dirs=" + directory.resolve("logs"),
            "default.replication.factor=1",
            "offsets.topic.replication.factor=1",
            "offsets.topic.num.partitions=2",
            "share.coordinator.state.topic.replication.factor=1",
            "share.coordinator.state.topic.min.isr=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1",
            "transaction.state.log.num.partitions=4",
            "group.initial.rebalance.delay.ms=0",
            "socket.request.max.bytes=209715200",
            "auto.create.topics.enable=false",
            "log.cleaner.dedupe.buffer.size=8388608"));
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
    Process started = run("kafka.Kafka", settings().toString());
    process = started;
    ServerProcesses.awaitListening(started, port, directory.resolve("kafka.log"));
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
