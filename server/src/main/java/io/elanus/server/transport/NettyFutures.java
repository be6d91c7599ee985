package io.elanus.server.transport;

import io.netty.channel.ChannelOutboundInvoker;
import io.netty.util.concurrent.EventExecutor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Operations of Netty whose futures nobody awaits.
final class NettyFutures {
  private static final Logger log = LoggerFactory.getLogger(NettyFutures.class);

  private NettyFutures() {}

  /// Starts to close a channel, from the end of its pipeline or from a handler's context.
  @SuppressWarnings("FutureReturnValueIgnored") // The channel is unusable after a failure too.
  static void close(ChannelOutboundInvoker channel) {
    channel.close();
  }

  /// Runs `task` on `loop`. Unlike `execute`, this lets the loop poll its sockets first.
  static void runAfterPoll(EventExecutor loop, Runnable task) {
    // Netty logs what an executed task throws, but leaves that of a scheduled one in its future.
    loop.schedule(task, 0, TimeUnit.NANOSECONDS)
        .addListener(ran -> {
          if (!ran.isSuccess() && !ran.isCancelled()) {
            log.atWarn().setCause(ran.cause()).log("a task of a connection failed");
          }
        });
  }
}
