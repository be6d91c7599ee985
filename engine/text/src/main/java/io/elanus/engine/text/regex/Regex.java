package io.elanus.engine.text.regex;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.work.WorkScope;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// A regular expression in RE2 syntax whose compiled size is bounded and whose matching can be
/// cancelled through the current [WorkScope].
///
/// @param expression the text as the client has written it
/// @param pattern its compiled [translation][Re2Translator]
/// @param sizeBytes the estimated heap of the compiled program and of one matcher
public record Regex(String expression, Pattern pattern, long sizeBytes) {
  /// Matching a longer value can take long enough to need cancellation.
  private static final int SHORT_VALUE_BYTES = 256;

  /// Reserves the program's memory and compiles it.
  ///
  /// @param flags those of [Pattern], except `CASE_INSENSITIVE`
  /// @throws PatternSyntaxException if the expression is malformed or too large
  public static Regex compile(String expression, int flags) {
    LoopThread.forbid("a regular expression");
    Re2Translator.Translation translation = Re2Translator.translate(expression);
    WorkScope.reserve(translation.sizeBytes());
    try {
      Pattern pattern = Pattern.compile(translation.expression(), flags);
      return new Regex(expression, pattern, translation.sizeBytes());
    } catch (PatternSyntaxException e) {
      // The error must not quote text that the client has not written.
      throw translation.expression().equals(expression) || expression.contains(e.getPattern())
          ? e
          : new PatternSyntaxException(e.getDescription(), expression);
    }
  }

  /// Returns whether the expression matches anywhere in `text`.
  public boolean find(String text) {
    LoopThread.forbid("a regular expression");
    return pattern.matcher(new CancellableText(text, WorkScope.cancellation())).find();
  }

  /// Returns whether the expression matches anywhere in a range of UTF-8 bytes.
  public boolean find(byte[] value, int from, int to) {
    // On bytes, the library mistakes a position after a non-ASCII byte for the start of the text.
    boolean asBytes = to - from <= SHORT_VALUE_BYTES;
    for (int i = from; asBytes && i < to; i++) {
      asBytes = value[i] >= 0;
    }
    return asBytes
        ? pattern.matcher(Arrays.copyOfRange(value, from, to)).find()
        : find(new String(value, from, to - from, StandardCharsets.UTF_8));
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
