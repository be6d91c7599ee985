package io.elanus.it.fuzz;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.LoggerContext;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.ThrowableProxyUtil;
import ch.qos.logback.core.AppenderBase;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.logging.Handler;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.slf4j.LoggerFactory;

/// Collects deduplicated fuzzer findings: calls that failed unexpectedly, and all errors logged in
/// this JVM. The log reveals bugs that a well-formed error response would hide.
///
/// Thread-safe.
final class FuzzFindings implements AutoCloseable {
  private static final int MAX_KINDS = 50;

  private final Map<String, String> found = new ConcurrentSkipListMap<>();
  private final LoggerContext logs = (LoggerContext) LoggerFactory.getILoggerFactory();
  private final AppenderBase<ILoggingEvent> errors =
      new AppenderBase<>() {
        @Override
        protected void append(ILoggingEvent event) {
          if (event.getLevel().isGreaterOrEqual(Level.ERROR)) {
            String thrown =
                event.getThrowableProxy() == null
                    ? ""
                    : ThrowableProxyUtil.asString(event.getThrowableProxy());
            add(
                "log: " + event.getMessage() + " " + firstLines(thrown, 2),
                firstLines(rootCause(thrown), 25));
          }
        }
      };

  /// Captures `java.util.logging` output from gRPC and Netty.
  private final Handler severe =
      new Handler() {
        @Override
        public void publish(LogRecord line) {
          if (line.getLevel().intValue() >= java.util.logging.Level.SEVERE.intValue()) {
            add("log: " + line.getThrown(), String.valueOf(line.getMessage()));
          }
        }

        @Override
        public void flush() {}

        @Override
        public void close() {}
      };

  FuzzFindings() {
    errors.setContext(logs);
    errors.start();
    logs.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME).addAppender(errors);
    Logger.getLogger("").addHandler(severe);
  }

  private static String rootCause(String stackTrace) {
    return stackTrace.substring(Math.max(0, stackTrace.lastIndexOf("Caused by")));
  }

  private static String firstLines(String text, int count) {
    return String.join("\n", text.lines().limit(count).toList());
  }

  /// Records a finding unless one of the same `kind`, ignoring numbers, already exists.
  void add(String kind, String details) {
    if (found.size() < MAX_KINDS) {
      found.putIfAbsent(kind.replaceAll("[0-9]+", "N"), details);
    }
  }

  /// Returns a readable list of the findings, or an empty string if there are none.
  String report() {
    StringBuilder out = new StringBuilder();
    found.forEach((kind, details) ->
        out.append("\n* ").append(kind).append("\n    ").append(details.replace("\n", "\n    ")));
    return out.toString();
  }

  @Override
  public void close() {
    logs.getLogger(org.slf4j.Logger.ROOT_LOGGER_NAME).detachAppender(errors);
    Logger.getLogger("").removeHandler(severe);
  }
}
