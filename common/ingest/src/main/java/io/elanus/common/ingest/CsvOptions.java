package io.elanus.common.ingest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Map;

/// What the CSV files of an import look like: what stands between values, and which text of a
/// nullable field is null.
///
/// Immutable.
public record CsvOptions(char separator, String nullText) {
  private static final String ILLEGAL_SEPARATORS = "\0\n\r\"\uFFFD";

  /// From the options `sep` and `nullkey` of an import; error 2100 for a separator that can't be
  /// one.
  public static CsvOptions of(Map<String, String> options) {
    String separator = options.getOrDefault("sep", "");
    if (separator.isEmpty()) {
      separator = ",";
    }
    if (ILLEGAL_SEPARATORS.indexOf(separator.charAt(0)) >= 0 || separator.length() > 1) {
      throw DbException.of(ErrorCode.IMPORT_FAILED, "unsupported csv separator: " + separator);
    }
    return new CsvOptions(separator.charAt(0), options.getOrDefault("nullkey", ""));
  }
}
