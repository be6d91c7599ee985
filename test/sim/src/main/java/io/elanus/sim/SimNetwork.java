package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.MessageType;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.status.WireStatus;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.SocketException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Simulated RPC transport. Requests and responses have independent random latencies, so calls can
/// be reordered. A call across a partition or to a process that dies fails after a delay with an
/// unknown outcome, as over TCP. In unreliable mode, responses are also dropped and idempotent
/// requests duplicated.
///
/// Confined to the simulation thread.
final class SimNetwork {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  /// The time after which the keepalives of a connection notice that it drops all packets.
  private static final Duration KEEPALIVE_TIMEOUT = Duration.ofSeconds(15);

  static final Duration DELAY = Duration.ofMillis(500);

  private final SimScheduler scheduler;
  private final Rng rng;
  private final Mutation mutation;
  private final Map<String, Host> hosts = new TreeMap<>();

  /// The pairs of addresses that cannot communicate, as encoded by [#pair].
  private final TreeSet<String> partitions = new TreeSet<>();

  /// The callers and callees whose connections drop all packets, as encoded by [#connection].
  private final Set<String> cuts = new TreeSet<>();

  private final Set<String> delayed = new TreeSet<>();
  private final Set<String> withLateKeepAlives = new TreeSet<>();

  private final List<Call> inFlight = new ArrayList<>();
  private final TreeSet<String> stalled = new TreeSet<>();
  private final Map<String, Long> delayedUntilNanos = new TreeMap<>();
  private final Set<Long> sentBroadcasts = new TreeSet<>();
  private @Nullable Consumer<SimMachine> broadcastAction;
  private Predicate<MessageType> isAwaitedBroadcast = _ -> true;
  private @Nullable Consumer<String> appendAction;
  private boolean slow;
  private boolean storesAreReliable;
  private boolean unreliable;
  private boolean losesWriteResponses;
  private Predicate<Object> isRefused = _ -> false;

  private record Host(
      SimMachine machine, Map<Class<?>, Object> services, Predicate<NodeId> hasId) {}

  SimNetwork(SimScheduler scheduler, Rng rng, Mutation mutation) {
    this.scheduler = scheduler;
    this.mutation = mutation;
    this.rng = rng;
  }

  /// Registers the services of a process, using its name as the address.
  void serve(SimMachine machine, Map<Class<?>, Object> services) {
    serve(machine, services, _ -> true);
  }

  /// Registers the services of a cluster member, which rejects calls to node IDs that it no longer
  /// has.
  void serve(SimMachine machine, Map<Class<?>, Object> services, Predicate<NodeId> hasId) {
    hosts.put(machine.name(), new Host(machine, services, hasId));
  }

  /// Blocks all messages between two addresses until [#heal].
  void partition(String first, String second) {
    partitions.add(pair(first, second));
  }

  /// Drops the packets of the connections that `from` opens to `to`, until [#repair]. Connections
  /// in the other direction still work.
  void cut(String from, String to) {
    cuts.add(connection(from, to));
  }

  /// Adds 500 ms to every call from or to an address, until [#repair].
  void delay(String address) {
    delayed.add(address);
  }

  /// Lets the keepalives of a process arrive, but holds their responses back for longer than a
  /// lease lasts, until [#repair].
  void delayKeepAlives(String machine) {
    withLateKeepAlives.add(machine);
  }

  boolean hasLateKeepAlives(String machine) {
    return withLateKeepAlives.contains(machine);
  }

  /// Ends the cuts and delays, which outlast [#heal].
  void repair() {
    cuts.clear();
    delayed.clear();
    withLateKeepAlives.clear();
  }

  private static String connection(String from, String to) {
    return from + ">" + to;
  }

  /// Returns the latency that [#delay] adds to a call.
  long addedNanos(String from, String to) {
    return delayed.contains(from) || delayed.contains(to) ? DELAY.toNanos() : 0;
  }

  /// Adds up to one second of latency to every message until [#heal].
  void slowDown() {
    slow = true;
  }

  /// Starts dropping responses, including those of the metadata store, and duplicating requests.
  void makeUnreliable() {
    unreliable = true;
  }

  /// Until [#heal], breaks the connection of every other WAL append after it has been executed.
  void loseWriteResponses() {
    losesWriteResponses = true;
  }

  /// Breaks the connection of every call with a matching request.
  void refuse(Predicate<Object> matches) {
    isRefused = matches;
  }

  /// Ends the rare stalls and failures of store requests, for a scenario in which no call may fail.
  void makeStoresReliable() {
    storesAreReliable = true;
  }

  boolean areStoresReliable() {
    return storesAreReliable;
  }

  /// Decides randomly whether to drop the next response.
  boolean shouldDropResponse() {
    return unreliable && rng.nextInt(12) == 0;
  }

  /// Delays a process's store requests by up to five seconds. Requests in flight stay delayed after
  /// [#heal].
  void stall(String machine) {
    stalled.add(machine);
  }

  /// Holds back the store requests that a process sends during the next `duration` until its end.
  void delayStoreRequests(String machine, Duration duration) {
    delayedUntilNanos.put(machine, scheduler.nowNanos() + duration.toNanos());
  }

  /// Passes the sender of the next matching broadcast to `action`, once its append is on its way.
  void onNextBroadcast(Predicate<MessageType> matches, Consumer<SimMachine> action) {
    isAwaitedBroadcast = matches;
    broadcastAction = action;
  }

  /// Passes the receiver of the next client write to `action`, before that call arrives.
  void onNextAppend(Consumer<String> action) {
    appendAction = action;
  }

  private void onAppendSent(String to) {
    Consumer<String> action = appendAction;
    appendAction = null;
    if (action != null) {
      action.accept(to);
    }
  }

  private void onBroadcastSent(SimMachine from, BroadcastHeader header, MessageType type) {
    sentBroadcasts.add(header.id().value());
    Consumer<SimMachine> action = broadcastAction;
    if (action != null && isAwaitedBroadcast.test(type)) {
      broadcastAction = null;
      scheduler.after(0, () -> action.accept(from));
    }
  }

  /// Returns the ids of the broadcasts for which an append has been sent.
  Set<Long> sentBroadcasts() {
    return sentBroadcasts;
  }

  void heal() {
    broadcastAction = null;
    partitions.clear();
    stalled.clear();
    slow = false;
    unreliable = false;
    losesWriteResponses = false;
  }

  boolean isPartitioned(String from, String to) {
    return partitions.contains(pair(from, to)) || cuts.contains(connection(from, to));
  }

  private static String pair(String first, String second) {
    return first.compareTo(second) < 0 ? first + "|" + second : second + "|" + first;
  }

  /// Unregisters a process and fails the calls in flight to it.
  void onProcessExit(SimMachine machine) {
    hosts.remove(machine.name());
    for (Call call : List.copyOf(inFlight)) {
      if (call.to.equals(machine.name())) {
        scheduler.after(latencyNanos(), call::failConnection);
      }
    }
  }

  /// Returns a random one-way latency: usually between 50 µs and a few milliseconds, occasionally
  /// up to 100 ms.
  long latencyNanos() {
    double draw = rng.nextDouble();
    long nanos = 50_000 + (long) (-Math.log(1 - draw) * 300_000);
    if (rng.nextInt(100) == 0) {
      nanos += rng.nextInt(100_000_000);
    }
    return slow ? nanos + rng.nextInt(1_000_000_000) : nanos;
  }

  /// Returns a random latency for a store request, which occasionally stalls for seconds.
  long storeLatencyNanos(String machine, String store) {
    boolean stuck = !storesAreReliable && rng.nextInt(700) == 0;
    long stallNanos = stuck || stalled.contains(machine) ? rng.nextInt(1_000_000_000) * 5L : 0;
    long delayNanos = delayedUntilNanos.getOrDefault(machine, 0L) - scheduler.nowNanos();
    return latencyNanos() + stallNanos + Math.max(0, delayNanos) + addedNanos(machine, store);
  }

  Connector connectorOf(SimMachine from) {
    return new Connector() {
      @Override
      public <S> S connect(Member member, Class<S> service) {
        return client(from, member.address(), member.node(), service);
      }

      @Override
      public void disconnect(Member member) {
        for (Call call : List.copyOf(inFlight)) {
          if (call.from == from && member.node().equals(call.node)) {
            scheduler.after(0, call::failConnection);
          }
        }
      }
    };
  }

  /// Returns a stub for a service of the process at address `to`.
  <S> S client(SimMachine from, String to, Class<S> service) {
    return client(from, to, /* node= */ null, service);
  }

  private <S> S client(SimMachine from, String to, @Nullable NodeId node, Class<S> service) {
    Object client =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (self, method, arguments) -> {
              if (method.getDeclaringClass() == Object.class) {
                return method.invoke(this, arguments);
              }
              Call call = new Call(from, to, node, service, method, arguments);
              call.send();
              return call.result;
            });
    return service.cast(client);
  }

  /// One RPC in flight. By convention, `arguments[0]` is the call context and `arguments[1]` the
  /// request.
  private final class Call {
    final SimMachine from;
    final String to;
    final @Nullable NodeId node;
    private final Class<?> service;
    private final Method method;
    private final Object[] arguments;
    final CompletableFuture<Object> result = new CompletableFuture<>();
    private boolean ended;

    Call(
        SimMachine from,
        String to,
        @Nullable NodeId node,
        Class<?> service,
        Method method,
        Object[] arguments) {
      this.node = node;
      this.from = from;
      this.to = to;
      this.service = service;
      this.method = method;
      this.arguments = arguments;
    }

    void send() {
      inFlight.add(this);
      if (arguments[1] instanceof AppendRequest append) {
        BroadcastHeader header = append.messages().getFirst().header().broadcast();
        if (header != null) {
          onBroadcastSent(from, header, append.messages().getFirst().type());
        } else {
          onAppendSent(to);
        }
      }
      if (isBlocked()) {
        timeOut();
      } else {
        scheduler.after(
            latencyNanos() + addedNanos(isForeign() ? "" : from.name(), to), this::arrive);
        if (unreliable && isIdempotent() && rng.nextInt(5) == 0) {
          scheduler.after(latencyNanos() * 2, this::arrive);
        }
      }
    }

    /// Returns whether the callee must tolerate a duplicate. That holds for DDL requests with an
    /// idempotency key, and for all other requests except those from a client to a proxy.
    private boolean isIdempotent() {
      boolean keyed = arguments[0] instanceof CallContext c && !c.idempotencyKey().isEmpty();
      return switch (arguments[1]) {
        case DdlRequest _ -> keyed;
        default -> service != ProxyApi.class;
      };
    }

    private void arrive() {
      Host host = hosts.get(to);
      Object target = host == null ? null : host.services().get(service);
      if (host == null || target == null || isRefused.test(arguments[1])) {
        failConnection();
      } else if (isBlocked()) {
        timeOut();
      } else {
        host.machine().networkExecutor().execute(() -> invoke(host, target));
      }
    }

    @SuppressWarnings("unchecked")
    private void invoke(Host host, Object target) {
      if (node != null && !host.hasId().test(node)) {
        scheduler.after(latencyNanos(), this::failConnection);
        return;
      }
      if (mutation.skipsCall(method.getName())) {
        sendResponse(Done.INSTANCE, null);
        return;
      }
      if (arguments.length == 2) {
        arguments[1] = mutation.mutateRequest(arguments[1]);
      }
      CompletableFuture<Object> response;
      try {
        response = (CompletableFuture<Object>) method.invoke(target, arguments);
      } catch (InvocationTargetException e) {
        Throwable cause = e.getCause() == null ? e : e.getCause();
        response = CompletableFuture.failedFuture(cause);
      } catch (IllegalAccessException e) {
        throw new IllegalStateException(e);
      }
      Futures.onComplete(
          response,
          (value, failure) -> {
            if (!host.machine().isDead()) {
              sendResponse(mutation.mutateResponse(value), failure);
            }
          });
    }

    private void sendResponse(@Nullable Object value, @Nullable Throwable failure) {
      DbException error = failure == null ? null : WireStatus.classify(failure);
      if (isBlocked() || shouldDropResponse()) {
        timeOut();
      } else if (losesWriteResponses
          && arguments[1] instanceof AppendRequest
          && rng.nextInt(2) == 0) {
        scheduler.after(latencyNanos(), this::failConnection);
      } else {
        scheduler.after(latencyNanos(), () -> complete(value, error));
      }
    }

    private boolean isBlocked() {
      return partitions.contains(pair(from.name(), to)) || isCut();
    }

    private boolean isCut() {
      return cuts.contains(connection(from.name(), to)) && !isForeign();
    }

    /// A caller from another cluster can have the name of a process in this one.
    private boolean isForeign() {
      Host namesake = hosts.get(from.name());
      return namesake != null && !namesake.machine().equals(from);
    }

    /// Fails a call whose request or response was dropped.
    private void timeOut() {
      if (!isCut()) {
        scheduler.after(TIMEOUT.toNanos(), this::failConnection);
        return;
      }
      scheduler.after(KEEPALIVE_TIMEOUT.toNanos(), this::failConnection);
      if (arguments[0] instanceof CallContext context && !context.deadline().isNone()) {
        scheduler.after(
            context.deadline().remaining(from.clock()).toNanos(),
            () -> complete(null, DbException.of(ErrorCode.DEADLINE_EXCEEDED)));
      }
    }

    void failConnection() {
      complete(
          null,
          DbException.withMessageSuffix(
                  ErrorCode.NODE_NOT_AVAILABLE, "connection to " + to + " broke")
              .causedBy(new SocketException()));
    }

    private void complete(@Nullable Object value, @Nullable DbException error) {
      if (ended) {
        return;
      }
      ended = true;
      inFlight.remove(this);
      from.networkExecutor()
          .execute(() -> {
            if (error != null) {
              result.completeExceptionally(error);
            } else {
              result.complete(value);
            }
          });
    }
  }
}
