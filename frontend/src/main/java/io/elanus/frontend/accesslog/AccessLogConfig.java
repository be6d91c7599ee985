package io.elanus.frontend.accesslog;

import io.elanus.base.config.Key;
import java.time.Duration;

/// Settings of the access log.
public record AccessLogConfig(Output output, Formats formats) {

  /// The destination of the log and its rotation.
  public record Output(
      @Key(
              value = "proxy.accessLog.enable",
              empty = Key.Empty.REJECTED,
              defaultValue = "false",
              doc = "Whether to write an access log line for every client request.")
          boolean enabled,
      @Key(
              value = "proxy.accessLog.localPath",
              defaultValue = "/tmp/milvus_access",
              doc = "Directory of the access log.")
          String directory,
      @Key(
              value = "proxy.accessLog.filename",
              defaultValue = "",
              doc = "File name of the access log. If empty, lines go to standard output.")
          String fileName,
      @Key(
              value = "proxy.accessLog.maxSize",
              defaultValue = "64",
              unit = "MB",
              doc = "File size at which the access log is rotated.")
          int maxSizeMb,
      @Key(
              value = "proxy.accessLog.rotatedTime",
              min = "0",
              defaultValue = "0",
              unit = "s",
              doc = "File age at which the access log is rotated. 0 disables rotation by age.")
          Duration maxAge) {}

  /// The line formats and the methods that use them.
  public record Formats(
      @Key(
              value = "proxy.accessLog.formatters.base.format",
              defaultValue = BASE + COLLECTION + " [target: $target]" + PRINCIPAL,
              doc = "Default line format, with $placeholders.")
          String base,
      @Key(
              value = "proxy.accessLog.formatters.query.format",
              defaultValue =
                  BASE + TARGET + " [expr: $method_expr] [params: $query_params]" + PRINCIPAL,
              doc = "Line format for the query methods.")
          String query,
      @Key(
              value = "proxy.accessLog.formatters.query.methods",
              defaultValue =
                  "Query, Delete, /v2/vectordb/entities/query, /v2/vectordb/entities/get,"
                      + " /v2/vectordb/entities/delete, /v2/vectordb/entities/update",
              doc = "RPCs and REST routes that use the query format.")
          String queryMethods,
      @Key(
              value = "proxy.accessLog.formatters.search.format",
              defaultValue =
                  BASE
                      + TARGET
                      + " [expr: $method_expr] [nq: $nq] [params: $search_params]"
                      + PRINCIPAL,
              doc = "Line format for the search methods.")
          String search,
      @Key(
              value = "proxy.accessLog.formatters.search.methods",
              defaultValue =
                  "HybridSearch, Search, /v2/vectordb/entities/search,"
                      + " /v2/vectordb/entities/advanced_search,"
                      + " /v2/vectordb/entities/hybrid_search",
              doc = "RPCs and REST routes that use the search format.")
          String searchMethods) {
    private static final String BASE =
        "[$time_now] [ACCESS] <$user_name: $user_addr> $method_name [status: $method_status]"
            + " [code: $error_code] [sdk: $sdk_version] [msg: $error_msg] [traceID: $trace_id]"
            + " [timeCost: $time_cost]";
    private static final String COLLECTION =
        " [database: $database_name] [collection: $collection_name]";
    private static final String TARGET = COLLECTION + " [partitions: $partition_name]";
    private static final String PRINCIPAL = " [principal: $principal] [skipRls: $skip_rls]";
  }
}
