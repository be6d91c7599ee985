package io.elanus.role.streaming;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.DiskBudget;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.memory.MemoryUse;
import io.elanus.base.memory.Reservation;
import io.elanus.base.time.Deadline;
import io.elanus.base.work.MemoryGate;
import io.elanus.role.streaming.flush.Flusher;
import io.elanus.role.streaming.memory.WalMemory;
import io.elanus.role.streaming.pchannel.PChannelSequencer;
import io.elanus.role.streaming.tail.ChannelTail;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Applies backpressure to the appends of one PChannel, before they reach its sequencer.
///
/// A write waits while a reader of its shard, such as the flusher, is too far behind, and then
/// until there is memory to encode it. Small writes skip the second wait; small deletes and DDL
/// skip both.
///
/// A caller that cancels its write gets its error at once, and so frees the memory of its request.
/// If the write is in flight, it still occupies the memory of the WAL until the log has resolved
/// it.
///
/// Thread-safe.
final class AppendAdmission {
  private static final long SMALL_BYTES = 64 << 10;

  /// The small inserts that may be pending without a permit. While the log is stalled, those that
  /// their callers have abandoned have no other bound.
  private static final long MAX_SMALL_PENDING_BYTES = 2 << 20;

  private static final Duration POLL_INTERVAL = Duration.ofMillis(20);
  private static final Duration MAX_WAIT = Duration.ofSeconds(60);

  private final WalMemory memory;
  private final DiskBudget disk;
  private final Reservation smallAppends;
  private final ChannelTail tail;
  private final PChannelSequencer sequencer;
  private final Flusher flusher;
  private final Threads threads;
  private final Scheduler scheduler;

  AppendAdmission(
      WalMemory memory,
      DiskBudget disk,
      ChannelTail tail,
      PChannelSequencer sequencer,
      Flusher flusher,
      Threads threads) {
    this.memory = memory;
    this.disk = disk;
    this.smallAppends = memory.budget().pool(MemoryUse.WAL).open("small appends");
    this.tail = tail;
    this.sequencer = sequencer;
    this.flusher = flusher;
    this.threads = threads;
    this.scheduler = Scheduler.on(threads, Runnable::run);
  }

  /// Appends once admitted. Fails with the retriable `RATE_LIMIT` shortly before the deadline, with
  /// `MEMORY_LIMIT_EXCEEDED` if the append can never fit, with `DISK_LIMIT_EXCEEDED` if it has rows
  /// for which the disk has no room, and with `DATA_INTEGRITY` if it has rows or deletes while the
  /// log is damaged. Nothing is written in these cases.
  CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    CompletableFuture<AppendResponse> appended = admit(context, request);
    MessageHeader header = request.messages().getFirst().header();
    if (appended.isDone() || (header.write() == null && header.receipt() == null)) {
      return appended;
    }
    CompletableFuture<AppendResponse> response = new CompletableFuture<>();
    Cancellation.Registration registration =
        context
            .cancellation()
            .onCancel(reason -> {
              sequencer.dropAbandoned();
              response.completeExceptionally(reason);
            });
    Futures.onComplete(
        appended,
        (result, failure) -> {
          registration.close();
          Futures.complete(response, result, failure);
        });
    return response;
  }

  private CompletableFuture<AppendResponse> admit(CallContext context, AppendRequest request) {
    long bytes = request.messages().stream().mapToLong(WalMessage::heapBytes).sum();
    if (bytes > memory.maxAppendBytes()) {
      return CompletableFuture.failedFuture(
          DbException.withMessageSuffix(
              ErrorCode.MEMORY_LIMIT_EXCEEDED,
              "the write needs %d MB on one shard, but the limit is %d MB; split it or raise %s and the maximum heap size"
                  .formatted(
                      Math.ceilDiv(bytes, 1 << 20),
                      memory.maxAppendBytes() >> 20,
                      MemoryBudget.SETTING)));
    }
    try {
      checkReadable(request);
      claimDisk(request);
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    if (bytes <= SMALL_BYTES
        && !(hasInsert(request)
            && (smallAppends.bytes() >= MAX_SMALL_PENDING_BYTES || isBacklogged(request)))) {
      smallAppends.force(bytes);
      return sequencer.append(context, request).whenComplete((_, _) -> smallAppends.shrink(bytes));
    }
    // An append from a remote proxy is not covered by a local request's reservation.
    Reservation received = memory.budget().pool(MemoryUse.REQUESTS).open("a received append");
    if (context.memory().equals(Reservation.UNTRACKED) && !received.tryGrow(bytes)) {
      return CompletableFuture.failedFuture(rateLimited(request));
    }
    Waiter waiter = new Waiter(context, List.of(request), bytes);
    waiter.poll();
    return waiter
        .admitted
        .thenCompose(
            permit -> sequencer.append(context, request).whenComplete((_, _) -> permit.close()))
        .whenComplete((_, _) -> received.close());
  }

  /// Admits replicated appends together, so that they reach the sequencer in order. They have no
  /// size limit, because the primary has already accepted them.
  CompletableFuture<Done> replicate(CallContext context, List<AppendRequest> requests) {
    long bytes =
        requests.stream()
            .flatMap(request -> request.messages().stream())
            .mapToLong(WalMessage::heapBytes)
            .sum();
    try {
      requests.forEach(this::checkReadable);
      requests.forEach(this::claimDisk);
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
    Waiter waiter = new Waiter(context, requests, bytes);
    waiter.poll();
    return waiter.admitted.thenCompose(permit ->
        Futures.allOf(requests, request -> sequencer.append(context, request))
            .whenComplete((_, _) -> permit.close())
            .thenApply(_ -> Done.INSTANCE));
  }

  /// Behind a record that cannot be read, a write could be neither flushed nor replayed.
  private void checkReadable(AppendRequest request) {
    DbException damage = flusher.damage();
    if (damage != null
        && request.messages().stream()
            .map(WalMessage::body)
            .anyMatch(body -> body instanceof Message.Insert || body instanceof Message.Delete)) {
      throw damage.inContext("the WAL of " + request.vchannel() + " accepts no writes");
    }
  }

  private void claimDisk(AppendRequest request) {
    for (WalMessage message : request.messages()) {
      if (message.body() instanceof Message.Insert insert) {
        disk.claimForRows(insert.rows().sizeBytes(), message.header().replicate() != null);
      }
    }
  }

  private static DbException rateLimited(AppendRequest request) {
    return DbException.withMessageSuffix(
        ErrorCode.RATE_LIMIT,
        "writes to %s arrive faster than they are stored; retry later or raise %s"
            .formatted(request.vchannel(), MemoryBudget.SETTING));
  }

  /// Returns whether this is the retry of a conflicting write, whose primary keys are locked for
  /// it.
  private static boolean holdsLock(AppendRequest request) {
    return request.precondition() != null && request.precondition().retry();
  }

  private static boolean hasInsert(AppendRequest request) {
    return request.messages().stream()
        .anyMatch(message -> message.body() instanceof Message.Insert);
  }

  private boolean isBacklogged(AppendRequest request) {
    return tail.backlogBytes(request.vchannel()) > memory.maxBacklogBytes();
  }

  /// An append that is waiting for admission. Its polls never overlap.
  private final class Waiter {
    final CompletableFuture<MemoryGate.Permit> admitted = new CompletableFuture<>();
    private final CallContext context;
    private final List<AppendRequest> requests;
    private final long bytes;
    private final Deadline waitDeadline;
    private @Nullable CompletableFuture<MemoryGate.Permit> permit;

    Waiter(CallContext context, List<AppendRequest> requests, long bytes) {
      this.context = context;
      this.requests = requests;
      this.bytes = bytes;
      // Reserve a tenth of the remaining time for the error to reach the client.
      Duration maxWait =
          context.deadline().remaining(threads.clock()).dividedBy(10).multipliedBy(9);
      this.waitDeadline =
          Deadline.after(threads.clock(), maxWait.compareTo(MAX_WAIT) < 0 ? maxWait : MAX_WAIT);
    }

    /// Polls until the append is admitted, is cancelled or times out.
    void poll() {
      Futures.onSuccess(
          scheduler.poll(
              POLL_INTERVAL,
              this::tryAdmit,
              () ->
                  waitDeadline.hasPassed(threads.clock()) || context.cancellation().isCancelled()),
          isAdmitted -> {
            if (!isAdmitted && (permit == null || permit.cancel(false))) {
              admitted.completeExceptionally(rateLimited(requests.getFirst()));
            }
          });
    }

    /// Queues for memory once the backlog allows it, and returns whether the append is admitted.
    private boolean tryAdmit() {
      AppendRequest request = requests.getFirst();
      if (permit == null && requests.stream().noneMatch(AppendAdmission.this::isBacklogged)) {
        permit =
            (holdsLock(request) ? memory.retries() : memory.appends())
                .acquire(context.fairKey(request.vchannel()), bytes);
        Futures.onSuccess(permit, admitted::complete);
      }
      return admitted.isDone();
    }
  }
}
