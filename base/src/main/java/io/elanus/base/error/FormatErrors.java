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

  /// Like [#versionTooNew], for data below the minimum cluster version.
  ///
  /// @param data names the data, as the subject of a sentence
  /// @param access an instruction that makes the development build serve the data
  public static DbException tooOld(String data, String access) {
    return DbException.withExactMessage(
        ErrorCode.OPERATION_UNSUPPORTED,
        data
            + " was written by a development build, in a format that this version cannot read."
            + " Nothing was changed. To keep the rows, "
            + access
            + ", and run 'elanus export COLLECTION' for each collection. Then start this version on"
            + " empty storage, and run 'elanus import COLLECTION.parquet --collection COLLECTION';"
            + " see docs/guides/deployment.md#data-of-development-builds");
  }
}
