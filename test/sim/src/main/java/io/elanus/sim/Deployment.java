package io.elanus.sim;

import io.elanus.base.random.Rng;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The simulated hosts and the server process on each. A process that exits or crashes is restarted
/// automatically.
///
/// Confined to the simulation thread.
interface Deployment {
  /// Returns the host names in a deterministic order.
  List<String> hosts();

  /// Returns the process running on a host, or null while it awaits a restart.
  @Nullable SimMachine machine(String host);

  /// Kills the process on a host.
  void crash(String host);

  /// Shifts a host's wall clock. The offset survives process restarts.
  void jumpClock(String host, long deltaMs);

  /// Injects a random transient fault specific to this deployment, such as a network partition or a
  /// full disk.
  void injectFault(Rng rng);

  /// Removes all faults caused by [#injectFault].
  void heal();

  /// Returns the addresses of the running proxies.
  List<String> proxies();

  /// Returns the number of process starts by host name.
  Map<String, Integer> startCounts();

  /// Returns the object store, in which import files are placed.
  SimObjects objects();
}
