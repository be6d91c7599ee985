package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// A tokenizer followed by a chain of token filters.
///
/// Immutable.
public final class Analyzer implements Tokenizer {
  /// The heap size of a retained token, excluding its characters.
  private static final int TOKEN_BYTES = 80;

  /// The working memory of a tokenizer per character of a piece.
  public static final int WORKING_BYTES = 32;

  /// A filter may emit this many characters per character of the text, plus [#EXTRA_CHARS].
  private static final int MAX_EXPANSION = 32;

  private static final int EXTRA_CHARS = 16 * 1024;

  private final Tokenizer tokenizer;
  private final List<TokenFilter> filters;
  private final List<FileResourceRef> files;

  Analyzer(Tokenizer tokenizer, List<TokenFilter> filters, List<FileResourceRef> files) {
    this.tokenizer = tokenizer;
    this.filters = List.copyOf(filters);
    this.files = List.copyOf(files);
  }

  /// Returns the file resources that this analyzer loads on first use.
  public List<FileResourceRef> files() {
    return files;
  }

  @Override
  public Analyzer forQueries() {
    Tokenizer ofQueries = tokenizer.forQueries();
    return ofQueries.equals(tokenizer) ? this : new Analyzer(ofQueries, filters, files);
  }

  @Override
  public boolean canExpand() {
    return tokenizer.canExpand() || filters.stream().anyMatch(TokenFilter::canExpand);
  }

  /// Passes the tokens of `text` to `out`.
  ///
  /// @throws DbException `PARAMETER_TOO_LARGE` if a filter exceeds the expansion limit
  @Override
  public void tokenize(String text, Consumer<Token> out) {
    long workingBytes = (long) WORKING_BYTES * Math.min(text.length(), MAX_PIECE_CHARS);
    WorkScope.reserve(workingBytes);
    tokenizeReserved(text, out);
    WorkScope.release(workingBytes);
  }

  /// Like [#tokenize], for a caller that has reserved the working memory.
  void tokenizeReserved(String text, Consumer<Token> out) {
    LoopThread.forbid("an analyzer");
    Consumer<Token> chain = out;
    for (TokenFilter filter : filters.reversed()) {
      chain = filter.wrap(filter.canExpand() ? bounded(text, chain) : chain);
    }
    tokenizer.tokenize(text, text.length() > MAX_PIECE_CHARS ? truncating(chain) : chain);
  }

  /// Bounds the length of terms, because a filter needs many times a term's size.
  private static Consumer<Token> truncating(Consumer<Token> next) {
    return token -> {
      String term = token.term();
      int end = Math.min(term.length(), MAX_PIECE_CHARS);
      boolean splitsPair = end < term.length() && Character.isLowSurrogate(term.charAt(end));
      next.accept(token.withTerm(term.substring(0, splitsPair ? end - 1 : end)));
    };
  }

  /// Returns an equivalent analyzer whose memory, including that of its files, can be reclaimed.
  Analyzer reclaimable(Supplier<Analyzer> factory) {
    ReclaimableAnalyzer held = new ReclaimableAnalyzer(this, factory);
    List<FileResourceRef> references = new ArrayList<>();
    for (FileResourceRef file : files) {
      int index = references.size();
      references.add(
          new FileResourceRef(
              file.resource(), file.file(), () -> held.get().files.get(index).loader().run()));
    }
    return new Analyzer(held, List.of(), references);
  }

  /// Like [#tokenize], but stops at the expansion limit instead of failing. Writes reject such
  /// values, but one that was stored before the limit or the analyzer existed must not block a
  /// flush.
  public void tokenizeStored(String text, Consumer<Token> out) {
    try {
      tokenize(text, out);
    } catch (DbException e) {
      if (e.code() != ErrorCode.PARAMETER_TOO_LARGE) {
        throw e;
      }
    }
  }

  /// Enforces the expansion limit on the tokens passed to `next`. Each token counts one extra
  /// character, so that empty ones count too.
  private static Consumer<Token> bounded(String text, Consumer<Token> next) {
    long limit = (long) MAX_EXPANSION * text.length() + EXTRA_CHARS;
    long[] emitted = {0};
    return token -> {
      emitted[0] += token.term().length() + 1;
      if (emitted[0] > limit) {
        throw DbException.withMessagePrefix(
            ErrorCode.PARAMETER_TOO_LARGE,
            "the analyzer expands a text of %d characters to more than %d"
                .formatted(text.length(), limit));
      }
      next.accept(token);
    };
  }

  /// Returns the tokens of `text`, with offsets in UTF-16 code units.
  public List<Token> tokens(String text) {
    List<Token> tokens = new ArrayList<>();
    tokenize(
        text,
        token -> {
          WorkScope.reserve(TOKEN_BYTES + 2L * token.term().length());
          tokens.add(token);
        });
    return tokens;
  }

  /// Returns the tokens of `text`, with offsets in UTF-8 bytes as reported to clients.
  public List<Token> tokensWithByteOffsets(String text) {
    List<Token> tokens = tokens(text);
    WorkScope.reserve((long) Integer.BYTES * text.length());
    int[] bytes = new int[text.length() + 1];
    int offset = 0;
    for (int i = 0; i < text.length(); i++) {
      bytes[i] = offset;
      char c = text.charAt(i);
      // A surrogate pair takes four bytes.
      offset += c < 0x80 ? 1 : c < 0x800 || Character.isSurrogate(c) ? 2 : 3;
    }
    bytes[text.length()] = offset;
    tokens.replaceAll(t ->
        new Token(t.term(), bytes[t.start()], bytes[t.end()], t.position(), t.positionLength()));
    WorkScope.release((long) Integer.BYTES * text.length());
    return tokens;
  }
}
