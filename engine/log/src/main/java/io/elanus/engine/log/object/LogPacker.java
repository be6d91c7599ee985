package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Tasks;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Copies each 32 small objects of a log into a [Pack], and each 1,024 into a larger one. A replay
/// would otherwise take one download per write, and flushing often enough to prevent that would
/// create a stream of tiny segments.
///
/// For example, a reader of the objects 0 to 2,120 downloads the packs 0-1,023, 1,024-2,047,
/// 2,048-2,079 and 2,080-2,111, and then nine objects.
///
/// A pack is only a cache, and the original objects stay until they are truncated. It contains
/// nothing but acknowledged records, which no later writer can change, so it needs no fence. One
/// that cannot be written is not retried, because the next larger pack includes its objects.
///
/// Confined to the backend's event loop. The packs of all logs are written one at a time.
final class LogPacker {
  private static final Logger LOG = LoggerFactory.getLogger(LogPacker.class);

  /// The numbers of objects in a pack. A pack ends before a multiple of its span.
  private static final int[] SPANS = {32, 1024};

  /// Above this size, downloading the objects in parallel is limited by the bandwidth anyway.
  private static final long MAX_BYTES = 4 << 20;

  private final ObjectLog log;
  private final ObjectLog.Deps deps;
  private final LogDirectory directory;

  /// The size of this writer's objects in the incomplete pack of each span.
  private final long[] bytes = new long[SPANS.length];

  LogPacker(ObjectLog log, ObjectLog.Deps deps, LogDirectory directory) {
    this.log = log;
    this.deps = deps;
    this.directory = directory;
  }

  /// Starts the largest pack that the object `sequence` completes, if there is one.
  void onAcknowledged(long sequence, String key, byte[] content) {
    if (content.length <= MAX_BYTES / SPANS[0]) {
      // Downloading each object again would double the requests of small writes.
      deps.packingCache().put(key, LogObject.decode(key, sequence, content).records());
    }
    int span = 0;
    for (int level = 0; level < SPANS.length; level++) {
      bytes[level] += content.length;
      if ((sequence + 1) % SPANS[level] == 0) {
        span = bytes[level] <= MAX_BYTES ? SPANS[level] : span;
        bytes[level] = 0;
      }
    }
    if (span > 0) {
      long first = sequence + 1 - span;
      deps.budget()
          .whenAllowed(() -> Tasks.tryExecute(deps.packing(), () -> tryPack(first, sequence)));
    }
  }

  /// Blocks.
  private void tryPack(long from, long last) {
    long first = Math.max(from, log.manifest().start());
    if (first >= last || log.isClosed()) {
      return;
    }
    try {
      List<WalRecord> records = read(first, last);
      if (!records.isEmpty()) {
        Pack pack = directory.writePack(log.manifest().epoch(), records);
        log.packs().add(pack).forEach(directory::delete);
      }
    } catch (DbException e) {
      // A truncation may have overtaken the pack.
      if (first >= log.manifest().start() && !log.isClosed()) {
        LOG.atWarn()
            .addKeyValue("pchannel", log.pchannel())
            .log("failed to pack WAL objects: {}", e.getMessage());
      }
    }
  }

  /// Returns no records if they are too large, as those of the previous writer can be.
  private List<WalRecord> read(long first, long last) {
    List<WalRecord> records = new ArrayList<>();

    try (WalReader reader =
        new ObjectLogReader(log, directory, deps.packingCache(), LogObject.idOf(first, 0), last)) {
      long total = 0;
      while (total <= MAX_BYTES) {
        List<WalRecord> batch = reader.readBatch(/* maxBytes= */ 1 << 20);
        if (batch.isEmpty()) {
          return records;
        }
        records.addAll(batch);
        total += batch.stream().mapToLong(WalRecord::length).sum();
      }
    }
    return List.of();
  }
}
