package io.elanus.role.proxy.search;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.MetricType;
import io.elanus.role.proxy.validation.ReadLimits;
import io.elanus.role.proxy.validation.RequestParams;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Iterator v2 of a search: batches of hits, each beyond the score at which the one before ended.
///
/// The bound is turned into a range search, so that shards need no state: with a smaller-is-better
/// metric the next batch has `score > bound`, otherwise `score < bound`. A page therefore ends
/// where the score changes: it is shorter than a batch when the last hits tie with those that
/// follow, and longer when all hits of a batch tie. `tiedScore` is null but for the read of all
/// hits with that score.
///
/// Immutable.
record SearchIterator(
    String token, int batchSize, @Nullable Float lastBound, @Nullable Float tiedScore) {
  /// How many candidates an index looks at. They have to be as many as the hits of a read, which
  /// are more than the batch that the user chose them for.
  private static final List<String> SEARCH_WIDTH_PARAMS =
      List.of("ef", "search_list", "search_list_size", "reorder_k");

  /// Null when the request asks for none.
  static @Nullable SearchIterator parse(
      Map<String, String> params, boolean iterator, long offset, ReadLimits limits, Rng rng) {
    if (!RequestParams.isTrue(params, "search_iter_v2")) {
      return null;
    }
    String context = "parse iterator v2 info failed: ";
    if (!iterator) {
      throw missing(context + "both iterator and search_iter_v2 must be set in the SDK");
    }
    if (offset > 0) {
      throw DbException.invalid(
          context + "Setting an offset is not permitted when using a search iterator v2");
    }
    String token = RequestParams.getString(params, "search_iter_id");
    if (token.isEmpty()) {
      token = newToken(rng);
    } else if (!isToken(token)) {
      throw DbException.invalid(context + "invalid token format: invalid parameter");
    }
    String batchText = RequestParams.getString(params, "search_iter_batch_size");
    if (batchText.isEmpty()) {
      throw missing(context + "batch size is required");
    }
    Long batch = RequestParams.tryParseLong(batchText);
    if (batch == null) {
      throw DbException.invalid(context + "batch size is invalid, " + batchText);
    }
    if (!limits.isValidTopK(batch)) {
      throw DbException.invalid(
          context + "batch size is invalid, " + limits.topKErrorMessage(batch));
    }
    String boundText = RequestParams.getString(params, "search_iter_last_bound");
    Float bound = null;
    if (!boundText.isEmpty()) {
      try {
        bound = Float.parseFloat(boundText);
      } catch (NumberFormatException e) {
        throw DbException.invalid(context + "failed to parse input last bound, " + boundText)
            .causedBy(e);
      }
    }
    return new SearchIterator(token, batch.intValue(), bound, null);
  }

  private static DbException missing(String message) {
    return DbException.of(ErrorCode.PARAMETER_MISSING, message);
  }

  private static String newToken(Rng rng) {
    long high = (rng.nextLong() & ~0xF000L) | 0x4000L;
    long low = (rng.nextLong() >>> 2) | Long.MIN_VALUE;
    return new UUID(high, low).toString();
  }

  private static boolean isToken(String text) {
    try {
      UUID unused = UUID.fromString(text);
      return text.length() == 36 && unused.version() >= 0;
    } catch (IllegalArgumentException e) {
      return false;
    }
  }

  /// How many hits of a read one deeper than a batch make the page; 0 when all tie.
  int pageEnd(float[] scores) {
    int end = scores.length;
    if (end > batchSize) {
      do {
        end--;
      } while (end > 0 && scores[end - 1] == scores[end]);
    }
    return end;
  }

  /// Reads all hits that have this score.
  SearchIterator forTies(float score) {
    return new SearchIterator(token, batchSize, lastBound, score);
  }

  private static float nextWorse(float score, MetricType metric) {
    return metric.isLargerBetter() ? Math.nextDown(score) : Math.nextUp(score);
  }

  /// `params` for a read of `k` hits, with the range that begins behind the last batch.
  Map<String, String> pageParams(Map<String, String> params, MetricType metric, int k) {
    Map<String, String> bounded = new TreeMap<>(params);
    for (String width : SEARCH_WIDTH_PARAMS) {
      Float supplied = parseFloat(params.get(width));
      if (supplied != null && supplied >= batchSize && supplied < k) {
        bounded.put(width, Integer.toString(k));
      }
    }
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
    bounded.put("range_filter", Float.toString(rangeFilter));
    bounded.putIfAbsent("radius", Float.toString(larger ? -Float.MAX_VALUE : Float.MAX_VALUE));
    return bounded;
  }

  private static @Nullable Float parseFloat(@Nullable String json) {
    if (json == null) {
      return null;
    }
    try {
      return Float.parseFloat(json.replace("\"", ""));
    } catch (NumberFormatException e) {
      return null; // The shards refuse it with the documented text.
    }
  }

  /// The bound to answer with: the score of the last hit, or where the search stands already.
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
