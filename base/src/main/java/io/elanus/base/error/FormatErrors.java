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

  /// Like [#versionTooNew], for data that must be converted before it can be used.
  ///
  /// @param data names the data, as the subject of a sentence
  /// @param remedy an instruction that leads to the conversion
  public static DbException tooOld(String data, String remedy) {
    return DbException.withExactMessage(
        ErrorCode.OPERATION_UNSUPPORTED,
        data
            + " has the format of an earlier build. Nothing was changed. To convert it, "
            + remedy
            + "; see docs/guides/deployment.md#conversion-of-earlier-formats");
  }
}
