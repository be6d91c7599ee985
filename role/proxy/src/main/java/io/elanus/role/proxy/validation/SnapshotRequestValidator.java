package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.service.DdlRequest;
import java.time.Duration;

/// Validates the names and arguments of snapshot requests.
public final class SnapshotRequestValidator {
  private static final long MAX_PIN_SECONDS = Duration.ofDays(30).toSeconds();

  private SnapshotRequestValidator() {}

  /// Throws PARAMETER_INVALID or PARAMETER_MISSING if the request is malformed.
  public static void check(DdlRequest.Snapshots request) {
    switch (request) {
      case DdlRequest.CreateSnapshot create -> {
        NameValidator.checkIdentifier(create.name(), NameValidator.SNAPSHOT);
        NameValidator.checkCollection(create.collection());
      }
      case DdlRequest.DropSnapshot drop -> {
        NameValidator.checkIdentifier(drop.name(), NameValidator.SNAPSHOT);
        NameValidator.checkCollection(drop.collection());
      }
      case DdlRequest.PinSnapshotData pin -> check(pin);
      case DdlRequest.UnpinSnapshotData unpin -> {
        if (unpin.pinId() == 0) {
          throw DbException.missing("pin_id is required for unpin snapshot data");
        }
      }
      case DdlRequest.RestoreSnapshot restore -> {
        NameValidator.checkIdentifier(restore.name(), NameValidator.SNAPSHOT);
        NameValidator.checkCollection(restore.target());
      }
      case DdlRequest.RestoreExternalSnapshot restore ->
          NameValidator.checkCollection(restore.target());
    }
  }

  private static void check(DdlRequest.PinSnapshotData pin) {
    NameValidator.checkIdentifier(pin.name(), NameValidator.SNAPSHOT);
    if (pin.collection().isEmpty()) {
      throw DbException.missing("collection_name is required for pin snapshot data");
    }
    if (pin.ttlSeconds() < 0) {
      throw DbException.invalid("ttl_seconds must be non-negative");
    }
    if (pin.ttlSeconds() > MAX_PIN_SECONDS) {
      throw DbException.invalid("ttl_seconds exceeds maximum of " + MAX_PIN_SECONDS + " (30 days)");
    }
  }

  /// Throws UNIMPLEMENTED for a non-empty `external_spec`, which would select another object store.
  public static void rejectExternalSpec(String spec) {
    if (!spec.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.UNIMPLEMENTED, "external_spec is not supported yet");
    }
  }
}
