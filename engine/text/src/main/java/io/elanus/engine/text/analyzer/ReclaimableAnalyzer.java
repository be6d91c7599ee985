package io.elanus.engine.text.analyzer;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.lang.ref.SoftReference;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Holds an analyzer through a soft reference and rebuilds it after it is collected. Dictionaries
/// and compiled patterns are many times larger than their parameters, and the number of schemas is
/// unbounded.
///
/// Thread-safe.
final class ReclaimableAnalyzer implements Tokenizer {
  private final Supplier<Analyzer> factory;
  private final boolean canExpand;
  private final boolean differsForQueries;
  private volatile SoftReference<Analyzer> built;

  ReclaimableAnalyzer(Analyzer first, Supplier<Analyzer> factory) {
    this.factory = factory;
    this.canExpand = first.canExpand();
    this.differsForQueries = !first.forQueries().equals(first);
    this.built = new SoftReference<>(first);
  }

  @Override
  public boolean canExpand() {
    return canExpand;
  }

  @Override
  public Tokenizer forQueries() {
    return differsForQueries ? (text, out) -> get().forQueries().tokenizeReserved(text, out) : this;
  }

  @Override
  public void tokenize(String text, Consumer<Token> out) {
    get().tokenizeReserved(text, out);
  }

  Analyzer get() {
    Analyzer analyzer = built.get();
    return analyzer == null ? rebuild() : analyzer;
  }

  private synchronized Analyzer rebuild() {
    Analyzer analyzer = built.get();
    if (analyzer == null) {
      try (var _ = WorkScope.detached()) {
        analyzer = factory.get();
      }
      built = new SoftReference<>(analyzer);
    }
    return analyzer;
  }
}
