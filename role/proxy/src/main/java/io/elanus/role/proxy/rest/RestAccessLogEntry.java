package io.elanus.role.proxy.rest;

import io.elanus.base.error.Blame;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.accesslog.AccessLog;
import io.elanus.role.proxy.accesslog.Request;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// One REST call as the access log sees it.
///
/// Thread-safe: one thread works on a call at a time.
final class RestAccessLogEntry {
  private final AccessLog log;
  private final Clock clock;
  private final HttpCall call;
  private final long startedMs;
  private final long startedNanos;
  private volatile Map<String, String> content = Map.of();

  RestAccessLogEntry(AccessLog log, Clock clock, HttpCall call) {
    this.log = log;
    this.clock = clock;
    this.call = call;
    this.startedMs = clock.wallMs();
    this.startedNanos = clock.nanoTime();
  }

  /// Remembers what the log may tell of the call, not the call: its rows can be large.
  RestCall parsed(RestCall parsed) {
    if (log.isOn()) {
      content = content(parsed);
    }
    return parsed;
  }

  /// @param answer the reply's body, with `code` and `message` for a failure
  void ended(HttpReply reply, @Nullable Throwable fault, ObjectNode answer) {
    boolean success = fault == null;
    if (!log.isOn()) {
      return;
    }
    String address = call.header(HttpCall.CLIENT);
    log.write(
        new Request(
            call.path(),
            new Request.Sender(
                RestLogin.claimedUser(call),
                address == null ? "" : address,
                "Restful",
                call.context().requestId()),
            new Request.End(
                success
                    ? "Successful"
                    : reply.status() == 200 ? "Failed" : "HttpError" + reply.status(),
                success ? 0 : answer.get("code").intValue(),
                RestCall.text(answer, "message", ""),
                fault != null && WireStatus.classify(fault).blame() == Blame.INPUT,
                reply.body().length),
            startedMs,
            clock.nanoTime() - startedNanos,
            name -> content.getOrDefault(name, "")));
  }

  private static Map<String, String> content(RestCall call) {
    JsonNode data = call.body().get("data");
    return Map.of(
        "db_name", call.database(),
        "collection_name", call.text("collectionName", ""),
        "partition_name", call.text("partitionName", ""),
        "partition_names", call.text("partitionNames", ""),
        "expr", call.text("filter", ""),
        "output_fields", call.text("outputFields", ""),
        "consistency_level", call.text("consistencyLevel", ""),
        "search_params", call.text("searchParams", ""),
        "partial_update", call.text("partialUpdate", ""),
        "nq", data != null && data.isArray() ? Integer.toString(data.size()) : "");
  }
}
