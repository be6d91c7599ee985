package io.elanus.server.management;

import io.elanus.base.id.CollectionId;
import io.elanus.role.proxy.usage.Tally;
import io.elanus.role.proxy.usage.Tally.Measure;
import io.elanus.role.proxy.usage.Tally.Total;
import io.elanus.role.proxy.usage.UsageLedger;
import io.elanus.role.proxy.usage.UsageTable.Export;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.NodeService.CollectionSize;
import io.elanus.wire.service.NodeService.Identify;
import io.elanus.wire.service.NodeService.Identities;
import java.math.BigDecimal;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/// The series of one scrape that name collections and users, in the Prometheus text format. Where
/// Milvus has these labels on a series, they replace the total that anonymous scrapers get.
///
/// Confined to the caller.
final class UsageSeries {
  /// Bounds the series of the busiest collections, or users, whatever their names and operations.
  private static final long MAX_BYTES = 1 << 20;

  /// An upper bound of a line without the labels of its collection or user.
  private static final int LINE_BYTES = 130;

  /// No name contains parentheses. An empty label would make the rest the same series as the total,
  /// which would then jump whenever a scrape cannot be authenticated.
  private static final String REST = "(other)";

  private static final double[] BOUNDS_NANOS = UsageLedger.latencyBoundsNanos();

  private final Map<String, StringBuilder> families = new TreeMap<>();
  private final String node;

  /// Exports the pending usage of `ledger`.
  ///
  /// @param lookup names the candidates of the ledger's tables, or is null if there was none yet
  /// @param withSizes whether to include the sizes that `lookup` has found
  UsageSeries(
      UsageLedger ledger, long nodeId, UsageReports.@Nullable Lookup lookup, boolean withSizes) {
    this.node = label("node_id", Long.toString(nodeId)) + ",";
    Map<CollectionId, String> collections = new LinkedHashMap<>();
    Map<String, String> users = new LinkedHashMap<>();
    Set<CollectionId> droppedCollections = new HashSet<>();
    Set<String> droppedUsers = new HashSet<>();
    if (lookup != null) {
      Identify asked = lookup.asked();
      Identities found = lookup.found();
      found
          .collections()
          .forEach(each -> collections.put(each.id(), labels(each.database(), each.name())));
      found.users().forEach(user -> users.put(user, label("username", user)));
      droppedCollections.addAll(asked.collections());
      droppedCollections.removeAll(collections.keySet());
      droppedUsers.addAll(asked.users());
      droppedUsers.removeAll(users.keySet());
      if (withSizes && asked.withSizes()) {
        addSizes(found);
      }
    }
    add(
        ledger
            .collections()
            .export(collections, droppedCollections, UsageSeries::sizeBytes, MAX_BYTES),
        labels(REST, REST),
        this::addCollection);
    add(
        ledger.users().export(users, droppedUsers, UsageSeries::sizeBytes, MAX_BYTES),
        label("username", REST),
        this::addUser);
  }

  /// Returns `page` with these series instead of its own of the same names.
  String mergeInto(String page) {
    StringBuilder out = new StringBuilder();
    page.lines().filter(line -> !isReplaced(line)).forEach(line -> out.append(line).append('\n'));
    families.values().forEach(out::append);
    return out.toString();
  }

  private boolean isReplaced(String line) {
    int start = line.startsWith("# ") ? "# TYPE ".length() : 0;
    int end = start;
    while (end < line.length() && line.charAt(end) != '{' && line.charAt(end) != ' ') {
      end++;
    }
    String name = line.substring(start, end);
    return families.containsKey(name)
        || ((name.endsWith("_bucket") || name.endsWith("_sum") || name.endsWith("_count"))
            && families.containsKey(name.substring(0, name.lastIndexOf('_'))));
  }

  private static long sizeBytes(String labels, Tally counters) {
    long lines = Total.values().length;
    for (Operation operation : counters.operations()) {
      lines += isReadOrWrite(operation) ? 8 + BOUNDS_NANOS.length : 4;
    }
    return lines * (LINE_BYTES + labels.length());
  }

  private static boolean isReadOrWrite(Operation operation) {
    return UsageLedger.READS.contains(operation) || UsageLedger.WRITES.contains(operation);
  }

  private static void add(Export export, String restLabels, BiConsumer<String, Tally> add) {
    export.busiest().forEach(series -> add.accept(series.labels(), series.counters()));
    add.accept(restLabels, export.rest());
  }

  private void addUser(String labels, Tally usage) {
    counter("milvus_proxy_user_rpc_count", node + labels, usage.get(Total.REQUESTS));
    counter("elanus_user_errors_total", labels, usage.get(Total.ERRORS));
    counter("elanus_user_latency_seconds_total", labels, usage.get(Total.LATENCY) / 1e9);
    counter("elanus_user_cpu_seconds_total", labels, usage.get(Total.CPU) / 1e9);
  }

  private void addCollection(String labels, Tally usage) {
    counter("elanus_collection_cpu_seconds_total", labels, usage.get(Total.CPU) / 1e9);
    for (Operation operation : usage.operations()) {
      long succeeded = usage.get(operation, Measure.SUCCEEDED);
      long failed = usage.get(operation, Measure.FAILED);
      long rejected = usage.get(operation, Measure.REJECTED);
      String call = node + labels + "," + label("function_name", operation.wireName()) + ",";
      String requests = "milvus_proxy_req_count";
      counter(requests, call + label("status", "total"), succeeded + failed + rejected);
      counter(requests, call + label("status", "success"), succeeded);
      counter(requests, call + label("status", "fail"), failed);
      counter(requests, call + label("status", "rejected"), rejected);
      if (isReadOrWrite(operation)) {
        addReadOrWrite(node + labels, usage, operation);
      }
    }
  }

  private void addReadOrWrite(String labels, Tally usage, Operation operation) {
    String type = operation.name().toLowerCase(Locale.ROOT);
    boolean isWrite = UsageLedger.WRITES.contains(operation);
    if (isWrite || operation == Operation.SEARCH) {
      counter(
          "milvus_proxy_" + type + "_vectors_count", labels, usage.get(operation, Measure.ROWS));
    }
    String name = isWrite ? "milvus_proxy_mutation_latency" : "milvus_proxy_sq_latency";
    String typed = labels + "," + label(isWrite ? "msg_type" : "query_type", type);
    StringBuilder out = family(name, "histogram");
    long count = 0;
    for (int i = 0; i <= BOUNDS_NANOS.length; i++) {
      count += usage.bucket(operation, i);
      String bound =
          i == BOUNDS_NANOS.length
              ? "+Inf"
              : BigDecimal.valueOf(BOUNDS_NANOS[i] / 1e6).stripTrailingZeros().toPlainString();
      line(out, name + "_bucket", typed + "," + label("le", bound), count);
    }
    line(out, name + "_count", typed, count);
    line(out, name + "_sum", typed, usage.get(operation, Measure.LATENCY) / 1e6);
  }

  private void addSizes(Identities found) {
    long rows = found.totalRows();
    long bytes = found.totalBytes();
    for (CollectionSize each : found.largest()) {
      addSize(
          each.id().toString(), labels(each.database(), each.name()), each.rows(), each.bytes());
      rows -= each.rows();
      bytes -= each.bytes();
    }
    addSize(REST, labels(REST, REST), rows, bytes);
  }

  private void addSize(String id, String names, long rows, long bytes) {
    String labels =
        node
            + String.join(
                ",", names, label("collection_id", id), label("segment_state", "Flushed"));
    gauge("milvus_datacoord_stored_rows_num", labels, rows);
    gauge("milvus_datacoord_stored_binlog_size", labels, bytes);
  }

  private void counter(String name, String labels, Number value) {
    line(family(name, "counter"), name, labels, value);
  }

  private void gauge(String name, String labels, Number value) {
    line(family(name, "gauge"), name, labels, value);
  }

  private StringBuilder family(String name, String type) {
    return families.computeIfAbsent(
        name, _ -> new StringBuilder("# TYPE " + name + " " + type + "\n"));
  }

  private static void line(StringBuilder out, String name, String labels, Number value) {
    out.append(name).append('{').append(labels).append("} ").append(value).append('\n');
  }

  private static String labels(String database, String collection) {
    return label("db_name", database) + "," + label("collection_name", collection);
  }

  private static String label(String name, String value) {
    String escaped = value.replace("\\", "\\\\").replace("\"", "\\\"").replace("\n", "\\n");
    return name + "=\"" + escaped + "\"";
  }
}
