package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.Invariant;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Span;
import io.elanus.role.streaming.txn.TxnAssembler;
import io.elanus.role.streaming.txn.WalUnit;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.AppendResult;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The records of one log append and the callers that wait for it. A batch without records only
/// carries a tick to publish.
///
/// A *unit* ([WalUnit]) is a single message or a whole committed transaction.
///
/// Confined to the sequencer's event loop.
final class AppendBatch {
  private final List<WalMessage> records = new ArrayList<>();
  private final List<ByteBuffer> encoded = new ArrayList<>();
  private final List<UnitRange> unitRanges = new ArrayList<>();
  private final List<Caller> callers = new ArrayList<>();
  private final TreeSet<VChannel> exclusive = new TreeSet<>();
  private long bytes;
  private boolean barrier;
  private boolean excludesAll;
  private HybridTs lastTick = HybridTs.ZERO;
  private @Nullable HybridTs grantedTick;
  private boolean done;
  private @Nullable List<MessageId> ids;
  private @Nullable Throwable failure;

  /// Records `[from, to)` that become visible together.
  private record UnitRange(int from, int to, boolean txn) {}

  /// A waiting append, the records `[from, to)` that carry its messages, and its trace span.
  private record Caller(PendingAppend append, int from, int to, HybridTs tick, Span span) {}

  void addRecord(WalMessage message, ByteBuffer serialized) {
    records.add(message);
    encoded.add(serialized);
    bytes += serialized.remaining();
    lastTick = message.timeTick();
  }

  int size() {
    return records.size();
  }

  void addUnit(int from, int to, boolean txn) {
    unitRanges.add(new UnitRange(from, to, txn));
  }

  void addCaller(PendingAppend append, int from, int to, HybridTs tick) {
    Span span =
        append.context().span().child("wal.appendimpl").with("message.timetick", tick.value());
    callers.add(new Caller(append, from, to, tick, span));
  }

  /// Marks the batch as changing more than rows. No later batch is stamped until it is confirmed,
  /// since that batch could depend on the change.
  void markBarrier() {
    barrier = true;
  }

  boolean isBarrier() {
    return barrier;
  }

  void markExclusive(VChannel vchannel) {
    exclusive.add(vchannel);
    barrier = true;
  }

  /// Records that a message is exclusive on the whole PChannel.
  void markExclusive() {
    excludesAll = true;
    barrier = true;
  }

  /// Returns whether a message in this batch is exclusive on `vchannel`.
  boolean excludes(VChannel vchannel) {
    return excludesAll || exclusive.contains(vchannel);
  }

  /// Sets a tick that is published with this batch without being written to the log.
  void grant(HybridTs tick) {
    grantedTick = tick;
    lastTick = tick;
  }

  @Nullable HybridTs grantedTick() {
    return grantedTick;
  }

  /// Returns the highest tick that is confirmed with this batch.
  HybridTs lastTick() {
    return lastTick;
  }

  List<ByteBuffer> encoded() {
    return encoded;
  }

  List<WalMessage> records() {
    return records;
  }

  long bytes() {
    return bytes;
  }

  List<PendingAppend> appends() {
    return callers.stream().map(Caller::append).toList();
  }

  void succeed(List<MessageId> positions) {
    Invariant.check(
        positions.size() == records.size(),
        "%d positions for %d records",
        positions.size(),
        records.size());
    ids = positions;
    done = true;
    callers.forEach(caller -> caller.span.end());
  }

  void fail(Throwable cause) {
    failure = cause;
    done = true;
    callers.forEach(caller -> caller.span.failed(cause).end());
  }

  boolean isDone() {
    return done;
  }

  @Nullable Throwable failure() {
    return failure;
  }

  MessageId lastId() {
    return positions().getLast();
  }

  private List<MessageId> positions() {
    List<MessageId> known = ids;
    if (known == null) {
      throw new InvariantViolation("positions of a batch that is not durable");
    }
    return known;
  }

  /// Returns the units of a durable batch in log order.
  List<WalUnit> units() {
    List<MessageId> recordIds = positions();
    List<WalUnit> units = new ArrayList<>(unitRanges.size());
    for (UnitRange range : unitRanges) {
      if (!range.txn) {
        units.add(WalUnit.of(records.get(range.from), recordIds.get(range.from)));
        continue;
      }
      int commit = range.to - 1;
      units.add(
          TxnAssembler.unit(
              records.subList(range.from + 1, commit),
              recordIds.subList(range.from + 1, commit),
              records.get(commit).timeTick(),
              recordIds.get(range.from),
              recordIds.get(commit)));
    }
    return units;
  }

  /// Completes every caller with its results.
  void completeCallers() {
    List<MessageId> recordIds = positions();
    for (Caller caller : callers) {
      List<AppendResult> results = new ArrayList<>(caller.to - caller.from);
      for (int i = caller.from; i < caller.to; i++) {
        WalMessage record = records.get(i);
        HybridTs tick = caller.append.isTxn() ? caller.tick : record.timeTick();
        results.add(new AppendResult(record.vchannel(), recordIds.get(i), tick, sealedBy(record)));
      }
      caller.append.response().complete(new AppendResponse(List.copyOf(results)));
    }
  }

  private static List<SegmentId> sealedBy(WalMessage record) {
    return record.body() instanceof Message.ManualFlush flush ? flush.segmentIds() : List.of();
  }
}
