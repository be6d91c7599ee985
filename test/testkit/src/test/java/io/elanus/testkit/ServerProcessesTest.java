package io.elanus.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.HashSet;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests port allocation and the lookup of executables.
class ServerProcessesTest {
  @Test
  void freePortsAreBelowEphemeralRange() throws IOException {
    // The default of Linux. On macOS and Windows, the range starts at 49152.
    int firstOutgoing = 32_768;
    Set<Integer> ports = new HashSet<>();
    for (int i = 0; i < 50; i++) {
      ports.add(ServerProcesses.freePort());
    }
    assertThat(ports).hasSize(50).allMatch(port -> port < firstOutgoing);
  }

  @Test
  void skipsPortsInUse() throws IOException {
    int next = ServerProcesses.freePort() + 1;
    try (ServerSocket taken = new ServerSocket(next, 1, InetAddress.getLoopbackAddress())) {
      assertThat(ServerProcesses.freePort()).isNotEqualTo(taken.getLocalPort());
    }
  }

  @Test
  void missingProgramFailsWithInstallHint() {
    assertThatIOException()
        .isThrownBy(() ->
            ServerProcesses.findProgram("ELANUS_ABSENT", "elanus-absent", "apt-get install it"))
        .withMessageContainingAll("elanus-absent", "$ELANUS_ABSENT", "apt-get install it");
  }
}
