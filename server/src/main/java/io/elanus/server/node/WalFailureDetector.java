package io.elanus.server.node;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.StreamingService;
import java.util.concurrent.CompletableFuture;

/// Watches the opening of channels for a log that is damaged or of a newer version. The coordinator
/// keeps trying, as it must in a cluster; a process that is the only owner can only refuse to
/// start.
///
/// Thread-safe: the future is completed once.
final class WalFailureDetector implements StreamingService {
  private final StreamingService node;
  private final CompletableFuture<Void> failure = new CompletableFuture<>();

  WalFailureDetector(StreamingService node) {
    this.node = node;
  }

  /// Fails with the reason once a channel can't be opened for good; never completes otherwise.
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
  public CompletableFuture<AppendReply> append(CallContext context, AppendRequest request) {
    return node.append(context, request);
  }

  @Override
  public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
    return node.unlockKeys(context, request);
  }

  @Override
  public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
    return node.forgetBroadcast(context, request);
  }
}
