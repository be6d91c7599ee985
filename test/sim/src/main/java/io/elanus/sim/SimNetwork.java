package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.role.proxy.api.ProxyApi;
import io.elanus.server.cluster.Connector;
import io.elanus.server.cluster.Session.Member;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.Done;
import io.elanus.wire.status.WireStatus;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Calls between machines. Each takes its own time both ways, so calls overtake each other; one
/// into a cut, or to a machine that ends, fails late and with an unknown outcome, as over TCP. At
/// bad times answers get lost, and calls that callers may repeat arrive twice.
///
/// Confined to the thread of the simulation.
final class SimNetwork {
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final SimScheduler scheduler;
  private final Rng rng;
  private final Mutation mutation;
  private final Map<String, Host> hosts = new TreeMap<>();
  private final TreeSet<String> partitions = new TreeSet<>();
  private final List<Call> inFlight = new ArrayList<>();
  private final TreeSet<String> stalled = new TreeSet<>();
  private boolean slow;
  private boolean unreliable;

  private record Host(SimMachine machine, Map<Class<?>, Object> services) {}

  SimNetwork(SimScheduler scheduler, Rng rng, Mutation mutation) {
    this.scheduler = scheduler;
    this.mutation = mutation;
    this.rng = rng;
  }

  /// Machines are addressed by their names.
  void serve(SimMachine machine, Map<Class<?>, Object> services) {
    hosts.put(machine.name(), new Host(machine, services));
  }

  /// No message passes between the two until [#heal].
  void partition(String first, String second) {
    partitions.add(pair(first, second));
  }

  /// Messages take up to a second.
  void slowDown() {
    slow = true;
  }

  /// Answers get lost, those of the metadata store too, and calls arrive twice.
  void makeUnreliable() {
    unreliable = true;
  }

  /// Whether an answer that is ready now gets lost.
  boolean shouldDropResponse() {
    return unreliable && rng.nextInt(12) == 0;
  }

  /// What the machine writes to a store takes seconds to get there, also when it is healed
  /// meanwhile.
  void stall(String machine) {
    stalled.add(machine);
  }

  void heal() {
    partitions.clear();
    stalled.clear();
    slow = false;
    unreliable = false;
  }

  boolean isPartitioned(String first, String second) {
    return partitions.contains(pair(first, second));
  }

  private static String pair(String first, String second) {
    return first.compareTo(second) < 0 ? first + "|" + second : second + "|" + first;
  }

  /// The process ended: its peers see their connections break.
  void onProcessExit(SimMachine machine) {
    hosts.remove(machine.name());
    for (Call call : List.copyOf(inFlight)) {
      if (call.to.equals(machine.name())) {
        scheduler.after(latencyNanos(), call::failConnection);
      }
    }
  }

  /// Between 50 µs and a few milliseconds, now and then much more.
  long latencyNanos() {
    double draw = rng.nextDouble();
    long nanos = 50_000 + (long) (-Math.log(1 - draw) * 300_000);
    if (rng.nextInt(100) == 0) {
      nanos += rng.nextInt(100_000_000);
    }
    return slow ? nanos + rng.nextInt(1_000_000_000) : nanos;
  }

  /// The same for a request to a store, which once in a while is stuck for seconds.
  long storeLatencyNanos(String machine) {
    boolean stuck = rng.nextInt(700) == 0;
    long stallNanos = stuck || stalled.contains(machine) ? rng.nextInt(1_000_000_000) * 5L : 0;
    return latencyNanos() + stallNanos;
  }

  Connector connectorOf(SimMachine from) {
    return new Connector() {
      @Override
      public <S> S connect(Member member, Class<S> service) {
        return client(from, member.address(), service);
      }

      @Override
      public void disconnect(Member member) {
        for (Call call : List.copyOf(inFlight)) {
          if (call.from == from && call.to.equals(member.address())) {
            scheduler.after(0, call::failConnection);
          }
        }
      }
    };
  }

  /// A client of another machine's service, as [io.elanus.server.cluster.Connector] has it.
  <S> S client(SimMachine from, String to, Class<S> service) {
    Object client =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (self, method, arguments) -> {
              if (method.getDeclaringClass() == Object.class) {
                return method.invoke(this, arguments);
              }
              Call call = new Call(from, to, service, method, arguments);
              call.send();
              return call.reply;
            });
    return service.cast(client);
  }

  private final class Call {
    final SimMachine from;
    final String to;
    private final Class<?> service;
    private final Method method;
    private final Object[] arguments;
    final CompletableFuture<Object> reply = new CompletableFuture<>();
    private boolean ended;

    Call(SimMachine from, String to, Class<?> service, Method method, Object[] arguments) {
      this.from = from;
      this.to = to;
      this.service = service;
      this.method = method;
      this.arguments = arguments;
    }

    void send() {
      inFlight.add(this);
      if (isPartitioned(from.name(), to)) {
        scheduler.after(TIMEOUT.toNanos(), this::failConnection);
      } else {
        scheduler.after(latencyNanos(), this::arrive);
        if (unreliable && isIdempotent() && rng.nextInt(5) == 0) {
          scheduler.after(latencyNanos() * 2, this::arrive);
        }
      }
    }

    /// Whether the callee promises that a second call does no harm: all but what clients ask a
    /// proxy for, and DDL without an idempotency key.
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
      if (host == null || target == null) {
        failConnection();
      } else if (isPartitioned(from.name(), to)) {
        scheduler.after(TIMEOUT.toNanos(), this::failConnection);
      } else {
        host.machine().networkExecutor().execute(() -> invoke(host.machine(), target));
      }
    }

    @SuppressWarnings("unchecked")
    private void invoke(SimMachine host, Object target) {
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
      response.whenComplete((value, failure) -> {
        if (!host.isDead()) {
          sendResponse(value, failure);
        }
      });
    }

    private void sendResponse(@Nullable Object value, @Nullable Throwable failure) {
      DbException error = failure == null ? null : WireStatus.classify(failure);
      if (isPartitioned(from.name(), to) || shouldDropResponse()) {
        scheduler.after(TIMEOUT.toNanos(), this::failConnection);
      } else {
        scheduler.after(latencyNanos(), () -> complete(value, error));
      }
    }

    void failConnection() {
      complete(
          null,
          DbException.described(ErrorCode.NODE_NOT_AVAILABLE, "connection to " + to + " broke"));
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
              reply.completeExceptionally(error);
            } else {
              reply.complete(value);
            }
          });
    }
  }
}
