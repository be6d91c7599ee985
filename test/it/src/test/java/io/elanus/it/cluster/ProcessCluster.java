package io.elanus.it.cluster;

import io.elanus.dist.Main;
import io.elanus.testkit.S3Server;
import io.elanus.testkit.ServerProcesses;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/// Runs a cluster as child processes.
///
/// Not thread-safe.
final class ProcessCluster implements AutoCloseable {
  private final Path directory;
  private final Path config;
  private final List<Member> members = new ArrayList<>();

  /// A child process and its ports.
  final class Member {
    private final String command;
    private final int clientPort;
    private final int managementPort;
    private final Process process;

    private Member(String command, String... options) throws IOException {
      this.command = command;
      this.clientPort = command.equals("proxy") ? ServerProcesses.freePort() : -1;
      this.managementPort = ServerProcesses.freePort();
      this.process = startProcess(command, clientPort, managementPort, options);
    }

    /// Returns the client port, or -1 if the process is not a proxy.
    int clientPort() {
      return clientPort;
    }

    int managementPort() {
      return managementPort;
    }

    private void awaitReady() throws IOException {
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

    /// Sends SIGKILL and waits for the process to exit.
    void kill() throws InterruptedException {
      process.destroyForcibly().waitFor();
    }
  }

  private static final int MAX_READY_POLLS = 1200;

  ProcessCluster(Path directory, ExternalServices services) throws IOException {
    this.directory = directory;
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
      Member member = new Member(command);
      members.add(member);
      started.add(member);
      member.awaitReady();
    }
    return started;
  }

  /// Starts a process with one setting changed, and returns the log once it has exited.
  String startExpectingExit(String command, String setting)
      throws IOException, InterruptedException {
    Member member = new Member(command, "--set", setting);
    members.add(member);
    member.process.waitFor();
    return Files.readString(directory.resolve(command + ".log"));
  }

  private Process startProcess(
      String command, int clientPort, int managementPort, String... options) throws IOException {
    List<String> commandLine = new ArrayList<>();
    commandLine.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    commandLine.addAll(
        List.of(
            "--add-modules",
            "jdk.incubator.vector",
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
            "-XX:+UseSerialGC",
            "-Xmx256m",
            "-XX:TieredStopAtLevel=1",
            "-cp",
            System.getProperty("java.class.path"),
            Main.class.getName(),
            command,
            "--config",
            config.toString(),
            "--management-port",
            Integer.toString(managementPort)));
    commandLine.addAll(List.of(options));
    if (clientPort > 0) {
      commandLine.addAll(List.of("--port", Integer.toString(clientPort)));
    }
    return new ProcessBuilder(commandLine)
        .redirectErrorStream(true)
        .redirectOutput(
            ProcessBuilder.Redirect.appendTo(directory.resolve(command + ".log").toFile()))
        .start();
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
