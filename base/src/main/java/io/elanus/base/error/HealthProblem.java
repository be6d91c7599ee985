package io.elanus.base.error;

/// A condition that an operator must attend to. All components but `detail` are shown without a
/// login and become labels of a metric, so they are fixed phrases.
///
/// @param state completes the sentence "`subject` is"
/// @param detail for the log only, because it may quote any name
public record HealthProblem(String subject, String state, String cause, String detail) {
  /// Returns a sentence such as `garbage collection is failing: access denied`.
  public String describe() {
    return subject + " is " + state + ": " + cause;
  }
}
