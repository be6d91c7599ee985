package io.elanus.cli.source;

import java.nio.charset.Charset;
import org.jspecify.annotations.Nullable;

/// The user's choices for CSV and text files. What is null is detected.
///
/// @param delimiter the separator of values
/// @param quoted whether values can be enclosed in double quotes; null assumes so, but rejects
///   tab-separated values that look as if a stray quote had joined several rows
/// @param hasHeader whether the first row names the columns
/// @param skippedLines the number of lines before the first row
/// @param rejectsTruncation whether a last row that seems to be cut off is invalid, because it
///   would replace a complete one
public record ReadOptions(
    @Nullable Character delimiter,
    @Nullable Boolean quoted,
    @Nullable Boolean hasHeader,
    @Nullable Charset encoding,
    @Nullable Integer skippedLines,
    boolean rejectsTruncation) {
  boolean needsCsv() {
    return delimiter != null || quoted != null || hasHeader != null || skippedLines != null;
  }
}
