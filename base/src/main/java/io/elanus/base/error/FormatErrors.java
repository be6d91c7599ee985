package io.elanus.base.error;

/// Creates the errors for stored data in an unsupported format.
public final class FormatErrors {
  private FormatErrors() {}

  /// Returns the non-retriable `OPERATION_UNSUPPORTED` error for data that a newer release wrote.
  /// Such data must not be treated as corrupt.
  ///
  /// @param object the name of the file or key
  /// @param found the format version of the data
  /// @param supported the highest format version that this build reads
  public static DbException versionTooNew(String object, long found, long supported) {
    return DbException.withMessageSuffix(
        ErrorCode.OPERATION_UNSUPPORTED,
        object
            + " has format version "
            + found
            + ", this version reads up to "
            + supported
            + "; start it with the newer version that wrote it");
  }

  /// Like [#versionTooNew], for data that predates the first supported format.
  ///
  /// @param finding what was found, as a clause
  public static DbException tooOld(String finding) {
    return DbException.withExactMessage(
        ErrorCode.OPERATION_UNSUPPORTED,
        finding
            + ", which only development builds before the first release can read. The data is intact;"
            + " start the build that last used it, and copy the collections to a new server with"
            + " 'elanus migrate', or with 'elanus export' and 'elanus import'");
  }
}
