package io.elanus.server.transport;

import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.netty.channel.Channel;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reserves the buffers of a port's connections. A port cannot take more than the network pool's
/// guaranteed share, so idle connections never exhaust the pool for requests or for another port.
///
/// Thread-safe.
final class ConnectionLimiter {
  /// The estimated memory of an idle connection.
  static final int CONNECTION_BYTES = 16 * 1024;

  private static final Logger log = LoggerFactory.getLogger(ConnectionLimiter.class);

  private final Reservation connections;
  private long rejected;

  ConnectionLimiter(MemoryBudget budget) {
    connections = budget.pool(MemoryUse.NETWORK).open("the connections of a port");
  }

  /// Counts a new connection until it closes, or closes it if the port has too many.
  void admit(Channel channel) {
    if (tryReserve()) {
      channel.closeFuture().addListener(_ -> connections.shrink(CONNECTION_BYTES));
    } else {
      channel.eventLoop().execute(channel::close);
    }
  }

  private synchronized boolean tryReserve() {
    if (connections.bytes() < connections.pool().guaranteedBytes()) {
      connections.force(CONNECTION_BYTES);
      return true;
    }
    if (Long.bitCount(++rejected) == 1) { // Logs only at powers of two, to avoid a flood.
      log.atWarn()
          .addKeyValue("open", connections.bytes() / CONNECTION_BYTES)
          .addKeyValue("rejected", rejected)
          .log("too many connections; raise " + MemoryBudget.SETTING);
    }
    return false;
  }
}
