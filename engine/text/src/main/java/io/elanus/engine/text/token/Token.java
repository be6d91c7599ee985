package io.elanus.engine.text.token;

/// One term of a text: what was between `start` and `end`, after the filters. Offsets count UTF-16
/// units of the text. Positions are what phrases compare: tokenizers of words count words, those
/// that find words without blanks count characters.
///
/// Immutable.
public record Token(String term, int start, int end, int position, int positionLength) {
  public Token withTerm(String newTerm) {
    return newTerm.equals(term) ? this : new Token(newTerm, start, end, position, positionLength);
  }

  /// The term's `index`-th part, from 0, at a position of its own as far as the term has some.
  public Token withPart(String part, int index) {
    int partPosition = index <= positionLength ? position + index : position;
    return new Token(part, start, end, partPosition, 1);
  }
}
