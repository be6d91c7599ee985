package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.util.Optional;

/// The identity in the metadata store. Persisted as JSON.
///
/// @param generation the highest generation that the other stores can have
/// @param confirmed the last generation that reached both other stores, or 0 before the first one
///   has
/// @param keepsOrphans whether the metadata may have lost objects, which must then not be deleted
/// @param version the [ClusterVersion]
record IdentityRecord(long id, long generation, long confirmed, boolean keepsOrphans, int version) {
  static final String KEY = "store/identity";

  /// Stands for metadata without an identity.
  static final IdentityRecord NONE =
      new IdentityRecord(0, 0, 0, /* keepsOrphans= */ false, ClusterVersion.MINIMUM);

  /// The member that every version of the record has, and that is checked before the others.
  private record Header(int version) {}

  /// Throws OPERATION_UNSUPPORTED if the entry is below [ClusterVersion#MINIMUM].
  static IdentityRecord of(Optional<KeyValue> entry) {
    return entry.isEmpty() ? NONE : StoreCheck.decode(() -> decode(entry.get().value()));
  }

  /// Like [#of], for the value of the entry.
  static IdentityRecord decode(byte[] value) {
    if (WireJson.read(value, Header.class).version() < ClusterVersion.MINIMUM) {
      throw FormatErrors.tooOld(
          "the metadata", "stop all processes and start those of this version");
    }
    return WireJson.read(value, IdentityRecord.class);
  }

  byte[] encode() {
    return WireJson.write(this);
  }

  IdentityRecord requireSupported(int maxVersion) {
    if (version > maxVersion) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "the data has cluster version %d, but this process supports only %d; start a newer release"
              .formatted(version, maxVersion));
    }
    return this;
  }

  boolean exists() {
    return generation > 0;
  }

  boolean isConfirmed() {
    return confirmed > 0;
  }

  /// Returns a confirmed record. The first checkpoint of a cluster precedes its first confirmation.
  IdentityRecord orConfirmed() {
    return isConfirmed()
        ? this
        : new IdentityRecord(id, generation, generation, keepsOrphans, version);
  }

  StoreIdentity identity() {
    return new StoreIdentity(id, generation);
  }
}
