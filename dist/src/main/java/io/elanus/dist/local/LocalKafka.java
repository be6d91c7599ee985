package io.elanus.dist.local;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.server.config.StartupException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Properties;
import java.util.function.Consumer;

/// The single Kafka broker of a local cluster. It has the version of the Kafka client and runs from
/// jars that Maven downloads once into the user's cache, or from those in `$ELANUS_KAFKA_LIBS`.
///
/// Immutable.
final class LocalKafka {
  static final String LIBS_VARIABLE = "ELANUS_KAFKA_LIBS";

  /// An arbitrary KRaft cluster id.
  private static final String CLUSTER_ID = "ZWxhbnVzLWxvY2FsLTAwMQ";

  private final Path data;
  private final Credentials credentials;
  private final Map<String, String> environment;
  private final String version;
  private final Path libs;
  private final int port;
  private final int controllerPort;

  /// Checks that the jars exist or can be downloaded. Writes nothing.
  LocalKafka(Path data, Ports ports, Map<String, String> environment, Credentials credentials)
      throws StartupException, IOException {
    this.data = data;
    this.credentials = credentials;
    this.environment = environment;
    this.version = clientVersion();
    this.port = ports.free();
    this.controllerPort = ports.free();
    String named = environment.getOrDefault(LIBS_VARIABLE, "");
    this.libs = named.isEmpty() ? cache(environment).resolve("kafka-" + version) : Path.of(named);
    if (!Files.isDirectory(libs)) {
      if (!named.isEmpty()) {
        throw new StartupException(LIBS_VARIABLE + " is not a directory: " + named, null);
      }
      Program.MVN.require(environment);
    }
  }

  private static Path cache(Map<String, String> environment) {
    String named = environment.getOrDefault("XDG_CACHE_HOME", "");
    String home = environment.getOrDefault("HOME", System.getProperty("user.home"));
    return (named.isEmpty() ? Path.of(home, ".cache") : Path.of(named))
        .toAbsolutePath()
        .resolve("elanus");
  }

  private static String clientVersion() throws IOException {
    Properties properties = new Properties();
    try (InputStream in = resource("/kafka/kafka-version.properties")) {
      properties.load(in);
    }
    return Objects.requireNonNull(properties.getProperty("version"));
  }

  private static InputStream resource(String name) {
    return Objects.requireNonNull(LocalKafka.class.getResourceAsStream(name), name);
  }

  Service service() {
    return java("kafka.Kafka", settingsFile().toString());
  }

  /// Downloads the jars and formats the log directory, unless an earlier start has done so.
  void prepare(Supervisor supervisor, Consumer<String> progress)
      throws IOException, StartupException, InterruptedException {
    if (!Files.isDirectory(libs)) {
      progress.accept("downloading Kafka " + version + " into " + libs);
      download(supervisor);
    }
    Path logs = data.resolve("kafka");
    Properties settings = new Properties();
    settings.load(new StringReader(settings()));
    settings.setProperty("log.dirs", logs.toString());
    String login =
        "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%1$s\" password=\"%2$s\" user_%1$s=\"%2$s\";"
            .formatted(
                Credentials.KAFKA_USER,
                credentials.kafkaPassword.replace("\\", "\\\\").replace("\"", "\\\""));
    settings.setProperty("listener.name.broker.plain.sasl.jaas.config", login);
    settings.setProperty("listener.name.controller.plain.sasl.jaas.config", login);
    try (OutputStream out = Files.newOutputStream(settingsFile())) {
      settings.store(out, "Rewritten on every start.");
    }
    if (!Files.exists(logs.resolve("meta.properties"))) {
      supervisor.runOnce(
          java(
              "kafka.tools.StorageTool",
              "format",
              "--cluster-id",
              CLUSTER_ID,
              "--config",
              settingsFile().toString()));
    }
  }

  /// Renames the complete download into place, so that the cache never has only some of the jars.
  private void download(Supervisor supervisor)
      throws IOException, StartupException, InterruptedException {
    Path work = Files.createTempDirectory(Files.createDirectories(cache(environment)), "download");
    Path pom = work.resolve("pom.xml");
    Path jars = work.resolve("jars");
    try {
      try (InputStream in = resource("kafka-pom.xml")) {
        Files.copy(in, pom);
      }
      List<String> command =
          List.of(
              Program.MVN.require(environment),
              "--batch-mode",
              "--quiet",
              "--file=" + pom,
              "-Dkafka.version=" + version,
              "-DoutputDirectory=" + jars,
              "dependency:copy-dependencies");
      supervisor.runOnce(new Service("maven", command, environment, -1, -1));
      Files.move(jars, libs, StandardCopyOption.ATOMIC_MOVE);
    } catch (IOException e) {
      if (!Files.isDirectory(libs)) { // Otherwise another cluster has downloaded them first.
        throw e;
      }
    } finally {
      LocalDirectory.deleteTree(work);
    }
  }

  private String settings() {
    return """
    process.roles=broker,controller
    node.id=1
    controller.quorum.voters=1@%1$s:%3$d
    controller.listener.names=CONTROLLER
    listeners=BROKER://%1$s:%2$d,CONTROLLER://%1$s:%3$d
    advertised.listeners=BROKER://%1$s:%2$d
    inter.broker.listener.name=BROKER
    listener.security.protocol.map=BROKER:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
    sasl.enabled.mechanisms=PLAIN
    sasl.mechanism.inter.broker.protocol=PLAIN
    sasl.mechanism.controller.protocol=PLAIN
    auto.create.topics.enable=false
    offsets.topic.replication.factor=1
    transaction.state.log.replication.factor=1
    transaction.state.log.min.isr=1
    transaction.state.log.num.partitions=4
    socket.receive.buffer.bytes=-1
    socket.send.buffer.bytes=-1
    socket.request.max.bytes=209715200
    log.cleaner.dedupe.buffer.size=8388608
    """
        .formatted(Ports.LOOPBACK, port, controllerPort);
  }

  private Path settingsFile() {
    return credentials.directory.resolve("kafka.properties");
  }

  private Service java(String... arguments) {
    List<String> command =
        new ArrayList<>(
            List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                // A later JDK may lack some of these options, and the user passes none to this JVM.
                "-XX:+IgnoreUnrecognizedVMOptions",
                "-Xmx1g",
                "-XX:+UseSerialGC",
                "-XX:TieredStopAtLevel=1",
                "-XX:+ExitOnOutOfMemoryError",
                "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
                "-Dorg.slf4j.simpleLogger.showDateTime=true",
                "-cp",
                libs + "/*"));
    command.addAll(List.of(arguments));
    // Without a UTF-8 locale, the JVM cannot open paths with non-ASCII characters.
    return new Service("kafka", command, Map.of("LC_ALL", "C.UTF-8"), port, -1);
  }
}
