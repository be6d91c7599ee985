package io.elanus.server.cluster;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Timers;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService.Shard;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.TailService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;

/// Routes each WAL call to the StreamingNode that owns its PChannel. While a channel is being
/// reassigned, calls fail with a retriable error.
///
/// If an append fails because the owner is unreachable, the failure is held back until the channel
/// is reassigned, for up to a second. The caller's backoff thus stays short during a failover, and
/// its retry follows the reassignment promptly. The router itself never repeats a call.
///
/// Thread-safe: readers see immutable snapshots.
public final class ChannelRouter implements StreamingService, AutoCloseable {
  private static final Duration MAX_HOLD = Duration.ofSeconds(1);

  /// An assignment, and the signal that a later one has replaced it.
  private record Route(ChannelAssignment assignment, Cancellation superseded) {}

  private final Threads threads;
  private final ServiceRegistry<StreamingService> nodes;
  private final PrefixWatcher watcher;
  private volatile Map<PChannel, Route> routes = Map.of();

  public ChannelRouter(
      MetaStore meta, Threads threads, Loop loop, ServiceRegistry<StreamingService> nodes) {
    this.threads = threads;
    this.nodes = nodes;
    this.watcher = new PrefixWatcher(meta, threads, loop, ChannelAssignment.PREFIX, this::onChange);
  }

  /// Starts watching channel assignments. The future completes when the current ones are loaded.
  public CompletableFuture<Void> start() {
    return watcher.start();
  }

  private void onChange(Map<String, KeyValue> entries) {
    Map<PChannel, Route> before = routes;
    TreeMap<PChannel, Route> updated = new TreeMap<>();
    List<Route> replaced = new ArrayList<>();
    for (KeyValue entry : entries.values()) {
      ChannelAssignment assignment = WireJson.read(entry.value(), ChannelAssignment.class);
      Route route = before.get(assignment.pchannel());
      if (route != null && !route.assignment.equals(assignment)) {
        replaced.add(route);
        route = null;
      }
      updated.put(
          assignment.pchannel(), route == null ? new Route(assignment, new Cancellation()) : route);
    }
    routes = updated;
    replaced.forEach(route -> route.superseded.cancel(notAvailable(route.assignment.pchannel())));
  }

  private static DbException notAvailable(PChannel pchannel) {
    return DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", pchannel);
  }

  /// Returns `shard` with the node to which its channel is assigned as its leader.
  public Shard withCurrentOwner(Shard shard) {
    Route route = routes.get(shard.vchannel().pchannel());
    return route == null ? shard : new Shard(shard.vchannel(), route.assignment.node());
  }

  /// Returns a client that calls the owner of each channel among `owners`. A call fails as soon as
  /// its channel is reassigned, because the former owner may never respond.
  public TailService tails(ServiceRegistry<TailService> owners) {
    return SessionGuard.intercept(
        TailService.class,
        this,
        (arguments, call) -> {
          PChannel pchannel =
              switch (arguments[1]) {
                case TailService.FetchTail fetch -> fetch.vchannel().pchannel();
                case TailService.FindWatermark find -> find.vchannel().pchannel();
                default -> ((TailService.FindWatermarks) arguments[1]).pchannel();
              };
          Route route = routes.get(pchannel);
          if (route == null) {
            return CompletableFuture.failedFuture(notAvailable(pchannel));
          }
          CompletableFuture<Object> response =
              Futures.call(
                  () -> call.apply(owners.node(route.assignment.node())).thenApply(value -> value));
          Cancellation.Registration registration =
              route.superseded.onCancel(response::completeExceptionally);
          return response.whenComplete((_, _) -> registration.close());
        });
  }

  /// Returns a client for the channel's current owner. Throws if it is unassigned or its owner has
  /// left.
  private StreamingService owner(PChannel pchannel) {
    Route route = routes.get(pchannel);
    if (route == null) {
      throw notAvailable(pchannel);
    }
    return nodes.node(route.assignment.node());
  }

  @Override
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    PChannel pchannel = request.vchannel().pchannel();
    Route route = routes.get(pchannel);
    CompletableFuture<AppendResponse> response =
        onOwner(pchannel, owner -> owner.append(context, request));
    return response.exceptionallyCompose(failure ->
        route != null && Futures.unwrap(failure) instanceof DbException e && isUnreachable(e)
            ? hold(route, context, e)
            : CompletableFuture.failedFuture(failure));
  }

  private static boolean isUnreachable(DbException error) {
    return switch (error.code()) {
      case NODE_NOT_FOUND, NODE_NOT_AVAILABLE, NODE_OFFLINE -> true;
      default -> false;
    };
  }

  /// Fails with `error` once `route` is superseded, leaving the caller time for a retry.
  private <T> CompletableFuture<T> hold(Route route, CallContext context, DbException error) {
    CompletableFuture<T> held = new CompletableFuture<>();
    Duration half = context.deadline().remaining(threads.clock()).dividedBy(2);
    Timers.Cancellable timer =
        threads
            .timers()
            .after(
                half.compareTo(MAX_HOLD) < 0 ? half : MAX_HOLD,
                Runnable::run,
                () -> held.completeExceptionally(error));
    Cancellation.Registration registration =
        route.superseded.onCancel(_ -> held.completeExceptionally(error));
    return held.whenComplete((_, _) -> {
      timer.cancel();
      registration.close();
    });
  }

  @Override
  public CompletableFuture<UnflushedSegments> unflushedSegments(
      CallContext context, FindUnflushedSegments request) {
    return onOwner(
        request.vchannel().pchannel(), owner -> owner.unflushedSegments(context, request));
  }

  @Override
  public CompletableFuture<Receipts> receipts(CallContext context, FindReceipts request) {
    return onOwner(request.vchannel().pchannel(), owner -> owner.receipts(context, request));
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    return onOwner(request.vchannel().pchannel(), owner -> owner.unlockKeys(context, request));
  }

  @Override
  public CompletableFuture<LogState> pollLog(CallContext context, PollLog request) {
    return onOwner(request.pchannel(), owner -> owner.pollLog(context, request));
  }

  @Override
  public CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request) {
    return onOwner(request.pchannel(), owner -> owner.readLog(context, request));
  }

  @Override
  public CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request) {
    return onOwner(request.pchannel(), owner -> owner.replicate(context, request));
  }

  private <T> CompletableFuture<T> onOwner(
      PChannel pchannel, Function<StreamingService, CompletableFuture<T>> call) {
    try {
      return call.apply(owner(pchannel));
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
    TreeMap<PChannel, List<VChannel>> parts = new TreeMap<>();
    for (VChannel vchannel : request.vchannels()) {
      parts.computeIfAbsent(vchannel.pchannel(), _ -> new ArrayList<>()).add(vchannel);
    }
    List<CompletableFuture<Done>> responses = new ArrayList<>(parts.size());
    parts.forEach((pchannel, vchannels) -> {
      ForgetBroadcast part = new ForgetBroadcast(request.broadcastId(), vchannels);
      responses.add(Futures.call(() -> owner(pchannel).forgetBroadcast(context, part)));
    });
    return Futures.allOf(responses).thenApply(_ -> Done.INSTANCE);
  }

  /// Fails with `UNIMPLEMENTED`: the coordinator opens channels by calling a node directly.
  @Override
  public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
    return notRouted("open");
  }

  @Override
  public CompletableFuture<Done> prepareHandover(CallContext context, PrepareHandover request) {
    return notRouted("prepareHandover");
  }

  @Override
  public CompletableFuture<Done> close(CallContext context, CloseChannel request) {
    return notRouted("close");
  }

  @Override
  public CompletableFuture<OpenChannels> openChannels(
      CallContext context, FindOpenChannels request) {
    return notRouted("openChannels");
  }

  private static <T> CompletableFuture<T> notRouted(String call) {
    return CompletableFuture.failedFuture(
        DbException.withMessageSuffix(
            ErrorCode.UNIMPLEMENTED, call + " must be sent to a specific node"));
  }

  @Override
  public void close() {
    watcher.close();
  }
}
