package io.elanus.adapter.etcd;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Tasks;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.etcd.jetcd.Client;
import io.grpc.Status;
import java.net.URI;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Sends requests to one member of an etcd cluster, and moves to another as soon as that one
/// responds while the current one does not.
///
/// gRPC alone takes more than ten seconds to notice a frozen or partitioned member, never notices
/// one that has lost its quorum, and backs off for up to two minutes before it reconnects. Each is
/// longer than a session's lease. With a single member, a new connection replaces the old one.
///
/// Thread-safe: guarded by `this`. Futures complete outside the lock.
final class EtcdConnection implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(EtcdConnection.class);

  /// After one interval without a response the current member is pinged, and after every second
  /// interval another member is tried.
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(2);

  private final EtcdConfig config;
  private final Threads threads;
  private final Executor blocking;
  private final List<URI> endpoints;
  private final Function<URI, Client> connector;
  private final Runnable onMoved;
  private volatile Client client;
  private volatile boolean closed;

  @GuardedBy("this")
  private final Set<Request<?>> pending = new LinkedHashSet<>();

  /// The number of responses and moves, which tells a check whether anything has happened.
  @GuardedBy("this")
  private long progress;

  @GuardedBy("this")
  private boolean checking;

  @GuardedBy("this")
  private int lastTried;

  /// A request without a response.
  private record Request<T>(
      Function<Client, CompletableFuture<T>> call,
      boolean idempotent,
      CompletableFuture<T> response) {}

  /// Creates a connection to the member with index `first`, which is established lazily.
  ///
  /// @param onMoved runs after [#client] has changed, to restart streams
  EtcdConnection(
      EtcdConfig config,
      Threads threads,
      int first,
      Function<URI, Client> connector,
      Runnable onMoved) {
    this.config = config;
    this.threads = threads;
    this.blocking = threads.blocking("etcd/connection");
    this.endpoints = List.copyOf(config.uris());
    this.connector = connector;
    this.onMoved = onMoved;
    this.lastTried = first;
    this.client = connector.apply(endpoints.get(first));
  }

  /// Returns the client of the current member.
  Client client() {
    return client;
  }

  /// Sends a request that is repeated after a move. Fails with IO_FAILED at the request timeout.
  <T> CompletableFuture<T> send(Function<Client, CompletableFuture<T>> call) {
    return send(new Request<>(call, /* idempotent= */ true, new CompletableFuture<>()));
  }

  /// Sends a request that must not be applied twice. After a move it fails with IO_FAILED.
  <T> CompletableFuture<T> sendOnce(Function<Client, CompletableFuture<T>> call) {
    return send(new Request<>(call, /* idempotent= */ false, new CompletableFuture<>()));
  }

  private <T> CompletableFuture<T> send(Request<T> request) {
    if (closed) {
      return CompletableFuture.failedFuture(EtcdErrors.closed());
    }
    Client target;
    synchronized (this) {
      target = client;
      pending.add(request);
      if (!checking) {
        checking = true;
        scheduleCheck(progress, /* intervals= */ 1);
      }
    }
    Timers.Cancellable timer =
        threads
            .timers()
            .after(
                config.requestTimeout(),
                Runnable::run,
                () -> request.response.completeExceptionally(EtcdErrors.timedOut(config)));
    Futures.onComplete(
        request.response,
        (_, _) -> {
          timer.cancel();
          remove(request);
        });
    attempt(request, target);
    return request.response;
  }

  private synchronized void remove(Request<?> request) {
    pending.remove(request);
  }

  private <T> void attempt(Request<T> request, Client target) {
    Futures.onComplete(
        invoke(request.call, target),
        (result, failure) -> {
          if (failure == null || EtcdErrors.isRejected(failure)) {
            onResponse(target);
          }
          if (failure == null) {
            request.response.complete(result);
          } else if (target.equals(client)) { // Otherwise the move has taken care of the request.
            // The call's deadline can precede the timer, and its message contains a stack trace.
            request.response.completeExceptionally(
                EtcdErrors.codeOf(failure) == Status.Code.DEADLINE_EXCEEDED
                    ? EtcdErrors.timedOut(config)
                    : Futures.unwrap(failure));
          }
        });
  }

  private static <T> CompletableFuture<T> invoke(
      Function<Client, CompletableFuture<T>> call, Client target) {
    return Futures.call(() -> call.apply(target));
  }

  private synchronized void onResponse(Client from) {
    if (from.equals(client)) {
      progress++;
    }
  }

  private void scheduleCheck(long since, int intervals) {
    threads.timers().after(CHECK_INTERVAL, Runnable::run, () -> check(since, intervals));
  }

  /// Acts on `intervals` intervals without a response, unless [#progress] has passed `since`.
  private void check(long since, int intervals) {
    URI other;
    synchronized (this) {
      boolean isSilent = progress == since;
      // A member without a quorum can fail requests at once, so nothing need be pending at first.
      checking = !closed && (!pending.isEmpty() || (isSilent && intervals == 1));
      if (checking) {
        scheduleCheck(progress, isSilent ? intervals + 1 : 1);
      }
      if (closed || !isSilent) {
        return;
      }
      if (intervals % 2 == 0) {
        lastTried = (lastTried + 1) % endpoints.size();
      }
      other = endpoints.get(lastTried);
    }
    if (intervals % 2 == 0) {
      Tasks.tryExecute(blocking, () -> tryMember(other, since));
    } else {
      // A slow request does not show that the member is down.
      Client current = client;
      Tasks.tryExecute(
          blocking, () -> Futures.onSuccess(invoke(this::ping, current), _ -> onResponse(current)));
    }
  }

  /// A linearizable read succeeds only on a member that is in contact with a quorum.
  CompletableFuture<Boolean> ping(Client target) {
    return target.getKVClient().get(EtcdKeys.bytes(config.root())).thenApply(_ -> true);
  }

  private void tryMember(URI endpoint, long since) {
    Client candidate = connector.apply(endpoint);
    CompletableFuture<Boolean> responded = invoke(this::ping, candidate).exceptionally(_ -> false);
    threads.timers().after(PROBE_TIMEOUT, Runnable::run, () -> responded.complete(false));
    Futures.detach(
        "trying another etcd member",
        responded.thenAcceptAsync(
            isHealthy -> {
              Client unused = isHealthy ? moveTo(candidate, endpoint, since) : candidate;
              unused.close();
            },
            blocking));
  }

  /// Makes `candidate` the current client unless that has responded meanwhile, and returns the
  /// other of the two.
  private Client moveTo(Client candidate, URI endpoint, long since) {
    Client previous;
    List<Request<?>> unanswered;
    synchronized (this) {
      if (closed || progress != since) {
        return candidate;
      }
      previous = client;
      client = candidate;
      progress++;
      unanswered = List.copyOf(pending);
    }
    log.atInfo().addKeyValue("endpoint", endpoint).log("reconnected to etcd");
    onMoved.run();
    for (Request<?> request : unanswered) {
      if (request.idempotent) {
        attempt(request, candidate);
      } else {
        request.response.completeExceptionally(
            DbException.withMessageSuffix(ErrorCode.IO_FAILED, "an etcd member stopped responding")
                .asRetriable());
      }
    }
    return previous;
  }

  @Override
  public void close() {
    synchronized (this) {
      closed = true;
    }
    client.close();
  }
}
