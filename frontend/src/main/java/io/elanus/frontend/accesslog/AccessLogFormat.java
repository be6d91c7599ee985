package io.elanus.frontend.accesslog;

import io.elanus.base.error.ErrorText;
import java.util.ArrayList;
import java.util.List;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// A parsed line format, consisting of literal text and `$placeholders`.
record AccessLogFormat(List<Part> parts) {
  private static final Pattern PLACEHOLDER = Pattern.compile("\\$([a-z_]+)");

  /// Longer values are truncated, because a filter can take megabytes and many lines may be queued.
  private static final int MAX_CHARS = 2_000;

  /// Literal text followed by a placeholder, whose name is empty in the last part.
  record Part(String literal, String placeholder) {}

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

  /// Returns a line without a terminator. Control characters in values are escaped to prevent log
  /// injection.
  String format(UnaryOperator<String> values) {
    StringBuilder out = new StringBuilder();
    for (Part part : parts) {
      out.append(part.literal());
      if (!part.placeholder().isEmpty()) {
        appendEscaped(out, values.apply(part.placeholder()));
      }
    }
    return out.toString();
  }

  private static void appendEscaped(StringBuilder out, String value) {
    out.append(ErrorText.singleLine(value.substring(0, Math.min(value.length(), MAX_CHARS))));
    if (value.length() > MAX_CHARS) {
      out.append(" … (").append(value.length()).append(" characters)");
    }
  }
}
