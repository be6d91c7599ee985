package io.elanus.engine.storage.meta;

import java.util.Arrays;

/// An entry of the [MetaStore].
///
/// @param value the stored bytes, which must not be modified
/// @param createRevision the store revision at which the key was created
/// @param modRevision the store revision at which the key was last modified
/// @param lease the lease whose expiry deletes the key, or [LeaseId#NONE]
public record KeyValue(
    String key, byte[] value, long createRevision, long modRevision, LeaseId lease) {

  @Override
  public boolean equals(Object other) {
    return other instanceof KeyValue that
        && key.equals(that.key)
        && createRevision == that.createRevision
        && modRevision == that.modRevision
        && lease.equals(that.lease)
        && Arrays.equals(value, that.value);
  }

  @Override
  public int hashCode() {
    return 31 * key.hashCode() + Long.hashCode(modRevision);
  }

  @Override
  public String toString() {
    return key + "@" + modRevision + "[" + value.length + " bytes]";
  }
}
