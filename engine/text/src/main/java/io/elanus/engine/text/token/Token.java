package io.elanus.engine.text.token;

/// An occurrence of a term in a text.
///
/// @param start the start offset in the original text, in UTF-16 code units
/// @param end the exclusive end offset
/// @param position the position used by phrase queries. It counts code points for the `jieba`,
///   `icu` and `thai` tokenizers, and tokens for the others.
/// @param positionLength the number of positions that the token spans
public record Token(String term, int start, int end, int position, int positionLength) {
  public Token withTerm(String newTerm) {
    return newTerm.equals(term) ? this : new Token(newTerm, start, end, position, positionLength);
  }

  /// Returns a token for the zero-based `index`-th part of this term. Its position is advanced by
  /// `index` unless that exceeds the position length.
  public Token withPart(String part, int index) {
    int partPosition = index <= positionLength ? position + index : position;
    return new Token(part, start, end, partPosition, 1);
  }
}
