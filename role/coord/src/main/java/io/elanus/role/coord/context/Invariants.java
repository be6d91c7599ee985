package io.elanus.role.coord.context;

import com.google.errorprone.annotations.FormatMethod;
import io.elanus.base.error.Invariant;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.loop.Futures;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;

/// Checks the invariants of one coordinator, and stops it at the first violation.
///
/// Throwing would not be enough. Most steps are continuations of futures or attempts of a retry,
/// which swallow an exception or repeat the step, and an event loop continues with its next task.
///
/// The next coordinator starts from the metadata store, which has two consequences:
///
/// - Check a change before it is persisted, so that the stored state stays valid.
/// - Do not check what every coordinator receives again, such as a stored broadcast, or the reports
///   and acknowledgements that a flusher repeats until they succeed. Each would stop in turn.
///
/// Thread-safe.
public final class Invariants {
  private final CompletableFuture<InvariantViolation> violated = new CompletableFuture<>();

  /// Like [Invariant#check], but runs the [listeners][#onViolation] before it throws.
  @FormatMethod
  public void check(boolean condition, String format, Object... args) {
    try {
      Invariant.check(condition, format, args);
    } catch (InvariantViolation violation) {
      violated.complete(violation);
      throw violation;
    }
  }

  /// Adds a listener for the first violation. It runs on the checking thread and must not block.
  public void onViolation(Consumer<InvariantViolation> listener) {
    Futures.onSuccess(violated, listener);
  }
}
