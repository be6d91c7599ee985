package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Breaks the construction cycle between the coordinator and the StreamingNode in a standalone
/// server.
///
/// Thread-safe: the target is set once, before either is started.
final class LateBoundStreamingService implements StreamingService {
  private volatile @Nullable StreamingService target;

  void forwardTo(StreamingService service) {
    target = service;
  }

  private StreamingService target() {
    StreamingService service = target;
    if (service == null) {
      throw DbException.withMessageSuffix(
          ErrorCode.SERVICE_NOT_READY, "the WAL is not initialized yet");
    }
    return service;
  }

  @Override
  public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
    return target().open(context, request);
  }

  @Override
  public CompletableFuture<Done> close(CallContext context, CloseChannel request) {
    return target().close(context, request);
  }

  @Override
  public CompletableFuture<OpenChannels> openChannels(
      CallContext context, FindOpenChannels request) {
    return target().openChannels(context, request);
  }

  @Override
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    return target().append(context, request);
  }

  @Override
  public CompletableFuture<UnflushedSegments> unflushedSegments(
      CallContext context, FindUnflushedSegments request) {
    return target().unflushedSegments(context, request);
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    return target().unlockKeys(context, request);
  }

  @Override
  public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
    return target().forgetBroadcast(context, request);
  }

  @Override
  public CompletableFuture<LogState> pollLog(CallContext context, PollLog request) {
    return target().pollLog(context, request);
  }

  @Override
  public CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request) {
    return target().readLog(context, request);
  }

  @Override
  public CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request) {
    return target().replicate(context, request);
  }
}
