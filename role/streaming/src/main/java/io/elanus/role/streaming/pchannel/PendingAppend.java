package io.elanus.role.streaming.pchannel;

import io.elanus.base.id.VChannel;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.message.WriteReceipt;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// An append that is queued or in flight; `bytes` estimates its encoded size.
///
/// Immutable, except for its future.
record PendingAppend(
    CallContext context,
    AppendRequest request,
    CompletableFuture<AppendResponse> response,
    long bytes,
    long arrivedNanos) {
  private static final long HEADER_BYTES = 256;
  private static final long COLUMN_HEADER_BYTES = 24;
  private static final long DDL_BYTES = 4096;

  static long sizeOf(AppendRequest request) {
    long bytes = 0;
    for (WalMessage message : request.messages()) {
      bytes += sizeOf(message);
    }
    return bytes;
  }

  static long sizeOf(WalMessage message) {
    return HEADER_BYTES
        + switch (message.body()) {
          case Message.Insert insert ->
              insert.rows().sizeBytes() + COLUMN_HEADER_BYTES * insert.rows().columns().size();
          case Message.Delete delete -> delete.keys().heapBytes();
          case Message.Flush _, Message.CreateSegment _ -> 0;
          default -> DDL_BYTES;
        };
  }

  VChannel vchannel() {
    return request.vchannel();
  }

  /// Returns the user, or the VChannel if there is none.
  Object tenant() {
    return context.fairKey(vchannel()).tenant();
  }

  boolean isTxn() {
    return request.atomic() && request.messages().size() > 1;
  }

  List<Message> bodies() {
    List<Message> bodies = new ArrayList<>(request.messages().size());
    for (WalMessage message : request.messages()) {
      bodies.add(message.body());
    }
    return bodies;
  }

  WalMessage first() {
    return request.messages().getFirst();
  }

  /// Returns the key of a client's idempotent write, or null. The primary has deduplicated a
  /// replicated one.
  WriteReceipt.@Nullable Key receiptKey() {
    WriteReceipt receipt = first().header().receipt();
    return receipt == null || first().header().replicate() != null ? null : receipt.key();
  }
}
