package io.elanus.frontend.accesslog;

import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;

/// Formats completed requests as log lines, using the format configured for their method.
///
/// Thread-safe.
public final class AccessLog {
  /// An access log that discards all entries.
  public static final AccessLog DISABLED = new AccessLog();

  private static final String UNKNOWN = "Unknown";
  private static final DateTimeFormatter TIME =
      DateTimeFormatter.ofPattern("uuuu/MM/dd HH:mm:ss.SSS xxx", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private final boolean enabled;

  /// The format of the methods that have none in `byMethod`.
  private final AccessLogFormat base;

  private final Map<String, AccessLogFormat> byMethod = new TreeMap<>();
  private final Consumer<String> sink;

  private AccessLog() {
    this.enabled = false;
    this.base = AccessLogFormat.parse("");
    this.sink = _ -> {};
  }

  /// Creates an enabled access log.
  ///
  /// @param sink receives each line without a terminator; must be thread-safe and must not block
  public AccessLog(AccessLogConfig.Formats formats, Consumer<String> sink) {
    this.enabled = true;
    this.base = AccessLogFormat.parse(formats.base());
    this.sink = sink;
    addFormat(formats.query(), formats.queryMethods());
    addFormat(formats.search(), formats.searchMethods());
  }

  private void addFormat(String format, String methods) {
    AccessLogFormat parsed = AccessLogFormat.parse(format);
    for (String method : methods.split(",", -1)) {
      byMethod.put(method.strip(), parsed);
    }
  }

  /// Returns whether entries are recorded. If not, callers need not build them.
  public boolean isEnabled() {
    return enabled;
  }

  /// Formats `entry` on the calling thread and passes it to the sink.
  public void write(AccessLogEntry entry) {
    sink.accept(
        byMethod
            .getOrDefault(entry.method(), base)
            .format(placeholder -> resolve(placeholder, entry)));
  }

  private static String resolve(String placeholder, AccessLogEntry entry) {
    long endMs = entry.startedMs() + entry.durationNanos() / 1_000_000;
    return switch (placeholder) {
      case "method_name" -> entry.method();
      case "method_status" -> entry.outcome().status();
      case "error_code" -> Integer.toString(entry.outcome().code());
      case "error_msg" -> entry.outcome().message();
      case "error_type" ->
          entry.outcome().code() == 0
              ? ""
              : entry.outcome().inputError() ? "input_error" : "system_error";
      case "response_size" -> Integer.toString(entry.outcome().sizeBytes());
      case "user_name" -> orUnknown(entry.client().user());
      case "user_addr" -> orUnknown(entry.client().address());
      case "sdk_version" -> orUnknown(entry.client().sdk());
      case "trace_id" -> entry.client().requestId();
      case "time_start" -> TIME.format(Instant.ofEpochMilli(entry.startedMs()));
      case "time_now", "time_end" -> TIME.format(Instant.ofEpochMilli(endMs));
      case "time_cost" -> String.format(Locale.ROOT, "%.3fms", entry.durationNanos() / 1e6);
      case "database_name" -> orUnknown(entry.fields().apply("db_name"));
      case "collection_name" ->
          orUnknown(firstNonEmpty(entry, "collection_name", "collection_names"));
      case "target" -> entry.fields().apply(AccessLogEntry.TARGET);
      case "principal" -> {
        String named = entry.fields().apply(AccessLogEntry.PRINCIPAL);
        yield orUnknown(named.isEmpty() ? entry.client().user() : named);
      }
      case "skip_rls" ->
          Boolean.toString(entry.fields().apply(AccessLogEntry.SKIP_POLICIES).equals("true"));
      case "output_fields",
          "consistency_level",
          "nq",
          "search_params",
          "query_params",
          "partial_update" ->
          orUnknown(entry.fields().apply(placeholder));
      case "partition_name" -> orUnknown(firstNonEmpty(entry, "partition_name", "partition_names"));
      // The filter is called `dsl` in a search request and `expr` elsewhere.
      case "method_expr" -> orUnknown(firstNonEmpty(entry, "expr", "dsl"));
      default -> "$" + placeholder;
    };
  }

  private static String firstNonEmpty(AccessLogEntry entry, String name, String other) {
    String value = entry.fields().apply(name);
    return value.isEmpty() ? entry.fields().apply(other) : value;
  }

  private static String orUnknown(String value) {
    return value.isEmpty() ? UNKNOWN : value;
  }
}
