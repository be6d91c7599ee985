package io.elanus.server.transport;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.netty.channel.Channel;
import io.netty.channel.EventLoop;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Divides the connections of a port among its clients, and owns the port's *allowance*: a small
/// pool for the requests of clients that are not identified.
///
/// The connections take at most the network pool's guaranteed share. A new one is always accepted;
/// if the port is full, it replaces the oldest *evictable* connection of the address that has the
/// most. A connection becomes *protected* with its first admitted request. A sixteenth of the
/// places is never protected, so that new clients have time to authenticate, and once the others
/// are taken, the identity with the most yields them to those with fewer.
///
/// Thread-safe.
final class ConnectionLimiter {
  /// The estimated memory of an idle connection. TLS doubles it.
  static final int CONNECTION_BYTES = 16 * 1024;

  private static final Logger log = LoggerFactory.getLogger(ConnectionLimiter.class);
  private static final int EVICTABLE_DIVISOR = 16;

  /// One connection in this many may have a large read buffer.
  private static final int LARGE_BUFFER_DIVISOR = 32;

  /// The allowance has three quarters of this size: the guaranteed share and the common part.
  private static final long MIN_ALLOWANCE_BUDGET_BYTES = 4 << 20;

  private final MemoryPool allowance;
  private final MemoryPool identifiedBuffers;
  private final Reservation memory;
  private final int connectionBytes;
  private final long maxConnections;
  private final Semaphore largeBuffers;
  private final Map<EventLoop, LoopScheduler> schedulers = new ConcurrentHashMap<>();

  @GuardedBy("this")
  private final Groups evictable = new Groups();

  @GuardedBy("this")
  private final Groups protectedByIdentity = new Groups();

  @GuardedBy("this")
  private long evictions;

  /// Connections by their address or identity, oldest first.
  private static final class Groups {
    private final Map<Object, SequencedSet<ClientConnection>> members = new LinkedHashMap<>();
    private final Map<ClientConnection, Object> keys = new HashMap<>();

    int size() {
      return keys.size();
    }

    int size(Object key) {
      SequencedSet<ClientConnection> group = members.get(key);
      return group == null ? 0 : group.size();
    }

    void add(Object key, ClientConnection connection) {
      keys.put(connection, key);
      members.computeIfAbsent(key, _ -> new LinkedHashSet<>()).add(connection);
    }

    boolean remove(ClientConnection connection) {
      Object key = keys.remove(connection);
      if (key != null) {
        members.computeIfPresent(
            key, (_, group) -> group.remove(connection) && group.isEmpty() ? null : group);
      }
      return key != null;
    }

    /// Returns the oldest of the largest groups.
    SequencedSet<ClientConnection> largest() {
      return Collections.max(members.values(), Comparator.comparingInt(SequencedSet::size));
    }
  }

  /// Creates the limiter of a client port or an internal port.
  ConnectionLimiter(MemoryBudget budget, boolean tls) {
    this(budget, tls, budget.pool(MemoryUse.NETWORK).guaranteedBytes());
  }

  /// Creates a limiter whose connections take at most `maxBytes` of the network pool.
  ConnectionLimiter(MemoryBudget budget, boolean tls, long maxBytes) {
    long allowanceBytes =
        Math.max(MIN_ALLOWANCE_BUDGET_BYTES, budget.pool(MemoryUse.REQUESTS).guaranteedBytes() / 3);
    allowance = new MemoryBudget(allowanceBytes, /* offHeapBytes= */ 0).pool(MemoryUse.REQUESTS);
    identifiedBuffers =
        new MemoryBudget(allowanceBytes, /* offHeapBytes= */ 0).pool(MemoryUse.REQUESTS);
    memory = budget.pool(MemoryUse.NETWORK).open("the connections of a port");
    connectionBytes = tls ? 2 * CONNECTION_BYTES : CONNECTION_BYTES;
    maxConnections = Math.max(2, maxBytes / connectionBytes);
    largeBuffers =
        new Semaphore(Math.clamp(maxConnections / LARGE_BUFFER_DIVISOR, 1, Integer.MAX_VALUE));
  }

  MemoryPool allowance() {
    return allowance;
  }

  /// Returns the pool for the queued input and output of identified connections, which anonymous
  /// clients must not be able to fill.
  MemoryPool identifiedBuffers() {
    return identifiedBuffers;
  }

  /// Returns whether the allowance holds twice its size, beyond which nothing may overdraw it.
  boolean isOverdrawn() {
    return allowance.reservedBytes() > 2 * allowance.limitBytes();
  }

  /// Returns the permits for large read buffers, which a connection holds until it closes.
  Semaphore largeBuffers() {
    return largeBuffers;
  }

  LoopScheduler scheduler(EventLoop loop) {
    return schedulers.computeIfAbsent(loop, LoopScheduler::new);
  }

  /// Puts a [ClientConnection] at the head of the channel's pipeline and counts it until it closes.
  ClientConnection admit(Channel channel) {
    ClientConnection connection = new ClientConnection(channel, this);
    channel.pipeline().addFirst(connection);
    memory.force(connectionBytes);
    add(connection);
    channel
        .closeFuture()
        .addListener(_ -> {
          remove(connection);
          memory.shrink(connectionBytes);
        });
    return connection;
  }

  private synchronized void add(ClientConnection connection) {
    if (evictable.size() + protectedByIdentity.size() >= maxConnections) {
      ClientConnection victim = evictable.largest().getFirst();
      evictable.remove(victim);
      victim.evict();
      if (Long.bitCount(++evictions) == 1) { // Logs only at powers of two, to avoid a flood.
        log.atWarn()
            .addKeyValue("open", maxConnections)
            .addKeyValue("evicted", evictions)
            .addKeyValue("address", victim.address().network())
            .log("too many connections; raise " + MemoryBudget.SETTING);
      }
    }
    evictable.add(connection.address(), connection);
  }

  private synchronized void remove(ClientConnection connection) {
    if (!evictable.remove(connection)) {
      protectedByIdentity.remove(connection);
    }
  }

  /// Exempts a connection from eviction, unless `identity` has its share of those places already.
  synchronized void protect(ClientConnection connection, Object identity) {
    if (protectedByIdentity.size()
        >= maxConnections - Math.ceilDiv(maxConnections, EVICTABLE_DIVISOR)) {
      SequencedSet<ClientConnection> largest = protectedByIdentity.largest();
      if (largest.size() <= protectedByIdentity.size(identity) + 1) {
        return;
      }
      ClientConnection yielding = largest.getLast();
      protectedByIdentity.remove(yielding);
      yielding.setProtected(false);
      evictable.add(yielding.address(), yielding);
    }
    if (evictable.remove(connection)) {
      protectedByIdentity.add(identity, connection);
      connection.setProtected(true);
    }
  }
}
