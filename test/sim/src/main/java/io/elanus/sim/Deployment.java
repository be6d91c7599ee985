package io.elanus.sim;

import io.elanus.base.random.Rng;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The processes under test and the computers that they run on. A process that ends, by itself or
/// by a fault, is started again.
///
/// Confined to the thread of the simulation.
interface Deployment {
  /// Names of the computers, in order.
  List<String> hosts();

  /// The process in a place now; null while it is being replaced.
  @Nullable SimMachine machine(String host);

  /// Ends the process in a place at once.
  void crash(String host);

  /// Moves the clock of a computer: it stays so for whatever runs there.
  void jumpClock(String host, long deltaMs);

  /// Something that goes wrong in this kind of deployment alone, and is mended after a while.
  void injectFault(Rng rng);

  /// Mends what [#injectFault] did.
  void heal();

  /// Addresses of proxies that are up.
  List<String> proxies();

  /// How often each place was started.
  Map<String, Integer> startCounts();
}
