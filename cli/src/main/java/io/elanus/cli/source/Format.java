package io.elanus.cli.source;

import java.nio.file.Path;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// The formats of input files, which are recognized by their extension.
enum Format {
  CSV,
  JSON,
  PARQUET,
  /// Plain text or Markdown, which is split into passages.
  TEXT;

  static final String EXTENSIONS =
      ".csv, .tsv, .jsonl, .ndjson, .json, .parquet, .txt, .md or .markdown";

  static @Nullable Format of(Path file) {
    return switch (extension(file)) {
      case "csv", "tsv" -> CSV;
      case "json", "jsonl", "ndjson" -> JSON;
      case "parquet" -> PARQUET;
      case "txt", "md", "markdown" -> TEXT;
      default -> null;
    };
  }

  static String extension(Path file) {
    String name = String.valueOf(file.getFileName()).toLowerCase(Locale.ROOT);
    return name.contains(".") ? name.substring(name.lastIndexOf('.') + 1) : "";
  }
}
