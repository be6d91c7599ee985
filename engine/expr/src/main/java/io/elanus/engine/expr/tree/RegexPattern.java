package io.elanus.engine.expr.tree;

import com.google.re2j.Pattern;
import io.elanus.engine.text.regex.Regex;

/// A regular expression in RE2's syntax, found anywhere in the text; its dot is any character, the
/// end of a line too. Time is linear in the text, whatever the expression.
///
/// Immutable.
public record RegexPattern(Regex regex) implements TextPattern {

  /// Throws [com.google.re2j.PatternSyntaxException] for what is no regular expression.
  public static RegexPattern of(String text) {
    return new RegexPattern(Regex.compile(text, Pattern.DOTALL));
  }

  @Override
  public String text() {
    return regex.pattern().pattern();
  }

  @Override
  public boolean matches(byte[] value, int from, int to) {
    return regex.find(value, from, to);
  }
}
