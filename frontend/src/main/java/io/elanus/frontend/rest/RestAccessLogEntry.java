package io.elanus.frontend.rest;

import io.elanus.base.error.ErrorType;
import io.elanus.base.time.Clock;
import io.elanus.frontend.accesslog.AccessLog;
import io.elanus.frontend.accesslog.AccessLogEntry;
import io.elanus.frontend.rest.convert.JsonMembers;
import io.elanus.frontend.rest.convert.RestCall;
import io.elanus.wire.http.HttpCall;
import io.elanus.wire.http.HttpReply;
import io.elanus.wire.status.WireStatus;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Collects the access log entry of one REST call.
///
/// Not thread-safe; may be handed from one thread to another.
final class RestAccessLogEntry {
  private final AccessLog log;
  private final Clock clock;
  private final HttpCall call;
  private final long startedMs;
  private final long startedNanos;
  private volatile Map<String, String> fields = Map.of();

  RestAccessLogEntry(AccessLog log, Clock clock, HttpCall call) {
    this.log = log;
    this.clock = clock;
    this.call = call;
    this.startedMs = clock.wallMs();
    this.startedNanos = clock.nanoTime();
  }

  /// Copies the loggable fields and returns its argument, which is not retained because the body
  /// can be large.
  RestCall captureFields(RestCall parsed) {
    if (log.isEnabled()) {
      fields = fields(parsed);
    }
    return parsed;
  }

  /// Writes the entry.
  ///
  /// @param body the response body, with `code` and `message` if the call failed
  void finish(HttpReply reply, @Nullable Throwable failure, ObjectNode body) {
    boolean success = failure == null;
    if (!log.isEnabled()) {
      return;
    }
    String address = call.header(HttpCall.CLIENT);
    log.write(
        new AccessLogEntry(
            call.path(),
            new AccessLogEntry.Client(
                RestAuthenticator.claimedUser(call),
                address == null ? "" : address,
                "Restful",
                call.context().requestId()),
            new AccessLogEntry.Outcome(
                success
                    ? "Successful"
                    : reply.status() == 200 ? "Failed" : "HttpError" + reply.status(),
                success ? 0 : body.get("code").intValue(),
                JsonMembers.getString(body, "message", ""),
                failure != null && WireStatus.classify(failure).type() == ErrorType.INPUT,
                reply.body().length),
            startedMs,
            clock.nanoTime() - startedNanos,
            name -> fields.getOrDefault(name, "")));
  }

  /// Returns the loggable members under their protobuf field names, by which [AccessLog] looks them
  /// up.
  private static Map<String, String> fields(RestCall call) {
    JsonNode data = call.body().get("data");
    return Map.of(
        "db_name", call.database(),
        "collection_name", call.getString("collectionName", ""),
        "partition_name", call.getString("partitionName", ""),
        "partition_names", call.getString("partitionNames", ""),
        "expr", call.getString("filter", ""),
        "output_fields", call.getString("outputFields", ""),
        "consistency_level", call.getString("consistencyLevel", ""),
        "search_params", call.getString("searchParams", ""),
        "partial_update", call.getString("partialUpdate", ""),
        "nq", data != null && data.isArray() ? Integer.toString(data.size()) : "");
  }
}
