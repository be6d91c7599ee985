package io.elanus.testkit;

import java.io.File;
import java.io.IOException;
import java.net.BindException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/// What tests that start real servers need: programs, ports, patience.
///
/// Thread-safe: stateless.
public final class ServerProcesses {
  static final String HOST = "127.0.0.1";

  /// A minute, in twentieths of a second.
  private static final int START_ATTEMPTS = 1200;

  /// Systems give outgoing connections ports from 32768 on, or higher ones.
  private static final int FIRST_PORT = 20_000;

  private static final int PORTS = 12_000;

  /// Processes that run side by side begin in different places.
  private static final AtomicInteger NEXT_PORT =
      new AtomicInteger((int) (ProcessHandle.current().pid() * 97 % PORTS));

  private ServerProcesses() {}

  /// A port of this machine that nobody listens on, another one at each call. It is none of those
  /// that the system gives to outgoing connections: one of them, even an attempt to reach the
  /// server that is to listen there, could take it before that server does.
  public static int freePort() throws IOException {
    for (int i = 0; i < PORTS; i++) {
      int port = FIRST_PORT + Math.floorMod(NEXT_PORT.getAndIncrement(), PORTS);
      try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (BindException e) {
        // Somebody listens there: the next one.
      }
    }
    throw new IOException("no port is free from " + FIRST_PORT + " on");
  }

  /// The program that `variable` of the environment names, or the one called `name` on the path.
  /// Throws with `installHint` when there is none.
  static String findProgram(String variable, String name, String installHint) throws IOException {
    String named = System.getenv(variable);
    if (named != null) {
      return named;
    }
    return Arrays.stream(System.getenv("PATH").split(File.pathSeparator))
        .map(directory -> new File(directory, name))
        .filter(File::canExecute)
        .map(File::getPath)
        .findFirst()
        .orElseThrow(() ->
            new IOException(
                "This test needs %s on the PATH or in $%s. Install it: %s"
                    .formatted(name, variable, installHint)));
  }

  /// Waits until `process` listens on `port`; fails with what it said in `output` when it ends.
  static void awaitListening(Process process, int port, Path output)
      throws IOException, InterruptedException {
    for (int i = 0; i < START_ATTEMPTS; i++) {
      try (Socket socket = new Socket()) {
        socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), 1000);
        return;
      } catch (IOException e) {
        if (process.waitFor(50, TimeUnit.MILLISECONDS)) {
          break;
        }
      }
    }
    throw new IOException("a server did not start: " + Files.readString(output));
  }
}
