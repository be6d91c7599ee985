package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Runs a single-node etcd as a child process on free local ports. The executable is
/// `$ELANUS_ETCD`, or `etcd` on the `PATH`; tests fail if it is missing.
///
/// Not thread-safe.
public final class EtcdServer implements AutoCloseable {
  private final Path directory;
  private final String program;
  private final List<String> tlsOptions;
  private final int clientPort;
  private final int peerPort;
  private Path data;
  private @Nullable Process process;

  private EtcdServer(Path directory, List<String> tlsOptions) throws IOException {
    this.directory = directory;
    this.data = directory.resolve("etcd");
    this.program =
        ServerProcesses.findProgram("ELANUS_ETCD", "etcd", "apt-get install etcd-server");
    this.tlsOptions = tlsOptions;
    this.clientPort = ServerProcesses.freePort();
    this.peerPort = ServerProcesses.freePort();
  }

  /// Starts a server with its data in `directory` and waits until it listens.
  public static EtcdServer start(Path directory) throws IOException, InterruptedException {
    EtcdServer server = new EtcdServer(directory, List.of());
    server.start();
    return server;
  }

  /// Starts a server that requires TLS with a client certificate signed by `authority`.
  ///
  /// @param flags further options of etcd
  public static EtcdServer startWithTls(
      Path directory, Certificates.Pair identity, Path authority, String... flags)
      throws IOException, InterruptedException {
    List<String> tlsOptions = new ArrayList<>(List.of(flags));
    tlsOptions.add("--cert-file=" + identity.certificate());
    tlsOptions.add("--key-file=" + identity.key());
    tlsOptions.add("--trusted-ca-file=" + authority);
    tlsOptions.add("--client-cert-auth");
    EtcdServer server = new EtcdServer(directory, tlsOptions);
    server.start();
    return server;
  }

  /// Restarts the server after [#kill] with the same ports and data.
  public void start() throws IOException, InterruptedException {
    Path output = directory.resolve("etcd.log");
    String clients = (tlsOptions.isEmpty() ? "http://" : "https://") + endpoint();
    ProcessBuilder builder =
        new ProcessBuilder(
                program,
                "--name=one",
                "--data-dir=" + data,
                "--listen-client-urls=" + clients,
                "--advertise-client-urls=" + clients,
                "--listen-peer-urls=" + peerUrl(),
                "--initial-advertise-peer-urls=" + peerUrl(),
                "--initial-cluster=one=" + peerUrl(),
                "--logger=zap",
                "--log-level=error")
            .redirectErrorStream(true)
            .redirectOutput(output.toFile());
    builder.command().addAll(tlsOptions);
    Process started = builder.start();
    process = started;
    ServerProcesses.awaitListening(started, clientPort, output);
  }

  private String peerUrl() {
    return "http://" + ServerProcesses.HOST + ":" + peerPort;
  }

  /// Saves a snapshot of the running server with `etcdctl`, and returns its file.
  public Path snapshot() throws IOException, InterruptedException {
    Path file = Files.createTempDirectory(directory, "snapshot").resolve("db");
    etcdctl("--endpoints=" + endpoint(), "snapshot", "save", file.toString());
    return file;
  }

  /// Restarts the server on the same ports with the contents of `snapshot`, or empty if it is null.
  public void restore(@Nullable Path snapshot) throws IOException, InterruptedException {
    data = Files.createTempDirectory(directory, "restored").resolve("etcd");
    if (snapshot != null) {
      etcdctl(
          "snapshot",
          "restore",
          snapshot.toString(),
          "--name=one",
          "--data-dir=" + data,
          "--initial-advertise-peer-urls=" + peerUrl(),
          "--initial-cluster=one=" + peerUrl());
    }
    kill();
    start();
  }

  private static void etcdctl(String... arguments) throws IOException, InterruptedException {
    ProcessBuilder builder =
        new ProcessBuilder(
            ServerProcesses.findProgram(
                "ELANUS_ETCDCTL", "etcdctl", "apt-get install etcd-client"));
    builder.command().addAll(List.of(arguments));
    Process command = builder.redirectErrorStream(true).start();
    List<String> output = command.inputReader().lines().toList();
    if (command.waitFor() != 0) {
      throw new IOException(builder.command() + " failed: " + output);
    }
  }

  /// Returns the client address as `host:port`.
  public String endpoint() {
    return ServerProcesses.HOST + ":" + clientPort;
  }

  /// Sends SIGKILL and waits for the process to exit.
  public void kill() throws InterruptedException {
    Process running = process;
    if (running != null) {
      running.destroyForcibly().waitFor();
    }
  }

  @Override
  public void close() throws IOException {
    try {
      kill();
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
