package io.elanus.server.transport;

import java.time.Duration;

/// The state that the connections of one protocol on a port share.
///
/// Thread-safe.
///
/// @param timeout applies to a request without a deadline, and bounds every anonymous request
/// @param maxBodyBytes the maximum size of an admitted request
/// @param internal whether the clients are other processes of the cluster
record PortContext(Admission admission, Duration timeout, int maxBodyBytes, boolean internal) {}
