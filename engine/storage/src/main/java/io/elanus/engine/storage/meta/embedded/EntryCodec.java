package io.elanus.engine.storage.meta.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/// Encodes metadata entries as RocksDB keys and values.
///
/// An entry's key is `k` followed by the user key in UTF-8. The prefix `l` denotes an empty,
/// possibly stale marker that the key was written with a lease, and `m/` the store's revision,
/// digest and format version. An entry's value is little-endian:
///
/// | Bytes | Content |
/// | --- | --- |
/// | 0..7 | create revision |
/// | 8..15 | mod revision |
/// | 16..23 | lease id, or 0 |
/// | 24.. | user value |
final class EntryCodec {
  static final byte[] REVISION_KEY = "m/revision".getBytes(StandardCharsets.US_ASCII);
  static final byte[] FORMAT_KEY = "m/format".getBytes(StandardCharsets.US_ASCII);
  static final long FORMAT = 1;
  private static final byte USER_KEY_PREFIX = 'k';
  private static final byte LEASE_MARKER_PREFIX = 'l';
  private static final int HEADER_BYTES = 24;

  private EntryCodec() {}

  static byte[] encodeKey(String key) {
    return withPrefix(USER_KEY_PREFIX, key);
  }

  static byte[] leaseMarker(String key) {
    return withPrefix(LEASE_MARKER_PREFIX, key);
  }

  static byte[] leaseMarkersEnd() {
    return new byte[] {LEASE_MARKER_PREFIX + 1};
  }

  private static byte[] withPrefix(byte prefix, String key) {
    byte[] utf8 = key.getBytes(StandardCharsets.UTF_8);
    byte[] stored = new byte[utf8.length + 1];
    stored[0] = prefix;
    System.arraycopy(utf8, 0, stored, 1, utf8.length);
    return stored;
  }

  /// Returns the exclusive upper bound of all encoded user keys.
  static byte[] userKeysEnd() {
    return new byte[] {USER_KEY_PREFIX + 1};
  }

  static String decodeKey(byte[] stored) {
    return new String(stored, 1, stored.length - 1, StandardCharsets.UTF_8);
  }

  static byte[] encodeEntry(KeyValue entry) {
    return ByteBuffer.allocate(HEADER_BYTES + entry.value().length)
        .order(ByteOrder.LITTLE_ENDIAN)
        .putLong(entry.createRevision())
        .putLong(entry.modRevision())
        .putLong(entry.lease().value())
        .put(entry.value())
        .array();
  }

  static KeyValue decodeEntry(String key, byte[] stored) {
    if (stored.length < HEADER_BYTES) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "metadata entry " + key + " has " + stored.length + " bytes");
    }
    ByteBuffer in = ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN);
    long created = in.getLong();
    long modified = in.getLong();
    LeaseId lease = new LeaseId(in.getLong());
    byte[] value = new byte[in.remaining()];
    in.get(value);
    return new KeyValue(key, value, created, modified, lease);
  }

  static byte[] number(long value) {
    return ByteBuffer.allocate(8).order(ByteOrder.LITTLE_ENDIAN).putLong(value).array();
  }

  static long number(byte[] stored) {
    if (stored.length != 8) {
      throw DbException.withMessageSuffix(
          ErrorCode.DATA_INTEGRITY, "metadata number has " + stored.length + " bytes");
    }
    return ByteBuffer.wrap(stored).order(ByteOrder.LITTLE_ENDIAN).getLong();
  }
}
