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

/// Finds executables and free ports for tests that start server processes, and waits for their
/// startup.
///
/// Thread-safe.
public final class ServerProcesses {
  static final String HOST = "127.0.0.1";

  /// One minute at 50 ms per attempt.
  private static final int START_ATTEMPTS = 1200;

  /// Keeps the allocated ports below the ephemeral range, which starts at 32768 or higher.
  private static final int FIRST_PORT = 20_000;

  private static final int PORTS = 12_000;

  /// Starts at an offset derived from the pid, so that concurrent test processes rarely collide.
  private static final AtomicInteger NEXT_PORT =
      new AtomicInteger((int) (ProcessHandle.current().pid() * 97 % PORTS));

  private ServerProcesses() {}

  /// Returns a different unused local port on each call. The port is outside the ephemeral range;
  /// otherwise an outgoing connection, even one to this very port, could occupy it before the
  /// server binds.
  public static int freePort() throws IOException {
    for (int i = 0; i < PORTS; i++) {
      int port = FIRST_PORT + Math.floorMod(NEXT_PORT.getAndIncrement(), PORTS);
      try (ServerSocket socket = new ServerSocket(port, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (BindException e) {
        // The port is in use; try the next one.
      }
    }
    throw new IOException("no free port at or above " + FIRST_PORT);
  }

  /// Returns the value of the environment variable `variable`, or else the executable `name` on the
  /// `PATH`. Throws with `installHint` if neither exists.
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

  /// Waits until `process` listens on `port`. Throws with the content of `output` if it exits or
  /// times out.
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
    throw new IOException("server failed to start: " + Files.readString(output));
  }
}
