package io.elanus.frontend.accesslog;

import io.elanus.base.config.Key;
import java.time.Duration;

/// The access log.
///
/// Immutable.
public record AccessLogConfig(Output output, Formats formats) {

  /// Whether there is one, and where.
  public record Output(
      @Key(
              value = "proxy.accessLog.enable",
              defaultValue = "false",
              doc = "Whether every request of a client gets a line in the access log.")
          boolean enabled,
      @Key(
              value = "proxy.accessLog.localPath",
              defaultValue = "/tmp/milvus_access",
              doc = "Folder of the access log.")
          String directory,
      @Key(
              value = "proxy.accessLog.filename",
              defaultValue = "",
              doc = "Name of the file of the access log; empty: lines go to the standard output.")
          String fileName,
      @Key(
              value = "proxy.accessLog.maxSize",
              defaultValue = "64",
              unit = "MB",
              doc = "Size at which the access log begins a new file.")
          int maxSizeMb,
      @Key(
              value = "proxy.accessLog.rotatedTime",
              min = "0",
              defaultValue = "0",
              unit = "s",
              doc = "Age at which the access log begins a new file; 0: at no age.")
          Duration maxAge) {}

  /// What lines look like.
  public record Formats(
      @Key(
              value = "proxy.accessLog.formatters.base.format",
              defaultValue = BASE,
              doc = "Format of a line, with $placeholders.")
          String base,
      @Key(
              value = "proxy.accessLog.formatters.query.format",
              defaultValue = BASE + TARGET + " [expr: $method_expr] [params: $query_params]",
              doc = "Format of the lines of the methods below.")
          String query,
      @Key(
              value = "proxy.accessLog.formatters.query.methods",
              defaultValue =
                  "Query, Delete, /v2/vectordb/entities/query, /v2/vectordb/entities/get,"
                      + " /v2/vectordb/entities/delete",
              doc = "RPCs and REST routes that have the format of queries.")
          String queryMethods,
      @Key(
              value = "proxy.accessLog.formatters.search.format",
              defaultValue =
                  BASE + TARGET + " [expr: $method_expr] [nq: $nq] [params: $search_params]",
              doc = "Format of the lines of the methods below.")
          String search,
      @Key(
              value = "proxy.accessLog.formatters.search.methods",
              defaultValue =
                  "HybridSearch, Search, /v2/vectordb/entities/search,"
                      + " /v2/vectordb/entities/advanced_search,"
                      + " /v2/vectordb/entities/hybrid_search",
              doc = "RPCs and REST routes that have the format of searches.")
          String searchMethods) {
    private static final String BASE =
        "[$time_now] [ACCESS] <$user_name: $user_addr> $method_name [status: $method_status]"
            + " [code: $error_code] [sdk: $sdk_version] [msg: $error_msg] [traceID: $trace_id]"
            + " [timeCost: $time_cost]";
    private static final String TARGET =
        " [database: $database_name] [collection: $collection_name] [partitions: $partition_name]";
  }
}
