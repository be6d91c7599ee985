package io.elanus.engine.expr.node;

import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.source.ChunkCursor;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.terms.TermQuery;

/// Evaluates `text_match` and `phrase_match` with the field's analyzer.
///
/// Immutable.
public final class TextMatchNode extends FieldNode {
  private final Analyzer analyzer;
  private final TermQuery query;

  private TextMatchNode(int slot, Analyzer analyzer, TermQuery query) {
    super(slot);
    this.analyzer = analyzer;
    this.query = query;
  }

  /// Creates a node that matches rows with at least `minimum` of the terms of `text`.
  public static TextMatchNode textMatch(int slot, FieldSchema field, String text, int minimum) {
    Analyzer analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
    return new TextMatchNode(slot, analyzer, TermQuery.atLeast(analyzer, text, minimum));
  }

  /// Creates a node that matches rows with the phrase `text`, within `slop` positions.
  public static TextMatchNode phraseMatch(int slot, FieldSchema field, String text, long slop) {
    Analyzer analyzer = FieldAnalyzer.of(field).defaultAnalyzer();
    return new TextMatchNode(slot, analyzer, TermQuery.phrase(analyzer, text, slop));
  }

  @Override
  public void fill(ChunkCursor chunk, long[] mask, long[] out) {
    chunk.matchTerms(slot, query, analyzer, mask, out);
  }

  @Override
  public int cost() {
    return 20;
  }
}
