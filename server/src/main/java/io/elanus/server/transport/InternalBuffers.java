package io.elanus.server.transport;

import io.netty.buffer.AdaptiveByteBufAllocator;
import io.netty.buffer.ByteBufAllocator;

/// The network buffers of internal RPC.
///
/// Thread-safe.
public final class InternalBuffers {
  /// Reuses a bounded number of chunks. gRPC's own pool frees a chunk as soon as a large message
  /// has left it, so that the next one must fault its pages in again.
  public static final ByteBufAllocator ALLOCATOR = new AdaptiveByteBufAllocator();

  private InternalBuffers() {}
}
