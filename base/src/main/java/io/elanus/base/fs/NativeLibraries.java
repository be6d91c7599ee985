package io.elanus.base.fs;

import io.elanus.base.error.DbException;

/// Explains why a native library cannot be loaded. Each library is extracted from its jar to the
/// temporary directory, and the dynamic linker's own message does not say what is wrong with it.
public final class NativeLibraries {
  private NativeLibraries() {}

  /// Returns the error, with the code UNEXPECTED, for a `library` whose loading threw `cause`.
  public static DbException loadFailure(String library, Throwable cause) {
    return DbException.unexpected(
        ("cannot load the native library of %s. The temporary directory %s must be writable and"
                + " not mounted noexec; set TMPDIR to another one, or java.io.tmpdir for an"
                + " embedded server (%s)")
            .formatted(
                library,
                System.getProperty("java.io.tmpdir"),
                cause.toString().lines().findFirst().orElse("")),
        cause);
  }
}
