package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.KeyValue;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;
import org.rocksdb.RocksDB;
import org.rocksdb.RocksDBException;
import org.rocksdb.RocksIterator;
import org.rocksdb.WriteBatch;

/// Detects writes that are missing from the middle of a database's history. RocksDB does not notice
/// when one of its older log files is gone.
///
/// Every write stores the *digest*, the sum of a hash of each entry's key and revision. After the
/// loss of an earlier write, the entries no longer add up to it.
final class EntryDigest {
  private static final byte[] KEY = "m/digest".getBytes(StandardCharsets.US_ASCII);

  private EntryDigest() {}

  /// Returns the term that an entry adds to the digest, or 0 for null.
  static long of(@Nullable KeyValue entry) {
    if (entry == null) {
      return 0;
    }
    long hash = entry.modRevision() * 0x9E3779B97F4A7C15L + entry.key().hashCode();
    return hash ^ (hash >>> 29);
  }

  /// Reads all entries and returns their digest.
  static long compute(RocksDB db) throws RocksDBException {
    long digest = 0;
    try (RocksIterator entries = db.newIterator()) {
      byte[] end = EntryCodec.userKeysEnd();
      for (entries.seek(EntryCodec.encodeKey(""));
          entries.isValid() && entries.key()[0] < end[0];
          entries.next()) {
        digest += of(EntryCodec.decodeEntry(EntryCodec.decodeKey(entries.key()), entries.value()));
      }
      entries.status();
    }
    return digest;
  }

  /// Adds a new revision of the store and its digest to `batch`.
  static void put(WriteBatch batch, long revision, long digest) throws RocksDBException {
    batch.put(EntryCodec.REVISION_KEY, EntryCodec.number(revision));
    batch.put(KEY, EntryCodec.number(digest));
  }

  /// Returns whether writes are missing from a database whose entries have the given digest. One
  /// without a stored digest is empty, or has cluster version 1.
  static boolean hasLostWrites(RocksDB db, long digest) throws RocksDBException {
    byte[] stored = db.get(KEY);
    return stored != null && !Arrays.equals(EntryCodec.number(digest), stored);
  }
}
