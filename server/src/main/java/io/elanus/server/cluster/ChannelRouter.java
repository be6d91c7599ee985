package io.elanus.server.cluster;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Threads;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Routes each WAL call to the StreamingNode that owns its PChannel. While a channel is being
/// reassigned, calls fail with the retriable `CHANNEL_NOT_AVAILABLE`.
///
/// Thread-safe: readers see immutable snapshots.
public final class ChannelRouter implements StreamingService, AutoCloseable {
  private final ServiceRegistry<StreamingService> nodes;
  private final PrefixWatcher watcher;
  private volatile Map<PChannel, ChannelAssignment> owners = Map.of();

  public ChannelRouter(
      MetaStore meta, Threads threads, Loop loop, ServiceRegistry<StreamingService> nodes) {
    this.nodes = nodes;
    this.watcher = new PrefixWatcher(meta, threads, loop, ChannelAssignment.PREFIX, this::onChange);
  }

  /// Starts watching channel assignments. The future completes when the current ones are loaded.
  public CompletableFuture<Void> start() {
    return watcher.start();
  }

  private void onChange(Map<String, KeyValue> entries) {
    TreeMap<PChannel, ChannelAssignment> updated = new TreeMap<>();
    for (KeyValue entry : entries.values()) {
      ChannelAssignment assignment = WireJson.read(entry.value(), ChannelAssignment.class);
      updated.put(assignment.pchannel(), assignment);
    }
    owners = updated;
  }

  /// Returns a client for the channel's current owner. Throws if it is unassigned or its owner has
  /// left.
  private StreamingService owner(PChannel pchannel) {
    ChannelAssignment assignment = owners.get(pchannel);
    if (assignment == null) {
      throw DbException.withFields(ErrorCode.CHANNEL_NOT_AVAILABLE, "channel", pchannel);
    }
    return nodes.node(assignment.node());
  }

  @Override
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    try {
      return owner(request.vchannel().pchannel()).append(context, request);
    } catch (DbException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    try {
      return owner(request.vchannel().pchannel()).unlockKeys(context, request);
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
      try {
        ForgetBroadcast part = new ForgetBroadcast(request.broadcastId(), vchannels);
        responses.add(owner(pchannel).forgetBroadcast(context, part));
      } catch (DbException e) {
        responses.add(CompletableFuture.failedFuture(e));
      }
    });
    return CompletableFuture.allOf(responses.toArray(CompletableFuture[]::new))
        .thenApply(_ -> Done.INSTANCE);
  }

  /// Fails with `UNIMPLEMENTED`: the coordinator opens channels by calling a node directly.
  @Override
  public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
    return notRouted("open");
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
