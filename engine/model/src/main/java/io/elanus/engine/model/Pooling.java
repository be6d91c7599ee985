package io.elanus.engine.model;

import java.nio.FloatBuffer;

/// The sentence-transformers pooling modes, which reduce token embeddings to one vector.
enum Pooling {
  MEAN,
  CLS,
  MAX,
  LAST_TOKEN;

  /// Pools the row-major matrix of `tokens` by `out.length` floats at offset `start` of `values`.
  /// `out` must be zeroed.
  void pool(FloatBuffer values, int start, int tokens, float[] out) {
    switch (this) {
      case CLS -> values.get(start, out);
      case LAST_TOKEN -> values.get(start + (tokens - 1) * out.length, out);
      case MEAN -> {
        for (int i = 0; i < tokens * out.length; i++) {
          out[i % out.length] += values.get(start + i);
        }
        for (int i = 0; i < out.length; i++) {
          out[i] /= tokens;
        }
      }
      case MAX -> {
        values.get(start, out);
        for (int i = out.length; i < tokens * out.length; i++) {
          out[i % out.length] = Math.max(out[i % out.length], values.get(start + i));
        }
      }
    }
  }
}
