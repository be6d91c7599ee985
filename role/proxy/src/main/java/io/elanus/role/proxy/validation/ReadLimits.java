package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;

/// The limits on the size of a search or query. The checks throw PARAMETER_INVALID.
///
/// @param maxWindow the maximum offset plus limit of a query or hybrid search
public record ReadLimits(long maxNq, long maxTopK, long maxWindow) {
  /// The limits of `large_topk`. Its `maxNq` is unused, because the configured one still applies.
  private static final ReadLimits LARGE =
      new ReadLimits(/* maxNq= */ 16384, /* maxTopK= */ 1_000_000, /* maxWindow= */ 1_000_000);

  /// Returns the limits for a collection whose `query_mode` is `large_topk`.
  public ReadLimits forLargeTopK() {
    return new ReadLimits(maxNq, LARGE.maxTopK, LARGE.maxWindow);
  }

  /// Checks the number of queries of a search.
  public void checkNq(long nq) {
    if (nq <= 0 || nq > maxNq) {
      String inner =
          "nq (number of search vector per search request) should be in range [1, "
              + maxNq
              + "], but got "
              + nq
              + ": invalid parameter";
      throw DbException.invalid("nq [" + nq + "] is invalid, " + inner);
    }
  }

  public boolean isValidTopK(long topK) {
    return topK > 0 && topK <= maxTopK;
  }

  /// Checks a value against the top-k limit. `parameter` names it in the error: `topk`, `offset` or
  /// `offset+topk`.
  public void checkTopK(String parameter, long value) {
    if (!isValidTopK(value)) {
      throw DbException.invalid(
          parameter + " [" + value + "] is invalid, " + topKErrorMessage(value));
    }
  }

  /// Returns Milvus's message for a value outside the top-k range.
  public String topKErrorMessage(long value) {
    return "it should be in range [1, " + maxTopK + "], but got " + value + ": invalid parameter";
  }

  /// Checks the offset and limit of a query or hybrid search.
  public void checkWindow(long offset, long limit) {
    String message = null;
    if (offset < 0) {
      message = "offset [" + offset + "] is invalid, should be gte than 0";
    } else if (limit <= 0) {
      message = "limit [" + limit + "] is invalid, should be greater than 0";
    } else if (offset + limit <= 0 || offset + limit > maxWindow) {
      message =
          "(offset+limit) should be in range [1, " + maxWindow + "], but got " + (offset + limit);
    }
    if (message != null) {
      throw DbException.invalid(
          "invalid max query result window, " + message + ": invalid parameter");
    }
  }
}
