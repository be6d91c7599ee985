package io.elanus.cli.source;

import com.github.luben.zstd.ZstdInputStream;
import io.elanus.base.fs.NativeLibraries;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.Locale;
import java.util.zip.GZIPInputStream;
import org.apache.commons.io.FilenameUtils;
import org.jspecify.annotations.Nullable;

/// The formats of tables, which are recognized by their extension.
enum Format {
  CSV,
  JSON,
  PARQUET;

  static @Nullable Format of(Path file) {
    return switch (extension(file)) {
      case "csv", "tsv", "psv", "tab" -> CSV;
      case "json", "jsonl", "ndjson", "jsonlines", "geojson" -> JSON;
      case "parquet", "pq" -> name(file).endsWith(extension(file)) ? PARQUET : null;
      default -> null;
    };
  }

  /// Returns the extension that precedes that of the compression, if there is one.
  static String extension(Path file) {
    return FilenameUtils.getExtension(name(file).replaceFirst("\\.(gz|zst)$", ""));
  }

  static boolean isCompressed(Path file) {
    return name(file).endsWith(".gz") || name(file).endsWith(".zst");
  }

  private static String name(Path file) {
    return String.valueOf(file.getFileName()).toLowerCase(Locale.ROOT);
  }

  /// Returns the content of `file`, given its `stored` bytes.
  static InputStream decompress(Path file, InputStream stored) throws IOException {
    if (name(file).endsWith(".gz")) {
      return new GZIPInputStream(stored, 1 << 16);
    }
    try {
      return name(file).endsWith(".zst") ? new ZstdInputStream(stored) : stored;
    } catch (LinkageError e) {
      throw NativeLibraries.loadFailure("Zstandard", e);
    }
  }
}
