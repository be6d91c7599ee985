package io.elanus.cli.terminal;

import java.time.Duration;
import java.util.Locale;

/// Reports the progress of one step with its rate and remaining time: as a bar on a terminal, and
/// otherwise as a line every few seconds. A step that ends within a second prints nothing.
///
/// Not thread-safe.
public final class Progress implements AutoCloseable {
  static final String CLEAR_LINE = "\r\033[K";

  private static final long FIRST_REPORT_NANOS = Duration.ofSeconds(1).toNanos();
  private static final long REDRAW_NANOS = Duration.ofMillis(100).toNanos();
  private static final long LOG_NANOS = Duration.ofSeconds(5).toNanos();
  private static final int BAR_LENGTH = 20;

  private final Terminal terminal;
  private final String label;
  private final String unit;
  private final long startCount;
  private final double startFraction;
  private final long startNanos;
  private long nextReportNanos;

  /// Starts a step that counts in `unit`, such as `rows`. With an empty one, only the share is
  /// shown.
  public Progress(Terminal terminal, String label, String unit) {
    this(terminal, label, unit, /* startCount= */ 0, /* startFraction= */ 0);
  }

  /// Starts a step that resumes earlier work, which does not count toward the rate.
  public Progress(
      Terminal terminal, String label, String unit, long startCount, double startFraction) {
    this.terminal = terminal;
    this.label = Terminal.printable(label);
    this.unit = unit;
    this.startCount = startCount;
    this.startFraction = startFraction;
    this.startNanos = terminal.clock().nanoTime();
    this.nextReportNanos = startNanos + FIRST_REPORT_NANOS;
  }

  /// Reports that `count` of `total` units are done.
  public void update(long count, long total) {
    updateFraction(count, (double) count / Math.max(1, total));
  }

  /// Reports that `count` units, which are the share `fraction` of the work, are done.
  public void updateFraction(long count, double fraction) {
    long now = terminal.clock().nanoTime();
    if (now - nextReportNanos < 0) {
      return;
    }
    nextReportNanos = now + (terminal.isInteractive() ? REDRAW_NANOS : LOG_NANOS);
    double done = Math.clamp(fraction, 0, 1);
    double seconds = (now - startNanos) / 1e9;
    String rate = Terminal.number(Math.round((count - startCount) / seconds));
    String amounts = "%1$s %2$s  %3$s %2$s/s  ".formatted(Terminal.number(count), unit, rate);
    String figures =
        "%3d%%  %sETA %s"
            .formatted(
                (int) (100 * done),
                unit.isEmpty() ? "" : amounts,
                done > startFraction
                    ? time(Math.round(seconds * (1 - done) / (done - startFraction)))
                    : "?");
    if (terminal.isInteractive()) {
      int filled = (int) (BAR_LENGTH * done);
      terminal
          .err()
          .print(
              CLEAR_LINE
                  + label
                  + " ["
                  + "#".repeat(filled)
                  + "-".repeat(BAR_LENGTH - filled)
                  + "] "
                  + figures);
      terminal.err().flush();
    } else {
      terminal.err().println(label + ": " + figures);
    }
  }

  private static String time(long seconds) {
    return String.format(
        Locale.ROOT, "%d:%02d:%02d", seconds / 3600, seconds / 60 % 60, seconds % 60);
  }

  /// Removes the bar.
  @Override
  public void close() {
    if (terminal.isInteractive()) {
      terminal.err().print(CLEAR_LINE);
      terminal.err().flush();
    }
  }
}
