package io.elanus.role.proxy.validation;

import io.elanus.base.config.Booleans;
import io.elanus.base.error.DbException;
import io.elanus.wire.service.DdlRequest;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Rejects options that promise a protection that this server does not provide. Other unknown
/// options are stored without effect; see docs/reference/compatibility.md.
///
/// Thread-safe: stateless.
public final class UnsupportedOptionValidator {
  private UnsupportedOptionValidator() {}

  /// Checks every option that a DDL request sets, and throws PARAMETER_INVALID for an unsupported
  /// one. Removing an option is always allowed.
  public static void check(DdlRequest request) {
    switch (request) {
      case DdlRequest.CreateDatabase create -> check(create.properties());
      case DdlRequest.AlterDatabase alter -> check(alter.set());
      case DdlRequest.CreateCollection create -> {
        check(create.options().properties());
        create.schema().fields().forEach(field -> check(field.typeParams()));
        create.schema().structs().forEach(struct -> check(struct.typeParams()));
      }
      case DdlRequest.AlterCollection alter -> check(alter.set());
      case DdlRequest.AlterField alter -> check(alter.set());
      case DdlRequest.AddField add -> check(add.field().typeParams());
      case DdlRequest.AddFunctionField add -> check(add.field().typeParams());
      case DdlRequest.AddStruct add -> {
        check(add.struct().typeParams());
        add.members().forEach(member -> check(member.typeParams()));
      }
      case DdlRequest.CreateIndex create -> check(create.userParams());
      case DdlRequest.AlterIndex alter -> check(alter.set());
      case DdlRequest.Import job -> check(job.options());
      default -> {}
    }
  }

  /// Checks properties, type parameters or import options, and throws PARAMETER_INVALID for an
  /// unsupported one.
  public static void check(Map<String, String> options) {
    options.forEach((key, value) -> {
      String reason = rejectionReason(key.strip().toLowerCase(Locale.ROOT), value);
      if (reason != null) {
        // The value may be a secret, so it is not repeated.
        throw DbException.invalid("option " + key + " cannot be applied: " + reason);
      }
    });
  }

  /// Returns null if the option is acceptable. `ezk` is Milvus's import option for an encryption
  /// zone key.
  private static @Nullable String rejectionReason(String key, String value) {
    if (value.isEmpty() || (key.endsWith(".enabled") && Booleans.isFalse(value))) {
      return null;
    }
    if (key.startsWith("cipher.") || key.equals("ezk")) {
      return "encryption at rest is not supported; encrypt the volume or the bucket instead";
    }
    if (key.equals("namespace.enabled")) {
      return "namespaces are not supported; use a partition key";
    }
    if (key.startsWith("replicate.")) {
      return "write protection of a replication target by property is not supported";
    }
    if (key.startsWith("database.force.deny.") && Booleans.parse(value) == null) {
      return "expected true or false";
    }
    return null;
  }
}
