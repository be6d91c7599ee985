package io.elanus.sim;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/// Collects the violations of a run. The first is the most relevant, because later ones may be its
/// consequences.
///
/// Confined to the simulation thread.
final class Violations {
  private static final int MAX_RETAINED = 10;

  private final Set<Checker> enabled;
  private final List<String> violations = new ArrayList<>();

  /// Creates a collector that ignores all but the `enabled` checkers.
  Violations(Set<Checker> enabled) {
    this.enabled = enabled;
  }

  void report(Checker checker, String violation) {
    if (enabled.contains(checker) && violations.size() < MAX_RETAINED) {
      violations.add(checker + ": " + violation);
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
    report(Checker.COMPONENT_FAULT, text.toString());
  }

  boolean isEmpty() {
    return violations.isEmpty();
  }

  List<String> all() {
    return List.copyOf(violations);
  }
}
