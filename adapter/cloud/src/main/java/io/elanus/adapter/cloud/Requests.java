package io.elanus.adapter.cloud;

import dev.failsafe.Failsafe;
import dev.failsafe.FailsafeException;
import dev.failsafe.FailsafeExecutor;
import dev.failsafe.RetryPolicy;
import io.elanus.engine.storage.remote.Bucket;
import io.elanus.engine.storage.remote.BucketException;
import io.elanus.engine.storage.remote.BucketException.Reason;
import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Counts the requests to a bucket, and repeats those that fail transiently. The retries of the
/// libraries are not used, because they end when a response begins.
///
/// Thread-safe.
final class Requests {
  /// The delays add up to more than the second that Google may demand between writes of one object.
  private static final FailsafeExecutor<Object> RETRIES =
      Failsafe.with(
          RetryPolicy.builder()
              .handleIf(e -> e instanceof BucketException it && it.reason() == Reason.TRANSIENT)
              .withMaxAttempts(Bucket.MAX_ATTEMPTS)
              .withBackoff(Duration.ofMillis(100), Duration.ofSeconds(1))
              .withJitter(0.25)
              .build());

  /// One attempt of a request.
  interface Attempt<T> {
    T send(boolean isFirst) throws IOException;
  }

  private final Function<Exception, Reason> classifier;
  private final Map<String, LongAdder> counts =
      Stream.of("get", "head", "list", "put", "delete")
          .collect(Collectors.toUnmodifiableMap(kind -> kind, _ -> new LongAdder()));

  Requests(Function<Exception, Reason> classifier) {
    this.classifier = classifier;
  }

  /// Returns the result of the first successful attempt, or throws [BucketException].
  <T> T send(String kind, Attempt<T> attempt) {
    try {
      return RETRIES.get(context -> {
        Objects.requireNonNull(counts.get(kind)).increment();
        try {
          return attempt.send(context.isFirstAttempt());
        } catch (BucketException e) {
          throw e;
        } catch (IOException | RuntimeException e) {
          String message = Objects.requireNonNullElse(e.getMessage(), e.toString());
          throw new BucketException(classifier.apply(e), message.replaceAll("\\s+", " "), e);
        }
      });
    } catch (FailsafeException e) {
      throw new BucketException(Reason.TRANSIENT, "interrupted", e);
    }
  }

  /// Sends a request that creates something. Returns false if it exists.
  boolean create(Attempt<?> attempt) {
    try {
      send("put", attempt);
      return true;
    } catch (BucketException e) {
      if (e.reason() != Reason.CONFLICT) {
        throw e;
      }
      return false;
    }
  }

  Map<String, LongAdder> counts() {
    return counts;
  }
}
