package io.elanus.server.identity;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The identity in the metadata store. Persisted as JSON.
///
/// @param generation the highest generation that the other stores can have
/// @param confirmed the last generation that reached both other stores, or 0 during adoption
/// @param keepsOrphans whether the metadata may have lost objects, which must then not be deleted
/// @param version the [ClusterVersion]
record IdentityRecord(long id, long generation, long confirmed, boolean keepsOrphans, int version) {
  static final String KEY = "store/identity";

  /// Stands for metadata without an identity.
  static final IdentityRecord NONE =
      new IdentityRecord(0, 0, 0, /* keepsOrphans= */ false, ClusterVersion.INITIAL);

  /// The stored form after the initial version. The builds of that version check no version, but
  /// they refuse to start, and print `id`, if it is not a number.
  private record Envelope(String id, @Nullable IdentityRecord record) {}

  IdentityRecord {
    version = Math.max(version, ClusterVersion.INITIAL); // Absent from older records.
  }

  static IdentityRecord of(Optional<KeyValue> entry) {
    return entry.map(found -> decode(found.value())).orElse(NONE);
  }

  private static IdentityRecord decode(byte[] json) {
    IdentityRecord wrapped = WireJson.read(json, Envelope.class).record();
    return wrapped != null ? wrapped : WireJson.read(json, IdentityRecord.class);
  }

  byte[] encode() {
    return WireJson.write(
        version == ClusterVersion.INITIAL
            ? this
            : new Envelope("cluster version " + version + " requires a newer release", this));
  }

  IdentityRecord requireSupported(int maxVersion) {
    if (version > maxVersion) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "the data has cluster version %d, but this process supports only %d; start a newer release, without elanus.cluster.maxVersion"
              .formatted(version, maxVersion));
    }
    return this;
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
