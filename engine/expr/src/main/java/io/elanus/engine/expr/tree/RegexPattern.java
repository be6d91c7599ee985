package io.elanus.engine.expr.tree;

import com.google.re2j.Pattern;
import io.elanus.engine.text.regex.Regex;

/// An unanchored regular expression in RE2 syntax in which `.` also matches a newline. Matching
/// takes time linear in the value.
public record RegexPattern(Regex regex) implements TextPattern {

  /// Compiles a pattern.
  ///
  /// @throws com.google.re2j.PatternSyntaxException if it is malformed or too large
  public static RegexPattern of(String text) {
    return new RegexPattern(Regex.compile(text, Pattern.DOTALL));
  }

  @Override
  public String text() {
    return regex.expression();
  }

  @Override
  public boolean matches(byte[] value, int from, int to) {
    return regex.find(value, from, to);
  }
}
