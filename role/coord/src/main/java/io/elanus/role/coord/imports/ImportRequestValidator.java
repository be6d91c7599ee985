package io.elanus.role.coord.imports;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.common.ingest.CsvOptions;
import io.elanus.common.ingest.ImportFileFormat;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Validates the file list and the options of an import request, without reading the files.
///
/// Thread-safe.
public final class ImportRequestValidator {
  private static final Pattern DURATION_PART =
      Pattern.compile("(\\d+(?:\\.\\d+)?)(ns|us|µs|ms|s|m|h)");

  static final String AUTO_COMMIT = "auto_commit";

  private static final int MAX_OPTIONS = 64;
  private static final int MAX_OPTIONS_CHARS = 8192;

  /// The limit of S3 on the length of a key.
  private static final int MAX_PATH_CHARS = 1024;

  /// Allows one NumPy file for each field of a wide schema.
  private static final int MAX_PATHS_PER_FILE = 1024;

  private ImportRequestValidator() {}

  static DbException rejection(String reason) {
    return DbException.withMessagePrefix(ErrorCode.IMPORT_FAILED, reason);
  }

  /// Validates a request.
  ///
  /// @param files the paths of each input: one row-based file, or one NumPy file per column
  /// @throws DbException PARAMETER_INVALID for an empty request, an invalid `auto_commit`, or paths
  ///   or options beyond their limits; IMPORT_FAILED for too many files or an unsupported file type
  ///   or option
  public static void validate(List<List<String>> files, Map<String, String> options, int maxFiles) {
    if (files.isEmpty() || files.stream().anyMatch(List::isEmpty)) {
      throw DbException.invalid("import request is empty");
    }
    if (files.size() > maxFiles) {
      throw rejection(
          "The max number of import files should not exceed "
              + maxFiles
              + ", but got "
              + files.size());
    }
    checkSize(files, options);
    options.keySet().forEach(ImportRequestValidator::checkSpelling);
    for (String kind : List.of("backup", "l0_import")) {
      if ("true".equalsIgnoreCase(options.get(kind))) {
        throw rejection("imports with option " + kind + " are not supported yet");
      }
    }
    // The file types and options are parsed only to reject invalid ones.
    files.forEach(ImportFileFormat::of);
    CsvOptions.of(options);
    String autoCommit = options.getOrDefault(AUTO_COMMIT, "true");
    if (!autoCommit.equalsIgnoreCase("true") && !autoCommit.equalsIgnoreCase("false")) {
      throw DbException.invalid("options.auto_commit must be one of \"true\" or \"false\"");
    }
    timeout(options);
  }

  /// Returns whether the client must commit a job with these options explicitly.
  public static boolean needsExplicitCommit(Map<String, String> options) {
    return "false".equalsIgnoreCase(options.get(AUTO_COMMIT));
  }

  /// Milvus's other options are accepted, but ignoring `autoCommit` would commit a staged job.
  private static void checkSpelling(String key) {
    for (String known : List.of(AUTO_COMMIT, "timeout", "sep", "nullkey")) {
      if (!key.equals(known)
          && key.replaceAll("[\\W_]", "").equalsIgnoreCase(known.replace("_", ""))) {
        throw DbException.invalid("unknown option " + key + "; did you mean " + known + "?");
      }
    }
  }

  private static void checkSize(List<List<String>> files, Map<String, String> options) {
    long chars =
        options.entrySet().stream()
            .mapToLong(option -> (long) option.getKey().length() + option.getValue().length())
            .sum();
    if (options.size() > MAX_OPTIONS || chars > MAX_OPTIONS_CHARS) {
      throw DbException.invalid(
          "an import has at most %d options with %d characters in total"
              .formatted(MAX_OPTIONS, MAX_OPTIONS_CHARS));
    }
    for (List<String> paths : files) {
      if (paths.size() > MAX_PATHS_PER_FILE) {
        throw DbException.outOfRange(
            "paths in a group of files", paths.size(), 1, MAX_PATHS_PER_FILE);
      }
      for (String path : paths) {
        if (path.length() > MAX_PATH_CHARS) {
          throw DbException.outOfRange(
              "length of an import path", path.length(), 1, MAX_PATH_CHARS);
        }
      }
    }
  }

  /// Parses the `timeout` option, a Go duration such as `300s` or `1h30m`. Returns zero if absent.
  static Duration timeout(Map<String, String> options) {
    String text = options.getOrDefault("timeout", "");
    Matcher part = DURATION_PART.matcher(text);
    double nanos = 0;
    int offset = 0;
    while (part.region(offset, text.length()).lookingAt()) {
      nanos += Double.parseDouble(part.group(1)) * unitNanos(part.group(2));
      offset = part.end();
    }
    if (offset < text.length()) {
      throw rejection("parse timeout failed, timeout=" + text);
    }
    return Duration.ofNanos((long) nanos);
  }

  private static double unitNanos(String unit) {
    return switch (unit) {
      case "ns" -> 1;
      case "us", "µs" -> 1e3;
      case "ms" -> 1e6;
      case "s" -> 1e9;
      case "m" -> 60e9;
      default -> 3600e9;
    };
  }
}
