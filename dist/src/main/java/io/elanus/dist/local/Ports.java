package io.elanus.dist.local;

import io.elanus.server.config.StartupException;
import io.elanus.server.node.ListenAddress;
import java.io.IOException;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;

/// Assigns the ports of a local cluster. A process keeps its ports when it is restarted, so they
/// lie below the ephemeral range, where no outgoing connection can take them in the meantime.
///
/// Not thread-safe.
final class Ports {
  static final String LOOPBACK = "127.0.0.1";

  private static final int FIRST = 20_000;
  private static final int COUNT = 12_000;
  private static final int MAX_PORT = 65_535;

  private final Set<Integer> assigned = new HashSet<>();
  private int next;

  /// Starts the search at a port derived from `data`. A cluster then usually gets the same ports on
  /// every start, and clusters that start at the same time do not compete for them.
  Ports(Path data) {
    next = Math.floorMod(data.toString().hashCode(), COUNT / 100) * 100;
  }

  /// Reserves a port that the user has chosen. Call this before [#free].
  void claim(ListenAddress address) throws StartupException {
    if (address.port() > MAX_PORT || !assigned.add(address.port())) {
      throw new StartupException(
          "%s port %d is out of range or needed twice; choose another with %s"
              .formatted(address.purpose(), address.port(), address.portOption()),
          null);
    }
    address.checkBindable();
  }

  /// Reserves a port on which nothing listens.
  int free() throws StartupException {
    for (int i = 0; i < COUNT; i++) {
      int port = FIRST + next++ % COUNT;
      if (isFree(port) && assigned.add(port)) {
        return port;
      }
    }
    throw new StartupException("no port from " + FIRST + " upward is free", null);
  }

  private static boolean isFree(int port) {
    try (ServerSocket _ = new ServerSocket(port)) {
      return true;
    } catch (IOException e) {
      return false;
    }
  }
}
