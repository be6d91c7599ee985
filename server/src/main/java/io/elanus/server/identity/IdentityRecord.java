package io.elanus.server.identity;

import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.wire.codec.WireJson;
import java.util.Optional;

/// The identity in the metadata store. Persisted as JSON.
///
/// @param generation the highest generation that the other stores can have
/// @param confirmed the last generation that reached both other stores, or 0 during adoption
/// @param keepsOrphans whether the metadata may have lost objects, which must then not be deleted
record IdentityRecord(long id, long generation, long confirmed, boolean keepsOrphans) {
  static final String KEY = "store/identity";

  /// Stands for metadata without an identity.
  static final IdentityRecord NONE = new IdentityRecord(0, 0, 0, /* keepsOrphans= */ false);

  static IdentityRecord of(Optional<KeyValue> entry) {
    return entry.map(found -> WireJson.read(found.value(), IdentityRecord.class)).orElse(NONE);
  }

  boolean exists() {
    return generation > 0;
  }

  boolean isAdopted() {
    return confirmed > 0;
  }

  StoreIdentity identity() {
    return new StoreIdentity(id, generation);
  }
}
