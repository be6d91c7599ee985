package io.elanus.engine.expr.tree;

import com.google.re2j.Pattern;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.work.WorkScope;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// A regular expression in RE2's syntax, found anywhere in the text; its dot is any character, the
/// end of a line too. Time is linear in the text, whatever the expression.
///
/// Immutable.
public record RegexPattern(Pattern regex) implements TextPattern {
  /// Matching a longer value can take long enough to need cancellation.
  private static final int SHORT_VALUE_BYTES = 256;

  /// Throws [com.google.re2j.PatternSyntaxException] for what is no regular expression.
  public static RegexPattern of(String text) {
    return new RegexPattern(Pattern.compile(text, Pattern.DOTALL));
  }

  @Override
  public String text() {
    return regex.pattern();
  }

  /// The library takes the byte before a place for the begin of the text when it is no ASCII, so
  /// only texts of ASCII are matched as bytes.
  @Override
  public boolean matches(byte[] value, int from, int to) {
    if (to - from > SHORT_VALUE_BYTES) {
      String text = new String(value, from, to - from, StandardCharsets.UTF_8);
      return regex.matcher(new CancellableText(text, WorkScope.cancellation())).find();
    }
    for (int i = from; i < to; i++) {
      if (value[i] < 0) {
        return regex.matcher(new String(value, from, to - from, StandardCharsets.UTF_8)).find();
      }
    }
    return regex.matcher(Arrays.copyOfRange(value, from, to)).find();
  }

  /// Polls for cancellation as the matcher reads it; the library has no other hook.
  private record CancellableText(String text, Cancellation cancellation) implements CharSequence {
    @Override
    public int length() {
      return text.length();
    }

    @Override
    public char charAt(int index) {
      cancellation.check();
      return text.charAt(index);
    }

    @Override
    public CharSequence subSequence(int start, int end) {
      return text.substring(start, end);
    }

    @Override
    public String toString() {
      return text;
    }
  }
}
