package io.elanus.bench.streaming;

import java.util.Arrays;
import java.util.Locale;

/// Prints benchmark results as aligned table rows.
///
/// Thread-safe.
final class BenchReport {
  private BenchReport() {}

  /// Prints a measurement and whether it reaches the target minimum.
  static void printAtLeast(String label, double measured, String unit, double minimum) {
    printWithTarget(label, measured, unit, ">=", minimum, measured >= minimum);
  }

  /// Prints a measurement and whether it stays within the target maximum.
  static void printAtMost(String label, double measured, String unit, double maximum) {
    printWithTarget(label, measured, unit, "<=", maximum, measured <= maximum);
  }

  private static void printWithTarget(
      String label, double measured, String unit, String operator, double target, boolean met) {
    System.out.printf(
        Locale.ROOT,
        "%-58s %14.2f %-14s %s %12.2f  %s%n",
        label,
        measured,
        unit,
        operator,
        target,
        met ? "met" : "MISSED");
  }

  static void print(String label, double measured, String unit) {
    System.out.printf(Locale.ROOT, "%-58s %14.2f %-14s%n", label, measured, unit);
  }

  static double quantile(double[] values, double q) {
    double[] sorted = values.clone();
    Arrays.sort(sorted);
    return sorted[Math.min(sorted.length - 1, (int) (q * sorted.length))];
  }
}
