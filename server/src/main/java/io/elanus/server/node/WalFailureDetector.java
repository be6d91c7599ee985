package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService;
import java.util.concurrent.CompletableFuture;

/// Detects a channel that cannot be opened because its WAL is corrupt or has a newer format. The
/// coordinator retries indefinitely, as it must in a cluster; a standalone server uses this class
/// to fail startup instead.
///
/// Thread-safe.
final class WalFailureDetector implements StreamingService {
  private final StreamingService node;
  private final CompletableFuture<Void> failure = new CompletableFuture<>();

  WalFailureDetector(StreamingService node) {
    this.node = node;
  }

  /// Returns a future that fails with the first permanent error and never completes normally.
  CompletableFuture<Void> failure() {
    return failure;
  }

  @Override
  public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
    return node.open(context, request)
        .whenComplete((_, fault) -> {
          if (fault != null
              && Futures.unwrap(fault) instanceof DbException error
              && isPermanent(error.code())) {
            failure.completeExceptionally(error);
          }
        });
  }

  private static boolean isPermanent(ErrorCode code) {
    return code == ErrorCode.DATA_INTEGRITY || code == ErrorCode.OPERATION_UNSUPPORTED;
  }

  @Override
  public CompletableFuture<Done> close(CallContext context, CloseChannel request) {
    return node.close(context, request);
  }

  @Override
  public CompletableFuture<OpenChannels> openChannels(
      CallContext context, FindOpenChannels request) {
    return node.openChannels(context, request);
  }

  @Override
  public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
    return node.append(context, request);
  }

  @Override
  public CompletableFuture<UnflushedSegments> unflushedSegments(
      CallContext context, FindUnflushedSegments request) {
    return node.unflushedSegments(context, request);
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    return node.unlockKeys(context, request);
  }

  @Override
  public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
    return node.forgetBroadcast(context, request);
  }

  @Override
  public CompletableFuture<LogState> pollLog(CallContext context, PollLog request) {
    return node.pollLog(context, request);
  }

  @Override
  public CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request) {
    return node.readLog(context, request);
  }

  @Override
  public CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request) {
    return node.replicate(context, request);
  }
}
