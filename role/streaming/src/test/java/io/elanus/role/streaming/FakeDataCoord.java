package io.elanus.role.streaming;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BroadcastService;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// An in-memory coordinator that records flush reports and rejects those for unknown channels.
///
/// Thread-safe: methods are synchronized.
public final class FakeDataCoord implements DataCoordService, BroadcastService {
  final TreeMap<VChannel, CollectionMeta> collections = new TreeMap<>();
  final TreeMap<SegmentId, SegmentMeta> segments = new TreeMap<>();
  final TreeMap<Long, DeltaLogMeta> deltas = new TreeMap<>();
  final TreeMap<VChannel, ChannelCheckpoint> checkpoints = new TreeMap<>();
  final List<SegmentId> flushReports = new ArrayList<>();

  /// The acknowledged broadcast copies.
  final List<WalMessage> acks = new ArrayList<>();

  boolean acknowledges = true;
  private int failures;
  private final Set<String> lostPaths = new HashSet<>();
  private int reportsToLose;

  public synchronized void add(CollectionMeta collection) {
    collection.vchannels().forEach(vchannel -> collections.put(vchannel, collection));
  }

  synchronized void remove(CollectionMeta collection) {
    collection.vchannels().forEach(collections::remove);
  }

  /// Returns a segment, failing if it was not reported.
  synchronized SegmentMeta segment(SegmentId segment) {
    return Objects.requireNonNull(segments.get(segment), "segment is not stored");
  }

  /// Returns the latest checkpoint, failing if none was reported.
  synchronized ChannelCheckpoint checkpoint(VChannel vchannel) {
    return Objects.requireNonNull(checkpoints.get(vchannel), "no checkpoint");
  }

  synchronized boolean isStored(SegmentId segment) {
    return segments.containsKey(segment);
  }

  /// Fails the next `count` calls with a retriable error.
  public synchronized void failNext(int count) {
    failures = count;
  }

  /// Treats the files of the next `count` reports as garbage-collected.
  synchronized void loseFilesOfNextReports(int count) {
    reportsToLose = count;
  }

  private boolean isLost(String path) {
    if (reportsToLose > 0) {
      reportsToLose--;
      lostPaths.add(path);
    }
    return lostPaths.contains(path);
  }

  private static CompletableFuture<Done> keyNotFound(String path) {
    return CompletableFuture.failedFuture(
        DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", path));
  }

  /// Applies `change`, unless a failure is injected or the channel is unknown.
  private CompletableFuture<Done> respond(VChannel vchannel, Runnable change) {
    if (failures > 0) {
      failures--;
      return CompletableFuture.failedFuture(
          DbException.withMessagePrefix(ErrorCode.SERVICE_NOT_READY, "coord"));
    }
    if (!collections.containsKey(vchannel)) {
      return CompletableFuture.failedFuture(
          DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "channel", vchannel));
    }
    change.run();
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public synchronized CompletableFuture<Done> reportFlushed(
      CallContext context, SegmentMeta segment) {
    if (isLost(segment.path())) {
      return keyNotFound(segment.path());
    }
    return respond(
        segment.location().vchannel(),
        () -> {
          flushReports.add(segment.id());
          segments.put(segment.id(), segment);
        });
  }

  @Override
  public synchronized CompletableFuture<Done> ack(CallContext context, AckCopy request) {
    if (!acknowledges) {
      return CompletableFuture.failedFuture(
          DbException.withMessagePrefix(ErrorCode.SERVICE_NOT_READY, "coord"));
    }
    acks.add(request.copy());
    return CompletableFuture.completedFuture(Done.INSTANCE);
  }

  @Override
  public synchronized CompletableFuture<Done> reportDelta(CallContext context, DeltaLogMeta delta) {
    if (isLost(delta.path())) {
      return keyNotFound(delta.path());
    }
    return respond(delta.vchannel(), () -> deltas.put(delta.id(), delta));
  }

  @Override
  public synchronized CompletableFuture<Done> reportCheckpoint(
      CallContext context, ChannelCheckpoint checkpoint) {
    return respond(
        checkpoint.vchannel(),
        () -> {
          ChannelCheckpoint before = checkpoints.put(checkpoint.vchannel(), checkpoint);
          if (before != null
              && (before.position().isAfter(checkpoint.position())
                  || before.tick().isAfter(checkpoint.tick()))) {
            throw new AssertionError("checkpoint moved back: " + before + " to " + checkpoint);
          }
        });
  }

  @Override
  public synchronized CompletableFuture<ChannelRecovery> channelRecovery(
      CallContext context, FindChannelRecovery request) {
    if (failures > 0) {
      failures--;
      return CompletableFuture.failedFuture(
          DbException.withMessagePrefix(ErrorCode.SERVICE_NOT_READY, "coord"));
    }
    CollectionMeta collection = collections.get(request.vchannel());
    if (collection == null) {
      return CompletableFuture.failedFuture(DbException.of(ErrorCode.COLLECTION_NOT_FOUND));
    }
    ChannelCheckpoint start =
        checkpoints.getOrDefault(
            request.vchannel(),
            new ChannelCheckpoint(request.vchannel(), MessageId.NONE, HybridTs.ZERO));
    return CompletableFuture.completedFuture(
        new ChannelRecovery(
            collection, start, List.copyOf(segments.values()), List.copyOf(deltas.values())));
  }

  private static <T> CompletableFuture<T> unsupported() {
    return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
  }

  @Override
  public CompletableFuture<FlushResponse> flush(CallContext context, FlushCollection request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<FlushState> flushState(CallContext context, FindFlushState request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<RowCount> countRows(CallContext context, CountRows request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<Done> pinReads(CallContext context, PinReads request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<ScrubStatus> scrub(CallContext context, PollScrub request) {
    throw new UnsupportedOperationException();
  }

  @Override
  public CompletableFuture<StoredSizes> storedSizes(CallContext context, ListStoredSizes request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<SegmentList> segments(CallContext context, ListSegments request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<IndexList> indexes(CallContext context, ListIndexes request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<CompactionStarted> compact(
      CallContext context, CompactCollection request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<CompactionStatus> compactionStatus(
      CallContext context, FindCompaction request) {
    return unsupported();
  }

  @Override
  public CompletableFuture<Done> repair(CallContext context, RepairFile request) {
    throw new UnsupportedOperationException();
  }
}
