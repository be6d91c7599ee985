package io.elanus.engine.segment.format;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.column.ColumnCodec;
import io.elanus.base.column.ContentSummary;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.memory.Crc32c;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectReader;
import io.elanus.engine.storage.object.ObjectStore;
import java.util.stream.IntStream;

/// A batch of deletes that is stored as one object.
///
/// Layout: magic `ELDL` i32, version i32, the keys as in [ColumnCodec], a timestamp i64 and a
/// partition i64 per key, and the CRC32C of all preceding bytes i32.
///
/// Immutable, provided that the arrays are not modified.
///
/// @param ticks the delete timestamp of each key
/// @param partitions the partition id of each delete, or [#ALL_PARTITIONS]
public record DeltaLog(PrimaryKeys keys, long[] ticks, long[] partitions) {
  private static final int MAGIC = 0x4C444C45; // "ELDL"
  private static final int VERSION = 1;

  /// The partition id of a delete that applies to every partition.
  public static final long ALL_PARTITIONS = -1;

  public DeltaLog {
    if (keys.size() != ticks.length || keys.size() != partitions.length) {
      throw new IllegalArgumentException(
          keys.size() + " keys, " + ticks.length + " ticks, " + partitions.length + " partitions");
    }
  }

  /// Returns the deletes whose timestamps are at most `ts`.
  public DeltaLog upTo(HybridTs ts) {
    int[] kept =
        IntStream.range(0, ticks.length)
            .filter(i -> ts.isAtLeast(new HybridTs(ticks[i])))
            .toArray();
    return new DeltaLog(
        keys.take(kept),
        IntStream.of(kept).mapToLong(i -> ticks[i]).toArray(),
        IntStream.of(kept).mapToLong(i -> partitions[i]).toArray());
  }

  /// Stores the deletes under `key`. Blocks on the object store.
  public ContentSummary write(ObjectStore store, String key) {
    // Only an initial capacity: the framing, plus an INT64 key, timestamp and partition per delete.
    ByteWriter out = new ByteWriter(32 + 24 * ticks.length);
    out.i32(MAGIC).i32(VERSION);
    ColumnCodec.write(keys, out);
    for (int i = 0; i < ticks.length; i++) {
      out.i64(ticks[i]).i64(partitions[i]);
    }
    out.i32(Crc32c.of(out.buffer(), 0, out.size()));
    store.put(key, out.toArray());
    return summary();
  }

  private ContentSummary summary() {
    HybridTs min = HybridTs.MAX;
    HybridTs max = HybridTs.ZERO;
    for (long tick : ticks) {
      min = HybridTs.min(min, new HybridTs(tick));
      max = HybridTs.max(max, new HybridTs(tick));
    }
    return new ContentSummary(ticks.length, ticks.length == 0 ? max : min, max);
  }

  /// Throws DATA_INTEGRITY unless this is the delta log that the metadata expects at `key`.
  public void checkMatches(String key, ContentSummary expected) {
    SegmentManifest.checkEqual(key, summary(), expected);
  }

  /// Reads a delta log. Blocks on the object store.
  ///
  /// @throws io.elanus.base.error.DbException SEGMENT_LOAD_FAILED if the object is missing,
  ///   DATA_INTEGRITY if it is corrupt, OPERATION_UNSUPPORTED if a newer version wrote it
  public static DeltaLog read(ObjectReader store, String key) {
    return decode(key, SegmentObjects.getOrFail(store, key));
  }

  static DeltaLog decode(String key, byte[] bytes) {
    // The last 4 bytes are the checksum. The body has at least 8: the magic and the version.
    int body = bytes.length - 4;
    if (body < 8 || new ByteReader(bytes, body, bytes.length).i32() != Crc32c.of(bytes, 0, body)) {
      throw SegmentManifest.corrupt(key, "checksum of the delta log does not match");
    }
    ByteReader in = new ByteReader(bytes, 0, body);
    if (in.i32() != MAGIC) {
      throw SegmentManifest.corrupt(key, "not a delta log");
    }
    SegmentManifest.checkVersion(key, in.i32(), VERSION);
    PrimaryKeys keys = ColumnCodec.readKeys(in);
    long[] ticks = new long[keys.size()];
    long[] partitions = new long[keys.size()];
    for (int i = 0; i < ticks.length; i++) {
      ticks[i] = in.i64();
      partitions[i] = in.i64();
    }
    return new DeltaLog(keys, ticks, partitions);
  }
}
