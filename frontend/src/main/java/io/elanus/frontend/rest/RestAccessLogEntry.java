package io.elanus.frontend.rest;

import io.elanus.base.error.ErrorText;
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
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

/// Collects the access log entry of one REST call.
///
/// Not thread-safe; may be handed from one thread to another.
final class RestAccessLogEntry {
  /// The members that name an object. None of them holds a secret.
  private static final Pattern NAMING_MEMBER =
      Pattern.compile(
          "(?!(dbName|collectionName)$)(.*Names?|name|objectType|privileges?|(collection|job)I[dD])");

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
                messageOf(failure, body),
                failure != null && WireStatus.classify(failure).type() == ErrorType.INPUT,
                reply.body().length),
            startedMs,
            clock.nanoTime() - startedNanos,
            name -> fields.getOrDefault(name, "")));
  }

  /// The parser's message quotes the body, which can have a password.
  private static String messageOf(@Nullable Throwable failure, ObjectNode body) {
    return failure != null && WireStatus.classify(failure).getCause() instanceof JacksonException
        ? "the request body is not valid JSON"
        : JsonMembers.getString(body, "message", "");
  }

  private static String targetsOf(RestCall call) {
    return call.body().properties().stream()
        .map(Map.Entry::getKey)
        .filter(key -> NAMING_MEMBER.matcher(key).matches() && !call.getString(key, "").isEmpty())
        .map(key -> key + "=" + ErrorText.abbreviate(call.getString(key, "")))
        .collect(Collectors.joining(" "));
  }

  /// Returns the loggable members under their protobuf field names, by which [AccessLog] looks them
  /// up.
  private static Map<String, String> fields(RestCall call) {
    JsonNode data = call.body().get("data");
    return Map.ofEntries(
        Map.entry("db_name", call.database()),
        Map.entry("collection_name", call.getString("collectionName", "")),
        Map.entry("partition_name", call.getString("partitionName", "")),
        Map.entry("partition_names", call.getString("partitionNames", "")),
        Map.entry("expr", call.getString("filter", "")),
        Map.entry("output_fields", call.getString("outputFields", "")),
        Map.entry("consistency_level", call.getString("consistencyLevel", "")),
        Map.entry("search_params", call.getString("searchParams", "")),
        Map.entry("partial_update", call.getString("partialUpdate", "")),
        Map.entry("nq", data != null && data.isArray() ? Integer.toString(data.size()) : ""),
        Map.entry(AccessLogEntry.TARGET, targetsOf(call)),
        Map.entry(AccessLogEntry.PRINCIPAL, call.getString(RestCall.PRINCIPAL, "")),
        Map.entry(AccessLogEntry.SKIP_POLICIES, call.getString(RestCall.SKIP_POLICIES, "")));
  }
}
