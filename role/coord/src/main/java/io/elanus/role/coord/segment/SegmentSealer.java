package io.elanus.role.coord.segment;

import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import io.elanus.wire.service.StreamingService.FindUnflushedSegments;
import io.elanus.wire.service.StreamingService.UnflushedSegment;
import io.elanus.wire.service.StreamingService.UnflushedSegments;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Lists and seals the growing segments of a collection, which only the WAL knows.
///
/// Thread-safe.
public final class SegmentSealer {
  private final StreamingService wal;

  public SegmentSealer(StreamingService wal) {
    this.wal = wal;
  }

  /// The result of sealing.
  ///
  /// @param tick an upper bound on the ticks of all writes acknowledged before the request
  public record Sealed(List<SegmentId> segments, HybridTs tick) {}

  /// Returns the segments of each shard that may not have been flushed.
  public CompletableFuture<Map<VChannel, List<UnflushedSegment>>> unflushed(
      CallContext context, CollectionMeta collection) {
    Map<VChannel, CompletableFuture<UnflushedSegments>> responses = new TreeMap<>();
    for (VChannel vchannel : collection.vchannels()) {
      responses.put(vchannel, wal.unflushedSegments(context, new FindUnflushedSegments(vchannel)));
    }
    return Futures.allOf(responses.values())
        .thenApply(_ -> {
          Map<VChannel, List<UnflushedSegment>> shards = new TreeMap<>();
          responses.forEach(
              (vchannel, response) -> shards.put(vchannel, response.join().segments()));
          return shards;
        });
  }

  /// Appends a ManualFlush message to every shard.
  ///
  /// @return the sealed segments and the smallest tick of the messages. Each shard's checkpoint
  ///   reaches that tick once its sealed segments are flushed, even without further writes.
  public CompletableFuture<Sealed> seal(CallContext context, CollectionMeta collection) {
    return seal(context, collection, collection.vchannels());
  }

  /// Like [#seal(CallContext, CollectionMeta)], for some of the shards.
  public CompletableFuture<Sealed> seal(
      CallContext context, CollectionMeta collection, List<VChannel> shards) {
    List<CompletableFuture<AppendResponse>> responses = new ArrayList<>();
    for (VChannel vchannel : shards) {
      WalMessage message =
          WalMessage.of(vchannel, new Message.ManualFlush(collection.id(), List.of()));
      responses.add(
          wal.append(context, new AppendRequest(vchannel, List.of(message), /* atomic= */ false)));
    }
    return Futures.allOf(responses)
        .thenApply(_ -> {
          TreeSet<SegmentId> sealed = new TreeSet<>();
          HybridTs tick = HybridTs.MAX;
          for (CompletableFuture<AppendResponse> response : responses) {
            for (AppendResult result : response.join().results()) {
              sealed.addAll(result.sealed());
              tick = HybridTs.min(tick, result.timeTick());
            }
          }
          return new Sealed(List.copyOf(sealed), tick);
        });
  }
}
