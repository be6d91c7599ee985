package io.elanus.frontend.accesslog;

import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A line with `$placeholders`; what is none is text.
///
/// Immutable.
record AccessLogFormat(List<Part> parts) {
  private static final Pattern PLACEHOLDER = Pattern.compile("\\$([a-z_]+)");

  /// Of longer values only the beginning is told: a filter may have megabytes, and many lines wait.
  private static final int MAX_CHARS = 2_000;

  /// Text, then a placeholder's name; empty for none.
  record Part(String text, String name) {}

  static AccessLogFormat parse(String format) {
    List<Part> parts = new ArrayList<>();
    Matcher matcher = PLACEHOLDER.matcher(format);
    int end = 0;
    while (matcher.find()) {
      parts.add(new Part(format.substring(end, matcher.start()), matcher.group(1)));
      end = matcher.end();
    }
    parts.add(new Part(format.substring(end), ""));
    return new AccessLogFormat(List.copyOf(parts));
  }

  /// The line, without its end. What clients say can't begin another one.
  String format(UnaryOperator<String> values) {
    StringBuilder out = new StringBuilder();
    for (Part part : parts) {
      out.append(part.text());
      if (!part.name().isEmpty()) {
        appendEscaped(out, values.apply(part.name()));
      }
    }
    return out.toString();
  }

  private static void appendEscaped(StringBuilder out, String value) {
    for (int i = 0; i < Math.min(value.length(), MAX_CHARS); i++) {
      char c = value.charAt(i);
      switch (c) {
        case '\n' -> out.append("\\n");
        case '\r' -> out.append("\\r");
        default -> out.append(Character.isISOControl(c) ? '?' : c);
      }
    }
    if (value.length() > MAX_CHARS) {
      out.append(" … (").append(value.length()).append(" characters)");
    }
  }
}
