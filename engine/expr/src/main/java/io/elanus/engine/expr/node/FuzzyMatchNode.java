package io.elanus.engine.expr.node;

import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.fuzzy.FuzzyTerm;
import io.elanus.engine.text.fuzzy.TermDictionary;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.engine.text.terms.TermQuery;
import io.elanus.engine.text.token.Token;
import java.util.List;
import java.util.function.Function;

/// Evaluates `text_match_fuzzy`, and `text_match` with a [Tolerance]. It finds the matching terms
/// in the field's dictionary, and their rows in its term index.
///
/// Immutable.
public final class FuzzyMatchNode extends FieldNode {
  private final Analyzer analyzer;
  private final Function<TermDictionary, TermQuery> expand;

  private FuzzyMatchNode(int slot, Analyzer analyzer, List<FuzzyTerm> words, int minimum) {
    super(slot);
    this.analyzer = analyzer;
    this.expand = dictionary -> TermQuery.expand(words, minimum, dictionary);
  }

  /// Creates a node that matches rows with at least `minimum` of the words of `text`.
  public static FuzzyMatchNode textMatch(
      int slot, FieldSchema field, String text, int minimum, Tolerance tolerance) {
    Analyzer analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
    return new FuzzyMatchNode(slot, analyzer, tolerance.analyze(analyzer, text), minimum);
  }

  /// Creates a node that matches rows with a term within `maxEdits` of any word of `text`.
  public static FieldNode withinEdits(int slot, FieldSchema field, String text, int maxEdits) {
    Analyzer analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
    List<String> terms = analyzer.forQueries().tokens(text).stream().map(Token::term).toList();
    if (terms.stream()
        .anyMatch(term -> term.codePointCount(0, term.length()) > FuzzyTerm.MAX_EDITED_LENGTH)) {
      return new FuzzyScanNode(slot, analyzer, terms, maxEdits);
    }
    List<FuzzyTerm> words =
        terms.stream().map(term -> new FuzzyTerm(term, maxEdits, /* isPrefix= */ false)).toList();
    return new FuzzyMatchNode(slot, analyzer, words, /* minimum= */ 1);
  }

  @Override
  public void fill(ChunkCursor chunk, long[] mask, long[] out) {
    chunk.matchExpandedTerms(slot, expand, analyzer, mask, out);
  }

  /// A word may stand for many terms; a numeric comparison costs 1.
  @Override
  public int cost() {
    return 100;
  }
}
