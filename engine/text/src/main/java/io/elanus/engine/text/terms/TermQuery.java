package io.elanus.engine.text.terms;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.fuzzy.FuzzyTerm;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.token.Token;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/// A query on a [TermIndex]. Terms are represented by their [#hash].
///
/// Immutable. The arrays must not be modified.
public sealed interface TermQuery {
  /// Matches rows that contain at least `minimum` of the terms. A repeated query term counts
  /// repeatedly.
  record AtLeast(long[] terms, int minimum) implements TermQuery {}

  /// Matches rows that contain a term of at least `minimum` of the words. Each word is given as the
  /// terms that it matches.
  record Expanded(List<long[]> words, int minimum) implements TermQuery {}

  /// Matches rows that contain each term `i` at `offsets[i]` from a common start. The starts
  /// implied by the terms may differ by up to `slop`: `a b` matches `a x b` with slop 1 and `b a`
  /// with slop 2.
  record Phrase(long[] terms, int[] offsets, long slop) implements TermQuery {}

  /// Analyzes `text` into the query for `text_match`.
  static TermQuery atLeast(Analyzer analyzer, String text, int minimum) {
    return new AtLeast(hashes(analyzer.forQueries().tokens(text)), minimum);
  }

  /// Returns the query for at least `minimum` of `words`, in rows whose terms are in `dictionary`.
  static TermQuery expand(List<FuzzyTerm> words, int minimum, TermDictionary dictionary) {
    Map<FuzzyTerm, long[]> expanded = new HashMap<>();
    for (FuzzyTerm word : words) {
      if (!expanded.containsKey(word)) {
        LongStream.Builder terms = LongStream.builder();
        dictionary.expand(
            word,
            (term, _) -> {
              WorkScope.reserve(3L * Long.BYTES);
              terms.add(hash(term));
            });
        expanded.put(word, terms.build().toArray());
      }
    }
    Stream<FuzzyTerm> counted = minimum == 1 ? words.stream().distinct() : words.stream();
    return new Expanded(counted.map(expanded::get).toList(), minimum);
  }

  /// Analyzes `text` into the query for `phrase_match`.
  static TermQuery phrase(Analyzer analyzer, String text, long slop) {
    List<Token> tokens = analyzer.forQueries().tokens(text);
    return new Phrase(hashes(tokens), tokens.stream().mapToInt(Token::position).toArray(), slop);
  }

  private static long[] hashes(List<Token> tokens) {
    return tokens.stream().mapToLong(token -> hash(token.term())).toArray();
  }

  /// Returns the dictionary key of a term. Segment files store these keys, so the function is part
  /// of the format. It is FNV-1a over UTF-16 code units with an extra xor-shift per step, which no
  /// standard hash reproduces.
  static long hash(String term) {
    long hash = 0xcbf29ce484222325L;
    for (int i = 0; i < term.length(); i++) {
      hash = (hash ^ term.charAt(i)) * 0x100000001b3L;
      hash ^= hash >>> 32;
    }
    return hash;
  }
}
