package io.elanus.server.transport;

import io.elanus.base.loop.LoopThread;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/// The network threads of a process, shared by its ports.
///
/// Thread-safe.
public final class EventLoops implements AutoCloseable {
  private final EventLoopGroup group;

  /// Creates `threads` daemon event loops whose thread names start with `node`.
  ///
  /// @param workers runs what is [offloaded][LoopThread#offload] from them
  public EventLoops(String node, int threads, Executor workers) {
    group =
        new MultiThreadIoEventLoopGroup(
            threads,
            LoopThread.factory(
                new DefaultThreadFactory(node + "/net", /* daemon= */ true), workers),
            NioIoHandler.newFactory());
  }

  public EventLoopGroup group() {
    return group;
  }

  @Override
  public void close() {
    group
        .shutdownGracefully(/* quietPeriod= */ 0, /* timeout= */ 1, TimeUnit.SECONDS)
        .awaitUninterruptibly(2, TimeUnit.SECONDS);
  }
}
