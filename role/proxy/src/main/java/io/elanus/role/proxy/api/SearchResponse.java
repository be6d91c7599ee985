package io.elanus.role.proxy.api;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The result of a search. The hits of all queries are concatenated in query order; `keys`,
/// `scores` and the columns of `fields` have one entry per hit.
///
/// Immutable. Callers must not modify the arrays.
///
/// @param counts the number of hits of each query; its length is `nq`
public record SearchResponse(
    String collection,
    int[] counts,
    PrimaryKeys keys,
    float[] scores,
    Fields fields,
    Stats stats,
    Paging paging) {

  /// Returns a response without hits for `nq` queries, which may carry `buckets` instead.
  public static SearchResponse withoutHits(
      CollectionMeta collection,
      int nq,
      List<String> outputNames,
      List<List<Bucket>> buckets,
      Stats stats) {
    String primaryField = collection.schema().primaryKey().name();
    return new SearchResponse(
        collection.name(),
        new int[nq],
        PrimaryKeys.of(new long[0]),
        new float[0],
        new Fields(
            List.of(),
            outputNames,
            primaryField,
            /* topK= */ 0,
            List.of(),
            /* elements= */ null,
            List.of(),
            buckets),
        stats,
        new Paging(HybridTs.ZERO, /* token= */ null, /* lastBound= */ 0));
  }

  /// Returns the same hits with different per-query counts, whose sum must be unchanged, and
  /// recalls.
  public SearchResponse withCounts(int[] newCounts, List<Float> recalls) {
    return new SearchResponse(
        collection, newCounts, keys, scores, fields, stats.withRecalls(recalls), paging);
  }

  /// The data returned in addition to keys and scores.
  ///
  /// @param outputNames the requested output fields, with `*` expanded
  /// @param primaryField the name of the primary key field
  /// @param topK the largest number of hits of any query
  /// @param groups one column per group-by field; empty without grouping
  /// @param elements the index of each hit within its struct array, or null unless the search is
  ///   element-level
  /// @param highlights one entry per highlighted field
  /// @param buckets the buckets of each query, which a search aggregation returns instead of hits;
  ///   otherwise empty
  public record Fields(
      List<NamedColumn> columns,
      List<String> outputNames,
      String primaryField,
      int topK,
      List<NamedColumn> groups,
      @Nullable Column elements,
      List<Highlight> highlights,
      List<List<Bucket>> buckets) {}

  /// The highlighted fragments of one text field, with one list per hit.
  public record Highlight(String field, List<List<String>> fragments) {}

  /// Execution statistics.
  ///
  /// @param searchedRows the number of visible rows in the searched segments
  /// @param longestWait the longest time that a shard waited for the guarantee timestamp
  /// @param work the work of the shards in the last round of a single search
  /// @param recalls the recall of each query if `enable_recall_calculation` is set; otherwise empty
  public record Stats(
      long searchedRows, ReadResponse.Wait longestWait, WorkCounts work, List<Float> recalls) {
    public Stats(long searchedRows, ReadResponse.Wait longestWait) {
      this(searchedRows, longestWait, WorkCounts.NONE, List.of());
    }

    public Stats withRecalls(List<Float> newRecalls) {
      return new Stats(searchedRows, longestWait, work, newRecalls);
    }
  }

  /// The state that an iterator sends with its next page.
  ///
  /// @param sessionTs the read timestamp on the first page of an iterator, and zero otherwise
  /// @param token the id of a v2 iterator, and null otherwise
  /// @param lastBound the score after which the next page of a v2 iterator starts
  public record Paging(HybridTs sessionTs, @Nullable String token, float lastBound) {}
}
