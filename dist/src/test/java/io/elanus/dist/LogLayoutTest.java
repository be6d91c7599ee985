package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.LoggingEvent;
import org.junit.jupiter.api.Test;
import org.slf4j.event.KeyValuePair;

/// Tests that no part of an event can forge a log line or make one large.
class LogLayoutTest {
  private static String format(String input) {
    LoggerContext context = new LoggerContext();
    LogLayout layout = new LogLayout();
    layout.setContext(context);
    layout.start();
    Exception thrown = new IllegalStateException(input, new NumberFormatException(input));
    thrown.addSuppressed(new IllegalArgumentException(input));
    LoggingEvent event =
        new LoggingEvent(
            "", context.getLogger("test"), Level.WARN, "got {}", thrown, new Object[] {input});
    event.addKeyValuePair(new KeyValuePair("name", input));
    return layout.doLayout(event);
  }

  @Test
  void escapesControlCharactersInEveryPart() {
    String text = format("a\r\nFORGED\033[0m\" b");

    assertThat(text.lines().findFirst().orElseThrow())
        .endsWith(
            "WARN  test got a\\r\\nFORGED\\u001b[0m\" b name=\"a\\r\\nFORGED\\u001b[0m\\\" b\"");
    assertThat(text.lines().skip(1).map(String::strip))
        .allMatch(
            line -> line.matches("(at|\\.\\.\\.|Caused by:|Suppressed:|java\\.lang\\.\\w+:) .*"));
    assertThat(text).contains("Caused by: java.lang.NumberFormatException: a\\r", "Suppressed: ");
  }

  @Test
  void abbreviatesEveryPart() {
    assertThat(format("x".repeat(1 << 20)).lines()).allMatch(line -> line.length() < 10_000);
  }
}
