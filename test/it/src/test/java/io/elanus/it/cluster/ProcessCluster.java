package io.elanus.it.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.testkit.S3Server;
import io.elanus.testkit.ServerProcesses;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import tools.jackson.databind.json.JsonMapper;

/// Runs a cluster as child processes. They use the launcher, whose AOT cache shortens their start.
///
/// Not thread-safe.
final class ProcessCluster implements AutoCloseable {
  private static final String JVM_OPTIONS =
      "-XX:+UseSerialGC -Xmx256m -XX:TieredStopAtLevel=1 -XX:CompileThresholdScaling=8";

  private final Path directory;
  private final Path config;
  private final List<Member> members = new ArrayList<>();

  /// A child process and its ports.
  final class Member {
    private final String command;
    private final int clientPort;
    private final int managementPort;
    private final Process process;

    private Member(String command, String... settings) throws IOException {
      this.command = command;
      this.clientPort = command.equals("proxy") ? ServerProcesses.freePort() : -1;
      this.managementPort = ServerProcesses.freePort();
      this.process = startProcess(command, clientPort, managementPort, settings);
    }

    /// Returns the client port, or -1 if the process is not a proxy.
    int clientPort() {
      return clientPort;
    }

    int managementPort() {
      return managementPort;
    }

    void awaitReady() throws IOException {
      for (int i = 0; i < MAX_READY_POLLS; i++) {
        try (Socket socket = new Socket()) {
          socket.connect(
              new InetSocketAddress(InetAddress.getLoopbackAddress(), managementPort), 1000);
          return;
        } catch (IOException e) {
          LockSupport.parkNanos(50_000_000);
          if (!process.isAlive()) {
            break;
          }
        }
      }
      throw new IOException(
          command + " did not start:\n" + Files.readString(directory.resolve(command + ".log")));
    }

    /// Waits until this coordinator has won the election and recovered.
    void awaitLeadership() throws IOException {
      awaitReady();
      URL info = URI.create("http://127.0.0.1:" + managementPort + "/api/v1/_cluster/info").toURL();
      while (true) {
        try (InputStream status = info.openStream()) {
          if (new JsonMapper().readTree(status).at("/server/coordinatorTerm").asLong(0) > 0) {
            return;
          }
        }
        LockSupport.parkNanos(50_000_000);
      }
    }

    /// Waits for the process to exit with an error, and returns its last message to the operator.
    /// Other threads may still log after that message.
    String awaitFailure() throws IOException, InterruptedException {
      assertThat(process.waitFor(60, TimeUnit.SECONDS)).as("%s has exited", command).isTrue();
      assertThat(process.exitValue()).isEqualTo(1);
      List<String> lines = Files.readAllLines(directory.resolve(command + ".log"));
      return lines.reversed().stream()
          .filter(line -> line.startsWith("elanus: "))
          .findFirst()
          .orElseThrow(() -> new AssertionError("no message in " + lines));
    }

    /// Sends SIGKILL and waits for the process to exit.
    void kill() throws InterruptedException {
      process.destroyForcibly().waitFor();
    }
  }

  private static final int MAX_READY_POLLS = 1200;

  ProcessCluster(Path directory, ExternalServices services) throws IOException {
    this.directory = directory;
    // Builds the server if necessary, which would take longer than a process has to become ready.
    launcher("version").start().onExit().join();
    this.config =
        Files.writeString(
            directory.resolve("cluster.yaml"),
            """
            etcd:
              endpoints: %s
            kafka:
              brokerList: %s
            minio:
              address: %s
              accessKeyID: %s
              secretAccessKey: %s
              bucketName: cluster
            localStorage:
              path: %s
            common:
              session:
                ttl: 2s
              gracefulStopTimeout: 0s
            rootCoord:
              dmlChannelNum: 4
            """
                .formatted(
                    services.etcd().endpoint(),
                    services.kafka().address(),
                    services.s3().address(),
                    S3Server.ACCESS_KEY,
                    S3Server.SECRET_KEY,
                    directory.resolve("files")));
  }

  /// Starts one process per command, waiting for each to be ready before starting the next.
  List<Member> start(String... commands) throws IOException {
    List<Member> started = new ArrayList<>();
    for (String command : commands) {
      Member member = launch(command);
      started.add(member);
      member.awaitReady();
    }
    return started;
  }

  /// Starts a process with `settings` of the form `key=value`, without waiting for it.
  Member launch(String command, String... settings) throws IOException {
    Member member = new Member(command, settings);
    members.add(member);
    return member;
  }

  /// Runs `elanus recover --yes`, which must succeed.
  void recover() throws IOException, InterruptedException {
    ProcessBuilder launcher = launcher("recover");
    launcher.command().addAll(List.of("--yes", "--config", config.toString()));
    int status = launcher.start().waitFor();
    assertThat(status).as(Files.readString(directory.resolve("recover.log"))).isZero();
  }

  private Process startProcess(
      String command, int clientPort, int managementPort, String... settings) throws IOException {
    ProcessBuilder launcher = launcher(command);
    List<String> commandLine = launcher.command();
    commandLine.addAll(List.of("--config", config.toString()));
    commandLine.addAll(List.of("--management-port", Integer.toString(managementPort)));
    for (String setting : settings) {
      commandLine.addAll(List.of("--set", setting));
    }
    if (clientPort > 0) {
      commandLine.addAll(List.of("--port", Integer.toString(clientPort)));
    }
    return launcher.start();
  }

  /// Returns a builder of `elanus COMMAND` that appends its output to the log of that command.
  private ProcessBuilder launcher(String command) {
    ProcessBuilder launcher =
        new ProcessBuilder(System.getenv().getOrDefault("ELANUS", "../../bin/elanus"), command);
    launcher.environment().put("ELANUS_JAVA_HOME", System.getProperty("java.home"));
    launcher.environment().put("JAVA_OPTS", JVM_OPTIONS);
    return launcher
        .redirectErrorStream(true)
        .redirectOutput(
            ProcessBuilder.Redirect.appendTo(directory.resolve(command + ".log").toFile()));
  }

  @Override
  public void close() {
    for (Member member : members.reversed()) {
      member.process.destroy();
    }
    for (Member member : members) {
      try {
        if (!member.process.waitFor(20, TimeUnit.SECONDS)) {
          member.process.destroyForcibly();
        }
      } catch (InterruptedException e) {
        Thread.currentThread().interrupt();
        member.process.destroyForcibly();
      }
    }
  }
}
