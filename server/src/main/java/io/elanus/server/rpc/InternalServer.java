package io.elanus.server.rpc;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryPool;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.base.trace.Span;
import io.elanus.base.trace.Tracer;
import io.elanus.base.work.CpuMeter;
import io.elanus.role.proxy.running.RunningRequests;
import io.elanus.server.transport.EventLoops;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Serves internal services over gRPC. Each call has its own memory reservation, and is cancelled
/// when its caller cancels it, disconnects or times out.
public final class InternalServer {
  /// The peak memory for encoding a result, as a multiple of its size: the frame, and its copy in
  /// gRPC's buffers.
  private static final int ENCODING_FACTOR = 2;

  /// The maximum time before its deadline at which a read stops waiting for memory.
  private static final long MAX_MARGIN_NANOS = TimeUnit.SECONDS.toNanos(1);

  private final Clock clock;
  private final Tracer tracer;

  private final MemoryPool requests;
  private final EventLoops loops;
  private final RunningRequests running;

  public InternalServer(
      Clock clock, Tracer tracer, MemoryBudget memory, EventLoops loops, RunningRequests running) {
    this.running = running;
    this.requests = memory.pool(MemoryUse.REQUESTS);
    this.loops = loops;
    this.clock = clock;
    this.tracer = tracer;
  }

  /// Returns the gRPC definitions of `services`, which are keyed by their `wire.service` interface.
  public List<ServerServiceDefinition> serveAll(Map<Class<?>, Object> services) {
    return services.entrySet().stream()
        .map(entry -> serve(entry.getKey(), entry.getValue()))
        .toList();
  }

  /// Returns the gRPC definition of `service`, which implements the `wire.service` interface
  /// `contract`.
  public ServerServiceDefinition serve(Class<?> contract, Object service) {
    ServerServiceDefinition.Builder out =
        ServerServiceDefinition.builder(Endpoint.PREFIX + contract.getSimpleName());
    for (Endpoint<?, ?> endpoint : Endpoints.of(contract)) {
      out.addMethod(endpoint.descriptor(), handler(endpoint, contract.cast(service)));
    }
    return out.build();
  }

  private <Q, R> ServerCallHandler<ByteBuffer, ByteBuffer> handler(
      Endpoint<Q, R> endpoint, Object service) {
    return (call, headers) -> {
      call.request(1);
      return new CallListener<>(endpoint, service, call, headers);
    };
  }

  /// One call. gRPC invokes the listener's methods one at a time.
  private final class CallListener<Q, R> extends ServerCall.Listener<ByteBuffer> {
    private final Endpoint<Q, R> endpoint;
    private final Object service;
    private final ServerCall<ByteBuffer, ByteBuffer> call;
    private final boolean isExplained;
    private final Cancellation cancellation = new Cancellation();
    private final Reservation memory = requests.open("the request");

    /// Completes when gRPC has finished or cancelled the call. The memory stays reserved at least
    /// until then.
    private final CompletableFuture<Done> closed = new CompletableFuture<>();

    /// Meters a read for a running request.
    private final @Nullable CpuMeter cpu;

    private final byte @Nullable [] principal;

    private @Nullable ByteBuffer frame;

    /// The span that records an explained call.
    private Span recorded = Span.NONE;

    CallListener(
        Endpoint<Q, R> endpoint,
        Object service,
        ServerCall<ByteBuffer, ByteBuffer> call,
        Metadata headers) {
      this.isExplained = endpoint.isRead() && headers.containsKey(InternalFrames.EXPLAIN);
      String request = endpoint.isRead() ? headers.get(InternalFrames.REQUEST) : null;
      this.cpu = request == null ? null : running.newMeter(request);
      this.principal = headers.get(InternalFrames.PRINCIPAL);
      this.endpoint = endpoint;
      this.service = service;
      this.call = call;
    }

    @Override
    public void onMessage(ByteBuffer message) {
      frame = message;
    }

    @Override
    public void onHalfClose() {
      ByteBuffer received = frame;
      frame = null;
      if (received == null) {
        call.close(Status.INTERNAL.withDescription("no request"), new Metadata());
        return;
      }
      LoopThread.offloadIfLarge(received.limit(), () -> serve(received));
    }

    private void serve(ByteBuffer received) {
      Futures.onComplete(
          cpu == null ? invoke(received) : running.runPart(cpu, () -> invoke(received)),
          (response, fault) -> {
            try {
              recorded.end();
              if (!cancellation.isCancelled()) {
                send(call, encodeResponse(endpoint, response, recorded, fault), cpu);
              }
            } finally {
              Futures.onSuccess(closed, _ -> memory.close());
            }
          },
          encode -> LoopThread.offloadIfLarge(endpoint.isRead() ? memory.bytes() : 0, encode));
    }

    @Override
    public void onCancel() {
      cancellation.cancel(DbException.of(ErrorCode.CANCELED));
      closed.complete(Done.INSTANCE);
    }

    @Override
    public void onComplete() {
      closed.complete(Done.INSTANCE);
    }

    /// Decodes the request and calls the service. For a read, also reserves the memory to encode
    /// the result.
    private CompletableFuture<R> invoke(ByteBuffer received) {
      try {
        InternalFrames.Request request = InternalFrames.readRequest(received, clock, tracer);
        long requestBytes = received.limit() + request.body().heapBytes();
        // Only reads can be rejected. Other calls keep the cluster running and must not fail
        // because clients have filled the pool.
        if (endpoint.isRead()) {
          memory.grow(requestBytes);
        } else {
          memory.force(requestBytes);
        }
        Q body = request.body().decode(endpoint.request());
        CallContext context =
            metered(request.context().withCancellation(cancellation).withMemory(memory));
        if (isExplained) {
          recorded = RecordedSpan.begin("Remote-Read", clock, context.span());
        }
        CompletableFuture<R> result =
            endpoint.invoke(service, isExplained ? context.withSpan(recorded) : context, body);
        if (!endpoint.isRead()) {
          return result;
        }
        stopWaitingBefore(context.deadline());
        return result.thenCompose(response -> {
          // After a read, the reservation holds only the request and the result.
          CompletableFuture<Void> granted =
              context.reserve(ENCODING_FACTOR * Math.max(0, memory.bytes() - requestBytes));
          return granted.isDone()
              ? granted.thenApply(_ -> response)
              : granted.thenApplyAsync(_ -> response, loops.group());
        });
      } catch (RuntimeException e) {
        return CompletableFuture.failedFuture(e);
      }
    }

    private CallContext metered(CallContext context) {
      if (cpu == null && principal == null) {
        return context;
      }
      // A copy, because the calls without a user share one caller.
      Caller caller =
          context.caller().equals(Caller.NONE) ? Caller.NONE.unbound() : context.caller();
      if (cpu != null) {
        caller.account().meterWith(cpu);
      }
      if (principal != null) {
        String name = new String(principal, StandardCharsets.UTF_8);
        caller.setClaim(new PrincipalClaim(name, /* skipsPolicies= */ false));
      }
      return context.withCaller(caller);
    }

    /// Ends waits for memory early enough for the retriable error to reach the client. The margin
    /// is a fifth of the remaining time, up to `MAX_MARGIN_NANOS`.
    private void stopWaitingBefore(Deadline deadline) {
      if (!deadline.isNone()) {
        long remainingNanos = deadline.remaining(clock).toNanos();
        var timer =
            loops
                .group()
                .schedule(
                    memory::stopWaiting,
                    remainingNanos - Math.min(MAX_MARGIN_NANOS, remainingNanos / 5),
                    TimeUnit.NANOSECONDS);
        Futures.onSuccess(closed, _ -> timer.cancel(false));
      }
    }
  }

  /// Encodes the response or the failure. Never throws, because a caller without a deadline would
  /// then wait forever.
  private static <R> ByteBuffer encodeResponse(
      Endpoint<?, R> endpoint, @Nullable R response, Span recorded, @Nullable Throwable fault) {
    if (fault != null) {
      return InternalFrames.writeFailure(fault);
    }
    try {
      return InternalFrames.writeResponse(
          Objects.requireNonNull(response, () -> endpoint.name() + " returned null"),
          endpoint.response(),
          recorded);
    } catch (RuntimeException e) {
      return InternalFrames.writeFailure(
          DbException.unexpected(endpoint.name() + ": cannot serialize the response: " + e, e));
    }
  }

  private static void send(
      ServerCall<ByteBuffer, ByteBuffer> call, ByteBuffer frame, @Nullable CpuMeter cpu) {
    Metadata trailers = new Metadata();
    if (cpu != null) {
      trailers.put(InternalFrames.CPU, Long.toString(cpu.nanos()));
    }
    // ServerCall is not thread-safe, and the response can complete on any thread.
    synchronized (call) {
      call.sendHeaders(new Metadata());
      call.sendMessage(frame);
      call.close(Status.OK, trailers);
    }
  }
}
