package io.elanus.dist;

import ch.qos.logback.classic.PatternLayout;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.classic.spi.IThrowableProxy;
import ch.qos.logback.classic.spi.StackTraceElementProxy;
import io.elanus.base.error.ErrorText;
import java.util.List;
import java.util.Objects;
import org.slf4j.event.KeyValuePair;

/// Formats an event as one line, followed by its stack trace. The message, the values and the
/// messages of exceptions may quote client input, so they are abbreviated and escaped.
///
/// Thread-safe once started.
final class LogLayout extends PatternLayout {
  LogLayout() {
    setPattern("%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX,UTC} %-5level %logger{24} %nopex");
  }

  @Override
  public String doLayout(ILoggingEvent event) {
    StringBuilder out = new StringBuilder(super.doLayout(event));
    out.append(ErrorText.singleLine(event.getFormattedMessage()));
    List<KeyValuePair> pairs = Objects.requireNonNullElse(event.getKeyValuePairs(), List.of());
    for (KeyValuePair pair : pairs) {
      String value = ErrorText.singleLine(pair.value).replace("\"", "\\\"");
      out.append(' ').append(pair.key).append("=\"").append(value).append('"');
    }
    out.append(System.lineSeparator());
    if (event.getThrowableProxy() != null) {
      appendTrace(out, /* indent= */ "", /* caption= */ "", event.getThrowableProxy());
    }
    return out.toString();
  }

  private static void appendTrace(
      StringBuilder out, String indent, String caption, IThrowableProxy thrown) {
    String newline = System.lineSeparator();
    out.append(indent).append(caption).append(thrown.getClassName());
    out.append(": ").append(ErrorText.singleLine(thrown.getMessage())).append(newline);
    StackTraceElementProxy[] frames = thrown.getStackTraceElementProxyArray();
    for (int i = 0; i < frames.length - thrown.getCommonFrames(); i++) {
      out.append(indent).append('\t').append(frames[i]).append(newline);
    }
    if (thrown.getCommonFrames() > 0) {
      out.append(indent).append("\t... ").append(thrown.getCommonFrames());
      out.append(" common frames omitted").append(newline);
    }
    for (IThrowableProxy suppressed : thrown.getSuppressed()) {
      appendTrace(out, indent + "\t", "Suppressed: ", suppressed);
    }
    if (thrown.getCause() != null) {
      appendTrace(out, indent, "Caused by: ", thrown.getCause());
    }
  }
}
