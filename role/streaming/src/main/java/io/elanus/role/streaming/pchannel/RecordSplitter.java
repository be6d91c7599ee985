package io.elanus.role.streaming.pchannel;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Splits inserts and deletes that exceed the log's record limit (rule W-07). This happens before
/// an append joins a batch, because a record that the log rejects fails its whole batch.
///
/// The parts keep the header of their message, so a retry is recognized however it is split.
final class RecordSplitter {
  private RecordSplitter() {}

  /// Returns `request` if each of its messages fits into `maxRecordBytes`, and otherwise a
  /// transaction with the same rows and keys in the same order.
  ///
  /// @throws DbException `PARAMETER_TOO_LARGE` if a single row, a single key or a message of
  ///   another type does not fit
  static AppendRequest fit(AppendRequest request, int maxRecordBytes) {
    List<WalMessage> parts = new ArrayList<>(request.messages().size());
    for (WalMessage message : request.messages()) {
      split(message, maxRecordBytes, parts);
    }
    if (parts.size() == request.messages().size()) {
      return request;
    }
    parts.forEach(AppendValidator::checkTxnBody);
    return new AppendRequest(request.vchannel(), parts, /* atomic= */ true, request.precondition());
  }

  private static void split(WalMessage message, int maxRecordBytes, List<WalMessage> parts) {
    long bytes = MessageCodec.maxEncodedBytes(message);
    if (bytes <= maxRecordBytes) {
      parts.add(message);
      return;
    }
    switch (message.body()) {
      case Message.Insert insert when insert.rows().rows() > 1 -> {
        int rows = insert.rows().rows();
        split(message.withBody(slice(insert, 0, rows / 2)), maxRecordBytes, parts);
        split(message.withBody(slice(insert, rows / 2, rows)), maxRecordBytes, parts);
      }
      case Message.Delete delete when delete.keys().size() > 1 -> {
        int keys = delete.keys().size();
        split(message.withBody(slice(delete, 0, keys / 2)), maxRecordBytes, parts);
        split(message.withBody(slice(delete, keys / 2, keys)), maxRecordBytes, parts);
      }
      case Message.Insert _ -> throw tooLarge("a single row", bytes, maxRecordBytes);
      case Message.Delete _ -> throw tooLarge("a single key", bytes, maxRecordBytes);
      default -> throw tooLarge("the " + message.type() + " message", bytes, maxRecordBytes);
    }
  }

  private static Message slice(Message.Insert insert, int from, int to) {
    return new Message.Insert(
        insert.collectionId(),
        insert.partitionId(),
        insert.segmentId(),
        insert.schemaVersion(),
        insert.rows().slice(from, to));
  }

  private static Message slice(Message.Delete delete, int from, int to) {
    return new Message.Delete(
        delete.collectionId(),
        delete.partitionId(),
        delete.keys().take(IntStream.range(from, to).toArray()));
  }

  private static DbException tooLarge(String what, long bytes, int maxRecordBytes) {
    return DbException.withMessageSuffix(
            ErrorCode.PARAMETER_TOO_LARGE,
            "%s needs %d bytes, but the WAL accepts at most %d bytes per record"
                .formatted(what, bytes, maxRecordBytes))
        .asInput();
  }
}
