package io.elanus.engine.text.regex;

import com.google.re2j.PatternSyntaxException;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.work.WorkScope;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The expression of a `regex` token filter, which has the meaning that Rust's fancy-regex gives it
/// in Milvus. RE2 matches wherever it agrees with that, and the [Backtracker] elsewhere.
///
/// Thread-safe.
public final class TermPattern {
  private final @Nullable Regex re2;

  /// If both are present, RE2 matches only ASCII terms.
  private final @Nullable Program program;

  private TermPattern(@Nullable Regex re2, @Nullable Program program) {
    this.re2 = re2;
    this.program = program;
  }

  /// Reserves the expression's memory and compiles it.
  ///
  /// @throws PatternSyntaxException if it is malformed, unsupported or too large
  public static TermPattern compile(String expression) {
    LoopThread.forbid("a regular expression");
    Regex re2;
    try {
      re2 = Regex.compile(expression, /* flags= */ 0);
    } catch (PatternSyntaxException e) {
      re2 = null;
    }
    PatternScanner scanner = new PatternScanner(expression);
    Program program;
    try {
      program = new ProgramCompiler(scanner).compile();
    } catch (PatternSyntaxException e) {
      if (re2 == null) {
        throw e;
      }
      return new TermPattern(re2, /* program= */ null);
    }
    if (re2 != null && !scanner.differsFromRe2 && !scanner.differsBeyondAscii) {
      return new TermPattern(re2, /* program= */ null);
    }
    WorkScope.reserve(program.sizeBytes());
    return new TermPattern(scanner.differsFromRe2 ? null : re2, program);
  }

  /// Returns the estimated heap size.
  public long sizeBytes() {
    return (re2 == null ? 0 : re2.sizeBytes()) + (program == null ? 0 : program.sizeBytes());
  }

  /// Returns how many steps of backtracking each character of a term may take.
  public int stepsPerCharacter() {
    return program == null ? 0 : program.stepsPerCharacter();
  }

  /// Returns whether the expression matches anywhere in `term`. Like Milvus, it also accepts a term
  /// on which backtracking gives up, unless RE2 can decide it. The result depends only on the
  /// expression and the term.
  public boolean accepts(String term) {
    LoopThread.forbid("a regular expression");
    // RE2 does not count the vertical tab as whitespace.
    if (program == null || (re2 != null && term.chars().allMatch(c -> c < 128 && c != 0x0b))) {
      return Objects.requireNonNull(re2).find(term);
    }
    return switch (Backtracker.find(program, term)) {
      case MATCH -> true;
      case NO_MATCH -> false;
      case GAVE_UP -> re2 == null || re2.find(term);
    };
  }
}
