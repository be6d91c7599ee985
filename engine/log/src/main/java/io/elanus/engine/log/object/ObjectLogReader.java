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
import java.util.OptionalLong;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import org.jspecify.annotations.Nullable;

/// Reads the objects of an [ObjectLog], or their [Pack]s where there are some. A reader that is
/// behind downloads ahead in parallel, within a limit on bytes, for which it lists the sizes of the
/// objects. The records of an object that is still open come from memory.
///
/// Not thread-safe.
final class ObjectLogReader implements WalReader {
  private static final int MAX_DOWNLOADS = 32;
  private static final long MAX_BYTES_AHEAD = 8 << 20;

  /// The download of the object `last`, or of a `pack` that ends with it.
  private record Download(
      FutureTask<List<WalRecord>> task, long last, long bytes, @Nullable Pack pack) {}

  private final ObjectLog log;
  private final LogDirectory directory;
  private final DownloadCache cache;
  private final long limit;
  private final ArrayDeque<WalRecord> records = new ArrayDeque<>();

  /// The downloads of consecutive objects, starting with that of `next`.
  private final ArrayDeque<Download> downloads = new ArrayDeque<>();

  /// The sizes of the objects in the last listing, by key.
  private final Map<String, Long> sizes = new HashMap<>();

  /// The first position that is not in `records` and has not been returned.
  private MessageId next;

  /// Creates a reader that ends with the object `limit` at the latest.
  ObjectLogReader(
      ObjectLog log, LogDirectory directory, DownloadCache cache, MessageId from, long limit) {
    this.log = log;
    this.directory = directory;
    this.cache = cache;
    this.limit = limit;
    this.next = from;
  }

  @Override
  public List<WalRecord> readBatch(int maxBytes) {
    List<WalRecord> batch = new ArrayList<>();
    long bytes = 0;
    while (!records.isEmpty()
        || (!next.isAfter(log.lastId()) && LogObject.sequenceOf(next) <= limit)) {
      WalRecord record = records.peek();
      if (record == null && !batch.isEmpty() && !isNextDownloaded()) {
        break; // Also keeps a failure from discarding the batch.
      } else if (record == null) {
        takeNext();
      } else if (LogObject.isLost(record)) {
        if (batch.isEmpty()) {
          long sequence = LogObject.sequenceOf(record.id());
          String key = directory.keyOf(sequence, log.manifest().epochOf(sequence));
          throw LogDirectory.damaged(key, "lacks the records of a lost shared object");
        }
        break;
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

  private void takeNext() {
    long sequence = LogObject.sequenceOf(next);
    List<WalRecord> open = log.openRecords();
    if (!open.isEmpty() && LogObject.sequenceOf(open.getFirst().id()) == sequence) {
      open.stream().filter(it -> !next.isAfter(it.id())).forEach(records::add);
      next = open.getLast().id().next();
      return;
    }
    if (!isNextDownloaded()) {
      downloadFrom(sequence);
    }
    Download download = downloads.element();
    download.task.run(); // Does nothing if another thread has begun it.
    try {
      download.task.get().stream().filter(it -> !next.isAfter(it.id())).forEach(records::add);
    } catch (ExecutionException | InterruptedException e) {
      close();
      DbException error = explain(e, sequence);
      if (download.pack == null || error.code() != ErrorCode.DATA_INTEGRITY) {
        throw error;
      }
      // Usually a larger pack has just replaced it. Otherwise the original objects are read.
      log.packs().remove(download.pack);
      return;
    }
    downloads.remove();
    next = LogObject.idOf(download.last + 1, 0);
  }

  private void downloadFrom(long first) {
    Manifest manifest = log.manifest();
    requireRetained(manifest, first);
    long last = Math.min(log.lastComplete(), limit);
    long bytes = downloads.stream().mapToLong(Download::bytes).sum();
    long sequence = downloads.isEmpty() ? first : downloads.getLast().last + 1;
    while (sequence <= last && downloads.size() < MAX_DOWNLOADS && bytes < MAX_BYTES_AHEAD) {
      Pack pack = log.packs().covering(sequence);
      Download download =
          pack == null
              ? downloadObject(sequence, manifest.epochOf(sequence), last > first + 1)
              : downloadPack(pack);
      downloads.add(download);
      bytes += download.bytes;
      sequence = download.last + 1;
    }
  }

  private Download downloadPack(Pack pack) {
    return new Download(
        cache.get(directory.keyOf(pack), () -> directory.read(pack)),
        pack.last(),
        pack.bytes(),
        pack);
  }

  /// Starts a download. An object of unknown size counts as so large that no other follows it.
  private Download downloadObject(long sequence, long epoch, boolean mayList) {
    String key = directory.keyOf(sequence, epoch);
    OptionalLong cached = cache.sizeOf(key);
    if (mayList && cached.isEmpty() && !sizes.containsKey(key)) {
      sizes.clear();
      directory
          .listPage(sequence / LogDirectory.PAGE)
          .forEach(it -> sizes.put(it.key(), it.bytes()));
    }
    return new Download(
        cache.get(key, () -> directory.read(sequence, epoch).records()),
        sequence,
        cached.orElse(sizes.getOrDefault(key, MAX_BYTES_AHEAD)),
        /* pack= */ null);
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
    downloads.clear(); // They continue, because other readers may share them.
  }
}
