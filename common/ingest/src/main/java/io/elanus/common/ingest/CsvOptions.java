package io.elanus.common.ingest;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.Map;

/// The CSV dialect of an import job.
///
/// @param separator the delimiter between values
/// @param nullText the string that represents null in a nullable field
public record CsvOptions(char separator, String nullText) {
  private static final String ILLEGAL_SEPARATORS = "\0\n\r\"\uFFFD";

  /// Parses the import options `sep` (default: comma) and `nullkey` (default: empty).
  ///
  /// @throws DbException `IMPORT_FAILED` if the separator is not a single permitted character
  public static CsvOptions of(Map<String, String> options) {
    String separator = options.getOrDefault("sep", "");
    if (separator.isEmpty()) {
      separator = ",";
    }
    if (ILLEGAL_SEPARATORS.indexOf(separator.charAt(0)) >= 0 || separator.length() > 1) {
      throw DbException.withMessagePrefix(
          ErrorCode.IMPORT_FAILED, "unsupported csv separator: " + separator);
    }
    return new CsvOptions(separator.charAt(0), options.getOrDefault("nullkey", ""));
  }
}
