package io.elanus.engine.text.terms;

import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.token.Token;
import java.util.List;

/// What a text has to hold. Terms are 64-bit hashes.
///
/// Immutable; nobody may write the arrays.
public sealed interface TermQuery {
  /// At least `minimum` of the terms; one that is asked for twice counts twice.
  record AtLeast(long[] terms, int minimum) implements TermQuery {}

  /// All terms, each `offsets[i]` behind the phrase's start. How far apart the starts may be that
  /// the terms' places tell is the `slop`: `a b` is found in `a x b` with 1, in `b a` with 2.
  record Phrase(long[] terms, int[] offsets, long slop) implements TermQuery {}

  static TermQuery atLeast(Analyzer analyzer, String text, int minimum) {
    return new AtLeast(hashes(analyzer.tokens(text)), minimum);
  }

  static TermQuery phrase(Analyzer analyzer, String text, long slop) {
    List<Token> tokens = analyzer.tokens(text);
    return new Phrase(hashes(tokens), tokens.stream().mapToInt(Token::position).toArray(), slop);
  }

  private static long[] hashes(List<Token> tokens) {
    return tokens.stream().mapToLong(token -> hash(token.term())).toArray();
  }

  /// The same term gives the same number in every process.
  static long hash(String term) {
    long hash = 0xcbf29ce484222325L;
    for (int i = 0; i < term.length(); i++) {
      hash = (hash ^ term.charAt(i)) * 0x100000001b3L;
      hash ^= hash >>> 32;
    }
    return hash;
  }
}
