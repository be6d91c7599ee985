package io.elanus.role.proxy.api;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.time.HybridTs;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.wire.service.ReadReply;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Hits of all queries one after another, best first; query `i` has `counts[i]`. `fields` are
/// aligned with `keys`. `sessionTs` is the read timestamp of an iterator's first page, zero
/// otherwise.
///
/// Immutable.
public record SearchReply(
    String collection,
    int[] counts,
    PrimaryKeys keys,
    float[] scores,
    Fields fields,
    Stats stats,
    Paging paging) {

  /// The same hits, divided among the queries in another way.
  public SearchReply withCounts(int[] newCounts) {
    return new SearchReply(collection, newCounts, keys, scores, fields, stats, paging);
  }

  /// Output columns, the names the client asked for, the primary key's name, the most hits that one
  /// query got, the fields that made the group of each hit when they are grouped, which element of
  /// its row's structs it is when they are elements, and highlights when they are asked for.
  /// `buckets` has those of each query instead of hits, or is empty.
  public record Fields(
      List<NamedColumn> columns,
      List<String> outputNames,
      String primaryField,
      int topK,
      List<NamedColumn> groups,
      @Nullable Column elements,
      List<Highlight> highlights,
      List<List<Bucket>> buckets) {}

  /// The fragments of a text field that show why each hit is one.
  public record Highlight(String field, List<List<String>> fragments) {}

  /// Visible rows in what was searched, and the longest wait of a shard.
  public record Stats(long searchedRows, ReadReply.Wait longestWait) {}

  /// `token` and `lastBound` only for iterator v2.
  public record Paging(HybridTs sessionTs, @Nullable String token, float lastBound) {}
}
