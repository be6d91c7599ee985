package io.elanus.engine.log;

import io.elanus.base.id.MessageId;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// A record returned by a [WalReader]. Its payload is `length` bytes of `buffer`, starting at
/// `offset`. The buffer may be shared with other records; it is never reused and must not be
/// modified.
public record WalRecord(MessageId id, byte[] buffer, int offset, int length) {
  /// Returns a copy of the payload.
  public byte[] payload() {
    return Arrays.copyOfRange(buffer, offset, offset + length);
  }

  /// Returns a read-only view of the payload.
  public ByteBuffer view() {
    return ByteBuffer.wrap(buffer, offset, length).slice().asReadOnlyBuffer();
  }
}
