package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.log.WalErrors;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.FutureTask;

/// Reads the objects of an [ObjectLog]. A reader that is behind downloads ahead in parallel, within
/// a limit on bytes, for which it lists the sizes of the objects.
///
/// Not thread-safe.
final class ObjectLogReader implements WalReader {
  private static final int MAX_DOWNLOADS = 32;
  private static final long MAX_BYTES_AHEAD = 8 << 20;

  private record Download(FutureTask<LogObject> task, long bytes) {}

  private final ObjectLog log;
  private final LogDirectory directory;
  private final Executor blocking;
  private final ArrayDeque<WalRecord> records = new ArrayDeque<>();

  /// The downloads of consecutive objects, starting with that of `next`.
  private final ArrayDeque<Download> downloads = new ArrayDeque<>();

  /// The sizes of the objects in the last listing, by key.
  private final Map<String, Long> sizes = new HashMap<>();

  /// The first position that is not in `records` and has not been returned.
  private MessageId next;

  ObjectLogReader(ObjectLog log, LogDirectory directory, Executor blocking, MessageId from) {
    this.log = log;
    this.directory = directory;
    this.blocking = blocking;
    this.next = from;
  }

  @Override
  public List<WalRecord> readBatch(int maxBytes) {
    List<WalRecord> batch = new ArrayList<>();
    long bytes = 0;
    while (!records.isEmpty() || !next.isAfter(log.lastId())) {
      WalRecord record = records.peek();
      if (record == null && !batch.isEmpty() && !isNextDownloaded()) {
        break; // Also keeps a failure from discarding the batch.
      } else if (record == null) {
        takeNextObject();
      } else if (batch.isEmpty() || bytes + record.length() <= maxBytes) {
        bytes += record.length();
        batch.add(records.remove());
      } else {
        break;
      }
    }
    return batch;
  }

  private boolean isNextDownloaded() {
    return !downloads.isEmpty() && downloads.element().task.state() == FutureTask.State.SUCCESS;
  }

  private void takeNextObject() {
    long sequence = LogObject.sequenceOf(next);
    if (!isNextDownloaded()) {
      downloadFrom(sequence);
    }
    FutureTask<LogObject> task = downloads.element().task;
    task.run(); // Does nothing if another thread has begun it.
    try {
      task.get().records().stream().filter(it -> !next.isAfter(it.id())).forEach(records::add);
    } catch (ExecutionException | InterruptedException e) {
      close();
      throw explain(e, sequence);
    }
    downloads.remove();
    next = LogObject.idOf(sequence + 1, 0);
  }

  private void downloadFrom(long first) {
    Manifest manifest = log.manifest();
    requireRetained(manifest, first);
    long last = Math.min(LogObject.sequenceOf(log.lastId()), first + MAX_DOWNLOADS - 1);
    long bytes = downloads.stream().mapToLong(Download::bytes).sum();
    for (long each = first + downloads.size(); each <= last && bytes < MAX_BYTES_AHEAD; each++) {
      long sequence = each;
      long epoch = manifest.epochOf(sequence);
      String key = directory.keyOf(sequence, epoch);
      if (last > first + 1 && !sizes.containsKey(key)) {
        sizes.clear();
        directory.listPage(each / LogDirectory.PAGE).forEach(it -> sizes.put(it.key(), it.bytes()));
      }
      FutureTask<LogObject> task = new FutureTask<>(() -> directory.read(sequence, epoch));
      downloads.add(new Download(task, sizes.getOrDefault(key, MAX_BYTES_AHEAD)));
      bytes += downloads.getLast().bytes;
      blocking.execute(task);
    }
  }

  private void requireRetained(Manifest manifest, long sequence) {
    if (sequence < manifest.start()) {
      long first = LogObject.idOf(manifest.start(), 0).value();
      throw WalErrors.truncated(log.pchannel(), next.value(), first);
    }
  }

  private DbException explain(Exception failure, long sequence) {
    if (failure instanceof InterruptedException) {
      Thread.currentThread().interrupt();
      return WalErrors.closed(log.pchannel());
    }
    DbException error = Futures.errorOf(failure);
    if (error.code() == ErrorCode.DATA_INTEGRITY) {
      // The stored manifest also shows the truncations of a later writer.
      requireRetained(directory.readManifest(), sequence);
    }
    return error.code() == ErrorCode.IO_FAILED ? error.asRetriable() : error;
  }

  @Override
  public void close() {
    downloads.forEach(download -> download.task.cancel(/* mayInterruptIfRunning= */ false));
    downloads.clear();
  }
}
