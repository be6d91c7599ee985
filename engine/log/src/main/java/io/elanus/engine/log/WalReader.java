package io.elanus.engine.log;

import java.util.List;

/// A forward-only cursor over the durable records of a log. Obtained from [WalLog#read].
///
/// A reader does not prevent truncation. Calls block on I/O, so they must not run on a non-blocking
/// event loop.
///
/// Not thread-safe.
public interface WalReader extends AutoCloseable {
  /// Reads the next records without waiting for new appends.
  ///
  /// @param maxBytes a soft limit on the batch size; at least one record is returned if one is
  ///   available
  /// @return the records in log order, or an empty list if the reader has caught up. Later calls
  ///   return records appended in the meantime.
  /// @throws io.elanus.base.error.DbException DATA_INTEGRITY if a record is corrupt or missing,
  ///   IO_KEY_NOT_FOUND if the log was truncated past the reader, or a retriable IO_FAILED on an
  ///   I/O error
  List<WalRecord> readBatch(int maxBytes);

  /// Releases the reader's file or connection. Records already returned remain valid.
  @Override
  void close();
}
