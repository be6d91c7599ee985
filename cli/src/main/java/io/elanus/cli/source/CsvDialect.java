package io.elanus.cli.source;

import org.jspecify.annotations.Nullable;

/// The user's choices for CSV files. What is not chosen is detected.
///
/// @param delimiter the separator of values, or null for the most frequent one in the header
/// @param quoted whether values can be enclosed in double quotes; null assumes so, but rejects
///   tab-separated values that look as if a stray quote had joined several rows
public record CsvDialect(@Nullable Character delimiter, @Nullable Boolean quoted) {
  public static final CsvDialect DETECTED =
      new CsvDialect(/* delimiter= */ null, /* quoted= */ null);
}
