package io.elanus.engine.log;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Duty;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// A writer's handle to the log of one PChannel, valid for one term. Obtained from
/// [WalBackend#open].
///
/// Each record is identified by a [MessageId]. Ids increase strictly along the log but need not be
/// consecutive.
///
/// Appends can be pipelined: batches are written, and their futures completed, in call order.
/// Futures may complete on a backend thread or before the call returns, so continuations must be
/// short and must not block.
///
/// Thread-safe. The appends of one thread keep their order.
public interface WalLog extends AutoCloseable {
  /// Returns the PChannel whose records this log stores.
  PChannel pchannel();

  /// Returns the term with which this handle was opened.
  long term();

  /// Returns the size of the largest record that [#append] accepts, which is constant for this
  /// handle.
  default int maxRecordBytes() {
    return Integer.MAX_VALUE;
  }

  /// Returns the number of batches that a writer should keep in flight at most.
  default int maxAppendsInFlight() {
    return 8;
  }

  /// Appends a batch of records contiguously. A batch is not atomic across a crash: if it was not
  /// acknowledged, any prefix of it may survive.
  ///
  /// The future fails with:
  ///
  /// - CHANNEL_NOT_AVAILABLE if this handle is fenced or closed, or has lost track of a write. The
  ///   outcome is unknown until the log is opened again.
  /// - IO_FAILED (retriable) if the disk is full or faulty. No record of the batch is in the log,
  ///   and later appends may succeed.
  /// - TOO_MANY_REQUESTS (retriable) if too much data is in flight.
  /// - PARAMETER_TOO_LARGE if a record exceeds [#maxRecordBytes].
  ///
  /// @param records one record per buffer, consisting of its remaining bytes; may be empty. The
  ///   caller must not modify the buffers until the future completes. Their positions are left
  ///   unchanged.
  /// @return the record ids in the order of `records`, once all records are durable
  CompletableFuture<List<MessageId>> append(List<ByteBuffer> records);

  /// Appends each array as one record, with the semantics of [#append].
  default CompletableFuture<List<MessageId>> appendBytes(List<byte[]> records) {
    List<ByteBuffer> buffers = new ArrayList<>(records.size());
    for (byte[] record : records) {
      buffers.add(ByteBuffer.wrap(record));
    }
    return append(buffers);
  }

  /// Opens a reader of this log's durable records. May block on I/O.
  ///
  /// @param from the inclusive start position, or [MessageId#NONE] for the oldest retained record;
  ///   may be past the end of the log
  /// @return a reader that the caller must close
  /// @throws io.elanus.base.error.DbException IO_KEY_NOT_FOUND if `from` has been truncated,
  ///   IO_FAILED on an I/O error
  WalReader read(MessageId from);

  /// Returns the next position that may be readable although `position` is not. It can be after the
  /// end of the log. May block on I/O.
  default MessageId positionAfterDamage(MessageId position) {
    return firstId().isAfter(position) ? firstId() : lastId().next();
  }

  /// Returns the number of objects that a reader downloads from `from` to the end of the log, or 0
  /// if the backend does not store the log as objects. Does not block.
  default long downloadsFrom(MessageId from) {
    return 0;
  }

  /// Returns the earliest position from which a reader needs at most that many `downloads`, or
  /// [MessageId#NONE] if that holds for the whole log. Does not block.
  default MessageId positionWithin(int downloads) {
    return MessageId.NONE;
  }

  /// Allows the backend to discard a prefix of the log. The backend may retain more, for example to
  /// delete only whole files. Repeating a call or passing an earlier position has no effect.
  ///
  /// @param before the first position that must remain readable
  /// @return a future that completes when the new start of the log is durable; fails with
  ///   CHANNEL_NOT_AVAILABLE if this handle is fenced or closed
  CompletableFuture<Void> truncate(MessageId before);

  /// Waits for preceding appends and persists the log's *high-water mark*, the last position known
  /// to be durable, so that the loss of any record up to it is detected. Call this before
  /// persisting a checkpoint.
  ///
  /// The embedded WAL stores the position in its `durable.mark` file. A remote backend may store
  /// nothing and rely on the caller's copy, [WalOpenOptions#highWater].
  ///
  /// @return the id of the last durable record, or [MessageId#NONE] if there is none
  CompletableFuture<MessageId> persistHighWater();

  /// Returns the id of the oldest retained record, or [MessageId#NONE] if the log is empty.
  MessageId firstId();

  /// Returns the id of the newest durable record, even if it has been truncated, or
  /// [MessageId#NONE] if nothing was ever appended.
  MessageId lastId();

  /// Returns the work that this log retries by itself instead of failing a call. Does not block.
  default List<Duty> duties() {
    return List.of();
  }

  /// Rejects further appends without waiting for those in flight, which still complete. Idempotent.
  @Override
  void close();
}
