package io.elanus.testkit;

import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// A real etcd for tests, a process of its own on free ports of this machine: the program that
/// `ELANUS_ETCD` names, or `etcd` on the path. Tests fail where there is none.
public final class EtcdServer implements AutoCloseable {
  private final Path directory;
  private final String program;
  private final int clientPort;
  private final int peerPort;
  private @Nullable Process process;

  private EtcdServer(Path directory, String program) throws IOException {
    this.directory = directory;
    this.program = program;
    this.clientPort = ServerProcesses.freePort();
    this.peerPort = ServerProcesses.freePort();
  }

  /// Starts one that keeps its data in `directory`.
  public static EtcdServer start(Path directory) throws IOException, InterruptedException {
    String program =
        ServerProcesses.findProgram("ELANUS_ETCD", "etcd", "apt-get install etcd-server");
    EtcdServer server = new EtcdServer(directory, program);
    server.start();
    return server;
  }

  /// Starts it again after [#kill], on the same port with the same data.
  public void start() throws IOException, InterruptedException {
    String peers = "http://" + ServerProcesses.HOST + ":" + peerPort;
    Path output = directory.resolve("etcd.log");
    Process started =
        new ProcessBuilder(
                program,
                "--name=one",
                "--data-dir=" + directory.resolve("etcd"),
                "--listen-client-urls=http://" + endpoint(),
                "--advertise-client-urls=http://" + endpoint(),
                "--listen-peer-urls=" + peers,
                "--initial-advertise-peer-urls=" + peers,
                "--initial-cluster=one=" + peers,
                "--logger=zap",
                "--log-level=error")
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();
    process = started;
    ServerProcesses.awaitListening(started, clientPort, output);
  }

  /// `host:port` for clients.
  public String endpoint() {
    return ServerProcesses.HOST + ":" + clientPort;
  }

  /// As kill −9 does.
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
