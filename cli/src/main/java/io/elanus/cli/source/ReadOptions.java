package io.elanus.cli.source;

import java.nio.charset.Charset;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The user's choices for CSV and text files. What is null is detected, except for the encoding.
///
/// @param delimiter the separator of values
/// @param quoted whether values can be enclosed in double quotes; null assumes so, but rejects
///   tab-separated values that look as if a stray quote had joined several rows
/// @param hasHeader whether the first row names the columns
/// @param skippedLines the number of lines before the first row
/// @param skippedFooter the number of rows after the last one; null rejects one that looks like a
///   total or a note
/// @param fillsShortRows whether the values that a row lacks are null, and not an error
public record ReadOptions(
    @Nullable Character delimiter,
    @Nullable Boolean quoted,
    @Nullable Boolean hasHeader,
    @Nullable Charset encoding,
    @Nullable Integer skippedLines,
    @Nullable Integer skippedFooter,
    @Nullable DecimalMark decimalMark,
    boolean fillsShortRows) {
  boolean needsCsv() {
    return fillsShortRows
        || Stream.of(delimiter, quoted, hasHeader, skippedLines, skippedFooter, decimalMark)
            .anyMatch(Objects::nonNull);
  }
}
