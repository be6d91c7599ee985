package io.elanus.base.schema;

import io.elanus.base.error.DbException;
import java.util.Locale;

/// The distance and similarity metrics of vector search. The `MAX_SIM` variants compare embedding
/// lists by summing, over the query's vectors, the score of the best match in the row.
public enum MetricType {
  /// Squared Euclidean distance, smaller is better.
  L2(false),
  /// Inner product, larger is better.
  IP(true),
  /// Cosine similarity in `[-1, 1]`, larger is better.
  COSINE(true),
  HAMMING(false),
  JACCARD(false),
  SUBSTRUCTURE(false),
  SUPERSTRUCTURE(false),
  /// Jaccard similarity of MinHash signatures, larger is better.
  MHJACCARD(true),
  BM25(true),
  MAX_SIM(true),
  MAX_SIM_COSINE(true),
  MAX_SIM_IP(true),
  MAX_SIM_L2(false),
  MAX_SIM_HAMMING(false),
  MAX_SIM_JACCARD(false);

  private final boolean largerIsBetter;

  MetricType(boolean largerIsBetter) {
    this.largerIsBetter = largerIsBetter;
  }

  /// Returns true for a similarity and false for a distance.
  public boolean isLargerBetter() {
    return largerIsBetter;
  }

  /// Returns whether this metric compares embedding lists.
  public boolean isMaxSim() {
    return elementMetric() != this;
  }

  /// Returns the metric that a `MAX_SIM` variant applies to single vectors, or else this metric.
  public MetricType elementMetric() {
    return switch (this) {
      case MAX_SIM, MAX_SIM_COSINE -> COSINE;
      case MAX_SIM_IP -> IP;
      case MAX_SIM_L2 -> L2;
      case MAX_SIM_HAMMING -> HAMMING;
      case MAX_SIM_JACCARD -> JACCARD;
      case L2, IP, COSINE, HAMMING, JACCARD, SUBSTRUCTURE, SUPERSTRUCTURE, MHJACCARD, BM25 -> this;
    };
  }

  /// Returns the metric with this name, ignoring case.
  ///
  /// @throws DbException `PARAMETER_INVALID` if the name is unknown
  public static MetricType ofName(String name) {
    try {
      return valueOf(name.toUpperCase(Locale.ROOT));
    } catch (IllegalArgumentException e) {
      throw DbException.invalid("metric type " + name + " is not supported").causedBy(e);
    }
  }
}
