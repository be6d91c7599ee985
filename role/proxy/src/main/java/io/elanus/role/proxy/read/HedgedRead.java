package io.elanus.role.proxy.read;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.ErrorType;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Timers;
import io.elanus.role.proxy.cache.ReplicaSelector;
import io.elanus.role.proxy.context.RequestRetrier;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import io.elanus.wire.status.WireStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// One read of a shard that has several replicas. It moves on to the next replica after an error
/// that may be due to the replica (rule R-29), and also sends the request there if a response is
/// overdue. The first response wins, and the other calls are cancelled. A replica is tried again
/// only after a routing error, while another one keeps the read waiting. Only an input error ends
/// the read while another call may still succeed, so hedging cannot make a slow read fail.
///
/// Thread-safe.
final class HedgedRead {
  /// Sends a request to the shard leader, and reports all failures through the future.
  interface Sender {
    CompletableFuture<ReadResponse> send(CallContext context, ReadRequest request);
  }

  private final CallContext context;
  private final ReadRequest request;
  private final ReplicaSelector selector;
  private final Sender sender;
  private final RequestRetrier retrier;
  private final Cancellation calls = new Cancellation();
  private final CompletableFuture<ReadResponse> result = new CompletableFuture<>();

  @GuardedBy("this")
  private final BitSet tried = new BitSet();

  /// The replicas whose calls are in flight, in the order in which they were sent.
  @GuardedBy("this")
  private final List<Integer> pending = new ArrayList<>(2);

  @GuardedBy("this")
  private boolean decided;

  /// The last failure that was not a routing error.
  private volatile @Nullable Throwable cause;

  HedgedRead(
      CallContext context,
      ReadRequest request,
      ReplicaSelector selector,
      Sender sender,
      RequestRetrier retrier) {
    this.context = context;
    this.request = request;
    this.selector = selector;
    this.sender = sender;
    this.retrier = retrier;
  }

  /// Starts the read. It fails with a routing error only if all replicas do, because the caller
  /// would retry that, and a replica without nodes would then hide the error of another.
  CompletableFuture<ReadResponse> start() {
    Cancellation.Registration registration = context.cancellation().onCancel(calls::cancel);
    Futures.onComplete(result, (_, _) -> registration.close());
    send(acquire());
    return result;
  }

  /// Returns the next replica to try, or -1 if there is none or the read is over.
  private synchronized int acquire() {
    int replica = decided ? -1 : selector.acquire(tried, retrier.clock().nanoTime());
    if (replica >= 0) {
      tried.set(replica);
      pending.add(replica);
    }
    return replica;
  }

  private synchronized int acquireAgain(int replica) {
    tried.clear(replica);
    return acquire();
  }

  private void send(int replica) {
    if (replica < 0) {
      return;
    }
    CompletableFuture<ReadResponse> call =
        sender.send(context.withCancellation(calls), request.withReplica(replica));
    if (!call.isDone()) {
      Timers.Cancellable hedge = retrier.schedule(hedgeDelay(), () -> send(acquire()));
      Futures.onComplete(call, (_, _) -> hedge.cancel());
    }
    Futures.onComplete(
        call,
        (response, failure) -> {
          if (failure == null) {
            onResponse(replica, response);
          } else {
            onFailure(replica, failure);
          }
        });
  }

  /// Leaves the next replica at least half of the remaining time.
  private Duration hedgeDelay() {
    Duration delay = selector.hedgeDelay();
    Duration half = context.deadline().remaining(retrier.clock()).dividedBy(2);
    return delay.compareTo(half) < 0 ? delay : half;
  }

  private void onResponse(int replica, ReadResponse response) {
    if (decide(replica, response)) {
      result.complete(response);
    } else {
      context.memory().shrink(response.heapBytes());
    }
  }

  private void onFailure(int replica, Throwable failure) {
    int next = -1;
    boolean isLast = true;
    DbException error = WireStatus.classify(failure);
    boolean isRouting = RequestRetrier.isRoutingError(failure);
    boolean isLocal = isRouting || isFaultOfReplica(error);
    if (!isRouting) {
      cause = failure;
    }
    if (isLocal || error.type() != ErrorType.INPUT) {
      synchronized (this) {
        if (decided) {
          return;
        }
        pending.remove(Integer.valueOf(replica));
        selector.onNoResponse(replica, /* avoid= */ isLocal);
        next = isLocal ? acquire() : -1;
        isLast = pending.isEmpty();
      }
    }
    if (isRouting && !isLast) {
      retrier.schedule(selector.hedgeDelay(), () -> send(acquireAgain(replica)));
    }
    if (!isLast) {
      send(next);
    } else if (decide(replica, /* response= */ null)) {
      result.completeExceptionally(
          isRouting ? Objects.requireNonNullElse(cause, failure) : failure);
    }
  }

  private static boolean isFaultOfReplica(DbException error) {
    return error.type() != ErrorType.INPUT
        && switch (error.code()) {
          // Each replica has its own copy of the objects in S3.
          case DATA_INTEGRITY, IO_KEY_NOT_FOUND, IO_UNEXPECTED_EOF, SEGMENT_LOAD_FAILED -> true;
          case SERVICE_INTERNAL, UNEXPECTED -> true;
          case TOO_MANY_REQUESTS -> false; // Repeating it would spread the overload.
          default -> error.code().isNodeFault();
        };
  }

  /// Ends all calls with the outcome of that to `winner`. Returns false if another came first.
  private boolean decide(int winner, @Nullable ReadResponse response) {
    boolean hasLosers;
    synchronized (this) {
      if (decided) {
        return false;
      }
      decided = true;
      boolean overtaken = response != null;
      for (int replica : pending) {
        if (replica == winner && response != null) {
          selector.onResponse(replica, response.cost());
          overtaken = false; // The remaining calls were sent later.
        } else {
          selector.onNoResponse(replica, /* avoid= */ overtaken);
        }
      }
      hasLosers = pending.size() > 1;
    }
    if (hasLosers) {
      calls.cancel(DbException.withMessageSuffix(ErrorCode.CANCELED, "another replica responded"));
    }
    return true;
  }
}
