package io.elanus.engine.log.embedded;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalReader;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// The handle through which one term accesses a [GroupCommitWriter].
///
/// A record's *sequence* is its message id, counted from 0. The *base* of a [LogSegment] is the
/// sequence of its first record.
///
/// Thread-safe: `state` never returns to `OPEN`.
final class EmbeddedWalLog implements WalLog {
  private enum State {
    OPEN,
    FENCED,
    CLOSED
  }

  private final GroupCommitWriter writer;
  private final SegmentedLog segmentedLog;
  private final long term;
  private volatile State state = State.OPEN;

  EmbeddedWalLog(GroupCommitWriter writer, SegmentedLog segmentedLog, long term) {
    this.writer = writer;
    this.segmentedLog = segmentedLog;
    this.term = term;
  }

  void fence() {
    if (state == State.OPEN) {
      state = State.FENCED;
    }
  }

  @Override
  public PChannel pchannel() {
    return segmentedLog.pchannel();
  }

  @Override
  public long term() {
    return term;
  }

  @Override
  public int maxRecordBytes() {
    return writer.maxRecordBytes();
  }

  @Override
  public CompletableFuture<List<MessageId>> append(List<ByteBuffer> records) {
    return switch (state) {
      case OPEN -> writer.append(this, records);
      case FENCED -> CompletableFuture.failedFuture(WalErrors.fenced(pchannel(), term));
      case CLOSED -> CompletableFuture.failedFuture(WalErrors.closed(pchannel()));
    };
  }

  @Override
  public WalReader read(MessageId from) {
    return new EmbeddedWalReader(segmentedLog, from);
  }

  @Override
  public CompletableFuture<Void> truncate(MessageId before) {
    return switch (state) {
      case OPEN -> writer.truncate(before.value());
      case FENCED -> CompletableFuture.failedFuture(WalErrors.fenced(pchannel(), term));
      case CLOSED -> CompletableFuture.failedFuture(WalErrors.closed(pchannel()));
    };
  }

  @Override
  public CompletableFuture<MessageId> persistHighWater() {
    return writer.persistHighWater();
  }

  @Override
  public MessageId firstId() {
    long first = segmentedLog.firstBase();
    return first > segmentedLog.lastSequence() ? MessageId.NONE : new MessageId(first);
  }

  @Override
  public MessageId lastId() {
    return new MessageId(segmentedLog.lastSequence());
  }

  @Override
  public void close() {
    if (state == State.OPEN) {
      state = State.CLOSED;
      Futures.detach("storing the high-water mark of the WAL", writer.persistHighWater());
    }
  }
}
