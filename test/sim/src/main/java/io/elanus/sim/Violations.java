package io.elanus.sim;

import java.util.ArrayList;
import java.util.List;

/// Collects the violations of a run. The first is the most relevant, because later ones may be its
/// consequences.
///
/// Confined to the simulation thread.
final class Violations {
  private static final int MAX_RETAINED = 10;

  private final List<String> violations = new ArrayList<>();

  void report(String violation) {
    if (violations.size() < MAX_RETAINED) {
      violations.add(violation);
    }
  }

  /// Reports an unhandled exception in a component, which is a bug regardless of the injected
  /// faults.
  void reportFault(String component, Throwable thrown) {
    StringBuilder text = new StringBuilder(component).append(" failed: ").append(thrown);
    StackTraceElement[] stack = thrown.getStackTrace();
    for (int i = 0; i < Math.min(6, stack.length); i++) {
      text.append("\n    at ").append(stack[i]);
    }
    report(text.toString());
  }

  boolean isEmpty() {
    return violations.isEmpty();
  }

  List<String> all() {
    return List.copyOf(violations);
  }
}
