package io.elanus.base.error;

import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/// Makes text that may quote client input safe for error messages, logs and traces.
public final class ErrorText {
  /// Maximum length of an error message, in characters.
  public static final int MAX_CHARS = 6000;

  private static final char LINE_SEPARATOR = 0x2028;
  private static final char PARAGRAPH_SEPARATOR = 0x2029;

  private ErrorText() {}

  /// Returns the text of `value`, abbreviated to [#MAX_CHARS].
  public static String abbreviate(@Nullable Object value) {
    return abbreviate(String.valueOf(value), MAX_CHARS);
  }

  /// Returns the public part of a stored error: what failed, and where the details are.
  public static String withoutDetails(String task) {
    return task + " failed; the server's log has the details";
  }

  /// Returns the message of a load's `error` for any user. Loads do not interpret rows, so only the
  /// message of an unanticipated exception can quote one.
  public static String ofLoad(DbException error) {
    return error.code() == ErrorCode.UNEXPECTED
        ? withoutDetails("the load")
        : String.valueOf(error.getMessage());
  }

  /// Elides the middle of a text that is longer than `maxChars`. Both ends are kept, because a
  /// message usually explains the error after the input that it quotes.
  public static String abbreviate(String text, int maxChars) {
    if (text.length() <= maxChars) {
      return text;
    }
    int head = maxChars / 3;
    int tail = text.length() - head;
    // Surrogate pairs are not split.
    head -= Character.isLowSurrogate(text.charAt(head)) ? 1 : 0;
    tail += Character.isLowSurrogate(text.charAt(tail)) ? 1 : 0;
    return text.substring(0, head) + " … " + text.substring(tail);
  }

  /// Abbreviates the text of `value` and escapes its line breaks and other control characters, so
  /// that it can neither forge a log line nor control a terminal.
  public static String singleLine(@Nullable Object value) {
    String text = abbreviate(value);
    StringBuilder out = new StringBuilder(text.length());
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      if (c == '\n' || c == '\r') {
        out.append(c == '\n' ? "\\n" : "\\r");
      } else if (Character.isISOControl(c) || c == LINE_SEPARATOR || c == PARAGRAPH_SEPARATOR) {
        out.append("\\u").append(HexFormat.of().toHexDigits(c));
      } else {
        out.append(c);
      }
    }
    return out.toString();
  }
}
