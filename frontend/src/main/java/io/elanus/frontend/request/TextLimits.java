package io.elanus.frontend.request;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorText;

/// Limits the names and options of one request while it is decoded. Unlike rows and filters, they
/// are copied into error messages, cache keys and internal calls without a memory reservation.
///
/// The limits are far above those of valid names, so a name that is merely too long still gets the
/// error that Milvus reports for it. Lengths are in bytes for gRPC and in characters for REST.
///
/// Not thread-safe.
public final class TextLimits {
  /// Maximum length of a name.
  public static final int MAX_NAME_LENGTH = 1 << 16;

  /// Maximum length of all names and options together.
  public static final int MAX_TOTAL_LENGTH = 4 << 20;

  private long total;

  /// Counts a name, or throws PARAMETER_INVALID if it exceeds a limit.
  public void addName(String field, int length) {
    if (length > MAX_NAME_LENGTH) {
      throw DbException.invalid(
          "the length of " + ErrorText.abbreviate(field) + " exceeds the limit for any name",
          "at most " + MAX_NAME_LENGTH,
          length);
    }
    addOption(field, length);
  }

  /// Counts a parameter, property or description, or throws PARAMETER_INVALID if the request
  /// exceeds its limit.
  public void addOption(String field, int length) {
    total += length;
    if (total > MAX_TOTAL_LENGTH) {
      throw DbException.invalid(
          "the total length of the names and options in the request exceeds the limit at "
              + ErrorText.abbreviate(field),
          "at most " + MAX_TOTAL_LENGTH,
          total);
    }
  }
}
