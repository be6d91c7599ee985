package io.elanus.common.inference;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.base.time.Timers;
import io.elanus.common.ingest.JsonHeapEstimator;
import io.elanus.wire.codec.BoundedJsonFactory;
import io.elanus.wire.service.CallContext;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeParseException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;

/// Posts JSON to model providers. Transient failures (I/O errors, timeouts, HTTP 429 and 5xx) are
/// retried with exponential backoff starting at one second, or after the response's `Retry-After`
/// if that is longer. Headers contain API keys and never appear in logs or errors.
///
/// Thread-safe.
final class ModelHttpClient implements AutoCloseable {
  static final JsonMapper JSON = JsonMapper.builder(new BoundedJsonFactory()).build();
  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final long MAX_RESPONSE_BYTES = 32L << 20;

  /// Maximum estimated heap size of a parsed response.
  private static final long MAX_PARSED_BYTES = 128L << 20;

  private static final int DEFAULT_MAX_ATTEMPTS = 3;
  private static final ExponentialBackoff BACKOFF =
      new ExponentialBackoff(Duration.ofSeconds(1), TIMEOUT);

  /// Rate limits are per minute, so a longer `Retry-After` means that a quota is used up.
  private static final Duration MAX_RETRY_AFTER = Duration.ofMinutes(2);

  private static final int MAX_ERROR_BODY_CHARS = 500;

  /// The reason phrases of common rejections, which Milvus's messages have and the JDK does not
  /// report.
  private static final Map<Integer, String> REASONS =
      Map.of(400, " Bad Request", 401, " Unauthorized", 403, " Forbidden", 404, " Not Found");

  private final int maxAttempts;
  private final Threads threads;
  private final Executor executor;
  private @Nullable HttpClient client;

  ModelHttpClient(Threads threads) {
    this(threads, DEFAULT_MAX_ATTEMPTS);
  }

  /// Creates a client that sends each request at most `maxAttempts` times.
  ModelHttpClient(Threads threads, int maxAttempts) {
    this.maxAttempts = maxAttempts;
    this.threads = threads;
    this.executor = threads.blocking("proxy/models");
  }

  /// Creates the client lazily, because most servers never call a provider.
  private synchronized HttpClient client() {
    HttpClient current = client;
    if (current == null) {
      current =
          HttpClient.newBuilder()
              .version(HttpClient.Version.HTTP_1_1) // Some servers drop the body of an h2c upgrade.
              .followRedirects(HttpClient.Redirect.NEVER) // A redirect would bypass the allow-list.
              .connectTimeout(Duration.ofSeconds(10))
              .executor(executor)
              .build();
      client = current;
    }
    return current;
  }

  /// Sends `body` and returns the parsed response. Fails with SERVICE_UNAVAILABLE once the retries
  /// are exhausted or the wait for the next one is too long, with FUNCTION_FAILED if the provider
  /// rejects the request, or with DEADLINE_EXCEEDED once the deadline has passed. A cancellation
  /// aborts the exchange and fails the call.
  CompletableFuture<JsonNode> post(
      URI uri, Map<String, String> headers, JsonNode body, CallContext context) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(uri)
            .header("Content-Type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(body.toString()));
    try {
      headers.forEach(request::header);
    } catch (IllegalArgumentException _) { // Not chained: its message contains the key.
      throw DbException.invalid("the API key of the model service can't be sent in a header");
    }
    return send(request.build(), context);
  }

  /// Sends `request`, and repeats it after transient failures.
  private CompletableFuture<JsonNode> send(HttpRequest request, CallContext context) {
    AtomicReference<Duration> requestedWait = new AtomicReference<>(Duration.ZERO);
    CompletableFuture<Void> cancelled = new CompletableFuture<>();
    Cancellation.Registration wakeUp =
        context.cancellation().onCancel(_ -> cancelled.complete(null));
    return Scheduler.on(threads, executor)
        .<JsonNode>retry(
            () -> {
              context.cancellation().check();
              return context.deadline().hasPassed(threads.clock())
                  ? CompletableFuture.failedFuture(deadlineExceeded())
                  : exchange(request, context)
                      .thenApply(response -> {
                        requestedWait.set(retryAfter(response));
                        return read(response);
                      });
            },
            (cause, retries) ->
                delayAfter(
                    classify(cause), retries, requestedWait.getAndSet(Duration.ZERO), context),
            action -> Futures.onSuccess(cancelled, _ -> action.run()))
        .whenComplete((_, _) -> wakeUp.close());
  }

  private static DbException deadlineExceeded() {
    return DbException.withExactMessage(
        ErrorCode.DEADLINE_EXCEEDED, "call service failed: context deadline exceeded");
  }

  /// Returns the delay before the next attempt, or throws if there is none.
  private Duration delayAfter(
      DbException error, int retries, Duration requestedWait, CallContext context) {
    context.cancellation().check();
    if (error.code() != ErrorCode.SERVICE_UNAVAILABLE || retries + 1 == maxAttempts) {
      throw error;
    }
    Duration left = context.deadline().remaining(threads.clock());
    if (requestedWait.compareTo(MAX_RETRY_AFTER) > 0 || requestedWait.compareTo(left) > 0) {
      throw error.inContext("the model service asks to wait " + requestedWait.toSeconds() + " s");
    }
    Duration delay = Collections.max(List.of(BACKOFF.delay(retries), requestedWait));
    if (delay.compareTo(left) >= 0) {
      throw error;
    }
    return delay;
  }

  /// Returns the wait in `Retry-After`, which holds seconds or a date, or zero if it has neither.
  private Duration retryAfter(HttpResponse<?> response) {
    String value = response.headers().firstValue("Retry-After").orElse("0");
    if (value.matches("\\d+(\\.\\d+)?")) { // HTTP allows no fraction, but some services send one.
      return Duration.ofMillis(Math.round(Double.parseDouble(value) * 1000));
    }
    try {
      Instant end = DateTimeFormatter.RFC_1123_DATE_TIME.parse(value, Instant::from);
      return Duration.between(Instant.ofEpochMilli(threads.clock().wallMs()), end);
    } catch (DateTimeParseException _) {
      return Duration.ZERO;
    }
  }

  /// Makes one attempt, with limits on the response size and on the time to its last byte. The
  /// result completes on the executor instead of the JDK's common pool.
  private CompletableFuture<HttpResponse<byte[]>> exchange(
      HttpRequest request, CallContext context) {
    CompletableFuture<HttpResponse<byte[]>> exchange =
        client()
            .sendAsync(
                request,
                HttpResponse.BodyHandlers.limiting(
                    HttpResponse.BodyHandlers.ofByteArray(), MAX_RESPONSE_BYTES));
    CompletableFuture<HttpResponse<byte[]>> result = new CompletableFuture<>();
    Duration left = context.deadline().remaining(threads.clock());
    Duration timeout = left.compareTo(TIMEOUT) < 0 ? left : TIMEOUT;
    Timers.Cancellable timer =
        threads
            .timers()
            .after(
                timeout,
                executor,
                () -> {
                  result.completeExceptionally(
                      timeout.compareTo(TIMEOUT) < 0
                          ? deadlineExceeded()
                          : DbException.withMessageSuffix(
                              ErrorCode.SERVICE_UNAVAILABLE,
                              "call service failed: no response within "
                                  + timeout.toSeconds()
                                  + " s"));
                  exchange.cancel(true);
                });
    Cancellation.Registration abort = context.cancellation().onCancel(_ -> exchange.cancel(true));
    Futures.onComplete(
        exchange,
        (response, failure) -> {
          abort.close();
          timer.cancel();
          Futures.complete(result, response, failure);
        },
        executor);
    return result;
  }

  /// Sorts the items of an array by their numeric member `index`. The sort is stable, and a missing
  /// member counts as 0.
  static List<JsonNode> sortByIndex(JsonNode array, String index) {
    return array
        .valueStream()
        .sorted(Comparator.comparingInt(item -> item.path(index).asInt(0)))
        .toList();
  }

  private static JsonNode read(HttpResponse<byte[]> response) {
    int status = response.statusCode();
    byte[] bytes = response.body();
    if (status != 200) {
      String body = new String(bytes, StandardCharsets.UTF_8);
      String excerpt =
          body.length() > MAX_ERROR_BODY_CHARS
              ? body.substring(0, MAX_ERROR_BODY_CHARS) + " …"
              : body;
      String message =
          "call service failed, errs:["
              + status
              + REASONS.getOrDefault(status, "")
              + ", "
              + excerpt
              + "]";
      throw status == 429 || status >= 500
          ? DbException.withMessageSuffix(ErrorCode.SERVICE_UNAVAILABLE, message)
          : DbException.withMessagePrefix(ErrorCode.FUNCTION_FAILED, message);
    }
    if (JsonHeapEstimator.estimateBytes(bytes, 0, bytes.length) > MAX_PARSED_BYTES) {
      throw DbException.withMessagePrefix(
          ErrorCode.FUNCTION_FAILED, "call service failed, the response is too large");
    }
    try {
      return JSON.readTree(bytes);
    } catch (JacksonException e) {
      throw DbException.withMessagePrefix(
              ErrorCode.FUNCTION_FAILED, "call service failed, unmarshal response failed")
          .causedBy(e);
    }
  }

  private static DbException classify(Throwable failure) {
    Throwable cause = Futures.unwrap(failure);
    if (cause instanceof DbException error) {
      return error;
    }
    return cause instanceof IOException
        ? DbException.withMessageSuffix(
                ErrorCode.SERVICE_UNAVAILABLE,
                "call service failed: "
                    + Objects.requireNonNullElse(cause.getMessage(), "no connection"))
            .causedBy(cause)
        : DbException.unexpected("call service failed", cause);
  }

  @Override
  public synchronized void close() {
    if (client != null) {
      client.shutdownNow();
    }
  }
}
