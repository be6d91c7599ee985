package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.MetricType;
import io.elanus.role.proxy.validation.ReadLimits;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// The state of a v2 search iterator, which pages through hits by score (decision 0014).
///
/// Each page is a range search, so shards keep no state: the next page has `score > lastBound` if
/// smaller is better, and `score < lastBound` otherwise. A page must therefore end where the score
/// changes. It is shorter than `batchSize` if its last hits tie with the following ones, and longer
/// if a whole batch ties.
///
/// @param lastBound the last score of the previous page; null on the first page
/// @param tiedScore if not null, restricts the search to the hits with exactly this score
record SearchIterator(
    String token, int batchSize, @Nullable Float lastBound, @Nullable Float tiedScore) {
  /// Returns the iterator, or null unless `search_iter_v2` is set.
  static @Nullable SearchIterator parse(
      Map<String, String> params, boolean iterator, long offset, ReadLimits limits, Rng rng) {
    if (!RequestParams.getBoolean(params, "search_iter_v2")) {
      return null;
    }
    String errorPrefix = "parse iterator v2 info failed: ";
    if (!iterator) {
      throw DbException.missing(
          errorPrefix + "both iterator and search_iter_v2 must be set in the SDK");
    }
    if (offset > 0) {
      throw DbException.invalid(
          errorPrefix + "Setting an offset is not permitted when using a search iterator v2");
    }
    String token = RequestParams.getString(params, "search_iter_id");
    if (token.isEmpty()) {
      token = newToken(rng);
    } else if (!isToken(token)) {
      throw DbException.invalid(errorPrefix + "invalid token format: invalid parameter");
    }
    String batchText = RequestParams.getString(params, "search_iter_batch_size");
    if (batchText.isEmpty()) {
      throw DbException.missing(errorPrefix + "batch size is required");
    }
    Long batch = RequestParams.tryParseLong(batchText);
    if (batch == null) {
      throw DbException.invalid(errorPrefix + "batch size is invalid, " + batchText);
    }
    if (!limits.isValidTopK(batch)) {
      throw DbException.invalid(
          errorPrefix + "batch size is invalid, " + limits.topKErrorMessage(batch));
    }
    String boundText = RequestParams.getString(params, "search_iter_last_bound");
    Float bound = null;
    if (!boundText.isEmpty()) {
      try {
        bound = Float.parseFloat(boundText);
      } catch (NumberFormatException e) {
        throw DbException.invalid(errorPrefix + "failed to parse input last bound, " + boundText)
            .causedBy(e);
      }
    }
    return new SearchIterator(token, batch.intValue(), bound, /* tiedScore= */ null);
  }

  /// Returns a random UUID. The masks set version 4 and the variant bits of RFC 9562.
  /// `UUID.randomUUID` is not used because simulations must be deterministic.
  private static String newToken(Rng rng) {
    long high = (rng.nextLong() & ~0xF000L) | 0x4000L;
    long low = (rng.nextLong() >>> 2) | Long.MIN_VALUE;
    return new UUID(high, low).toString();
  }

  /// Returns whether `text` is a UUID in its full 36-character form.
  private static boolean isToken(String text) {
    try {
      UUID uuid = UUID.fromString(text);
      return text.length() == 36 && uuid.version() >= 0;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /// Returns the page length, given the scores of up to `batchSize + 1` hits. Returns 0 if more
  /// than a batch of hits tie.
  int pageEnd(float[] scores) {
    int end = scores.length;
    if (end > batchSize) {
      do {
        end--;
      } while (end > 0 && scores[end - 1] == scores[end]);
    }
    return end;
  }

  /// Returns an iterator that selects all hits with `score`.
  SearchIterator forTies(float score) {
    return new SearchIterator(token, batchSize, lastBound, score);
  }

  private static float nextWorse(float score, MetricType metric) {
    return metric.isLargerBetter() ? Math.nextDown(score) : Math.nextUp(score);
  }

  /// Returns `params` adjusted to search the score range after the previous page.
  Map<String, String> pageParams(Map<String, String> params, MetricType metric) {
    Map<String, String> bounded = new TreeMap<>(params);
    // `range_filter` is the best score to return (inclusive), and `radius` the worst (exclusive).
    if (tiedScore != null) {
      bounded.put("range_filter", Float.toString(tiedScore));
      bounded.put("radius", Float.toString(nextWorse(tiedScore, metric)));
      return bounded;
    }
    if (lastBound == null) {
      return bounded;
    }
    boolean larger = metric.isLargerBetter();
    float rangeFilter = nextWorse(lastBound, metric);
    Float supplied = parseFloat(params.get("range_filter"));
    if (supplied != null) {
      rangeFilter = larger ? Math.min(rangeFilter, supplied) : Math.max(rangeFilter, supplied);
    }
    float worst = larger ? Float.NEGATIVE_INFINITY : Float.POSITIVE_INFINITY;
    Float radius = parseFloat(params.get("radius"));
    if (rangeFilter == worst || (radius != null && rangeFilter == radius)) {
      // No score is left before the radius, or after a saturated one. Shards reject equal bounds,
      // so this selects the equally empty range beyond the best score.
      rangeFilter = -worst;
      bounded.put("radius", Float.toString(nextWorse(rangeFilter, metric)));
    }
    bounded.put("range_filter", Float.toString(rangeFilter));
    bounded.putIfAbsent("radius", Float.toString(worst));
    return bounded;
  }

  private static @Nullable Float parseFloat(@Nullable String json) {
    if (json == null) {
      return null;
    }
    try {
      return Float.parseFloat(json.replace("\"", ""));
    } catch (NumberFormatException e) {
      return null; // The shards reject the value with Milvus's message.
    }
  }

  /// Returns the bound for the next page: the last score, or the current bound if the page is
  /// empty.
  float boundAfter(float[] scores, MetricType metric) {
    if (scores.length > 0) {
      return scores[scores.length - 1];
    }
    if (lastBound != null) {
      return lastBound;
    }
    return metric.isLargerBetter() ? Float.MAX_VALUE : -Float.MAX_VALUE;
  }
}
