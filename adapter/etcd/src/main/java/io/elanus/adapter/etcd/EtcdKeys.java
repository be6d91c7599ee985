package io.elanus.adapter.etcd;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import io.etcd.jetcd.ByteSequence;
import java.nio.charset.StandardCharsets;

/// Maps metadata keys to etcd keys by prepending the root path and encoding them in UTF-8.
///
/// Immutable.
final class EtcdKeys {
  private final String root;
  private final int rootBytes;
  private final ByteSequence end;

  /// Creates a mapping under `root`, which must end with a slash.
  EtcdKeys(String root) {
    this.root = root;
    this.rootBytes = root.getBytes(StandardCharsets.UTF_8).length;
    // '0' is the character after '/', so this bounds all keys under the root.
    this.end = bytes(root.substring(0, root.length() - 1) + '0');
  }

  static ByteSequence bytes(String text) {
    return ByteSequence.from(text, StandardCharsets.UTF_8);
  }

  static ByteSequence bytes(byte[] value) {
    return ByteSequence.from(value);
  }

  ByteSequence encode(String key) {
    return bytes(root + key);
  }

  ByteSequence rangeStart(KeyRange range) {
    return encode(range.from());
  }

  /// Returns the exclusive upper bound of `range`.
  ByteSequence rangeEnd(KeyRange range) {
    String to = range.to();
    return to == null ? end : encode(to);
  }

  String decode(ByteSequence stored) {
    return stored.substring(rootBytes).toString(StandardCharsets.UTF_8);
  }

  KeyValue entry(io.etcd.jetcd.KeyValue stored) {
    return new KeyValue(
        decode(stored.getKey()),
        stored.getValue().getBytes(),
        stored.getCreateRevision(),
        stored.getModRevision(),
        new LeaseId(stored.getLease()));
  }
}
