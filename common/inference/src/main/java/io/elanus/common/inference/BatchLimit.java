package io.elanus.common.inference;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.ArrayList;
import java.util.List;

/// What a model accepts in one call. The providers' tokenizers are not available, so each UTF-8
/// byte counts as a token, which is an upper bound.
///
/// @param texts the maximum number of texts
/// @param tokens the maximum number of tokens in all texts
record BatchLimit(int texts, long tokens) {
  /// Covers the instruction and the special tokens that a provider adds to each text.
  private static final int ADDED_TOKENS = 16;

  /// Limits only the number of texts.
  BatchLimit(int texts) {
    this(texts, Long.MAX_VALUE);
  }

  /// Splits `all` into consecutive batches. A text above the limit is alone in its batch, because
  /// it probably has fewer tokens, or the provider truncates it.
  ///
  /// @param query is counted once for each text; empty for embeddings
  List<List<String>> split(List<String> all, String query) {
    long tokensPerText = (long) ADDED_TOKENS + query.getBytes(UTF_8).length;
    List<List<String>> batches = new ArrayList<>();
    long used = 0;
    for (String text : all) {
      long needed = tokensPerText + text.getBytes(UTF_8).length;
      if (batches.isEmpty() || batches.getLast().size() == texts || used + needed > tokens) {
        batches.add(new ArrayList<>());
        used = 0;
      }
      batches.getLast().add(text);
      used += needed;
    }
    return batches;
  }
}
