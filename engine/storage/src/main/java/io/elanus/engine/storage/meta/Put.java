package io.elanus.engine.storage.meta;

/// A [Txn] operation that creates or replaces an entry.
///
/// @param value the bytes to store; not copied, so the caller must not modify them afterwards
/// @param lease the lease to attach the key to, or [LeaseId#NONE]
public record Put(String key, byte[] value, LeaseId lease) {
  public Put {
    MetaStoreKeys.validate(key);
  }

  public Put(String key, byte[] value) {
    this(key, value, LeaseId.NONE);
  }
}
