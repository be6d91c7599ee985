package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.Replicate;
import io.elanus.wire.service.ReplicationRequest.RestoreSegments;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.StreamingService.LogEntry;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// The network between deployments. While it is faulty, it delays requests, loses responses, and
/// delivers duplicates seconds later, as a deposed sender would.
///
/// Confined to the simulation's thread.
final class SimWan {
  private static final Duration DUPLICATE_TIMEOUT = Duration.ofSeconds(10);
  private static final int EARLY_CONFIRMATION_MS = 300;

  private final SimScheduler scheduler;
  private final Rng rng;
  private final Mutation mutation;
  private final Map<String, SimSite> sites = new TreeMap<>();
  private final Set<String> isolated = new TreeSet<>();

  /// A lagging PChannel's batches take this much longer.
  private final Map<PChannel, Integer> extraDelayMs = new TreeMap<>();

  /// Under [Mutation#STREAM_CONFIRMS_EARLY], the last delivery to each PChannel.
  private final Map<PChannel, CompletableFuture<?>> deliveries = new TreeMap<>();

  private boolean faulty;

  SimWan(SimScheduler scheduler, Rng rng, Mutation mutation) {
    this.scheduler = scheduler;
    this.rng = rng;
    this.mutation = mutation;
  }

  void add(SimSite site) {
    sites.put(site.uri(), site);
  }

  void startFaults() {
    faulty = true;
    for (SimSite site : sites.values()) {
      site.cluster()
          .pchannels()
          .forEach(
              pchannel -> extraDelayMs.put(pchannel, rng.nextInt(3) == 0 ? rng.nextInt(200) : 0));
    }
  }

  /// Cuts a site off from the others until [#heal] or [#reconnect].
  void isolate(SimSite site) {
    isolated.add(site.id());
  }

  void reconnect(SimSite site) {
    isolated.remove(site.id());
  }

  void heal() {
    faulty = false;
    isolated.clear();
    extraDelayMs.clear();
  }

  /// Returns the connector of the process `from`, which belongs to the site `id`.
  ReplicationConnector connector(String id, SimMachine from) {
    return connection ->
        (context, request) ->
            send(
                id,
                from,
                Objects.requireNonNull(sites.get(connection.uri())),
                context,
                mutate(request));
  }

  private CompletableFuture<ReplicationResponse> send(
      String id, SimMachine from, SimSite to, CallContext context, ReplicationRequest request) {
    if (mutation == Mutation.STREAM_CONFIRMS_EARLY && request instanceof Replicate(var batch)) {
      return sendLate(from, to, batch);
    }
    if (faulty && rng.nextInt(20) == 0) {
      Futures.onSuccess(
          after(from, rng.nextInt(4_000)),
          _ -> {
            if (!isCut(id, to)) {
              Futures.detach(
                  "a duplicate request",
                  to.proxy(from, rng)
                      .replicate(
                          new CallContext(
                              Deadline.after(from.clock(), DUPLICATE_TIMEOUT), "duplicate"),
                          request));
            }
          });
    }
    int delayMs =
        1
            + rng.nextInt(5)
            + (request instanceof Replicate(var batch)
                ? extraDelayMs.getOrDefault(batch.pchannel(), 0)
                : 0);
    return after(from, delayMs)
        .thenCompose(_ ->
            isCut(id, to)
                ? CompletableFuture.failedFuture(broken())
                : to.proxy(from, rng).replicate(context, request))
        .thenApply(response -> {
          if (isCut(id, to) || (faulty && rng.nextInt(60) == 0)) {
            throw broken();
          }
          return response;
        });
  }

  private boolean isCut(String from, SimSite to) {
    return isolated.contains(from) || isolated.contains(to.id());
  }

  private static DbException broken() {
    return DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, "the link is cut");
  }

  private CompletableFuture<Void> after(SimMachine machine, int delayMs) {
    CompletableFuture<Void> elapsed = new CompletableFuture<>();
    scheduler.after(
        delayMs * 1_000_000L,
        () -> machine.networkExecutor().execute(() -> elapsed.complete(null)));
    return elapsed;
  }

  /// Confirms writes at once, and delivers the batches of each channel later, but in order.
  private CompletableFuture<ReplicationResponse> sendLate(
      SimMachine from, SimSite to, ReplicateEntries batch) {
    boolean isWrite =
        batch.entries().stream().allMatch(entry -> entry.head().header().broadcast() == null);
    CompletableFuture<?> due = after(from, isWrite ? EARLY_CONFIRMATION_MS : 0);
    CompletableFuture<ReplicationResponse> delivered =
        deliveries
            .getOrDefault(batch.pchannel(), due)
            .handle((_, _) -> true)
            .thenCompose(_ -> due)
            .thenCompose(_ ->
                to.proxy(from, rng)
                    .replicate(CallContext.background("late"), new Replicate(batch)));
    deliveries.put(batch.pchannel(), delivered);
    return isWrite ? CompletableFuture.completedFuture(Accepted.INSTANCE) : delivered;
  }

  private ReplicationRequest mutate(ReplicationRequest request) {
    return switch (request) {
      case Replicate(var batch) when mutation != Mutation.NONE ->
          new Replicate(
              new ReplicateEntries(
                  batch.pchannel(), batch.entries().stream().map(this::mutate).toList()));
      case RestoreSegments files when mutation == Mutation.COPY_LOSES_DELTAS ->
          new RestoreSegments(files.copyId(), files.collection(), files.segments(), List.of());
      default -> request;
    };
  }

  private LogEntry mutate(LogEntry entry) {
    List<WalMessage> messages = new ArrayList<>(entry.messages());
    if (mutation == Mutation.STREAM_LOSES_DELETES && messages.size() > 1) {
      messages.removeIf(message -> message.body() instanceof Message.Delete);
    } else if (mutation == Mutation.STREAM_REPEATS_INSERTS
        && entry.head().body() instanceof Message.Insert
        && rng.nextInt(20) == 0) {
      messages.add(entry.head());
    }
    return new LogEntry(entry.first(), entry.last(), messages);
  }
}
