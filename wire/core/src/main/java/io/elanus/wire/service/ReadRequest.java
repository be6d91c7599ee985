package io.elanus.wire.service;

import com.fasterxml.jackson.annotation.JsonProperty;
import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Reads of one shard.
///
/// `filter` is the canonical text of a checked expression, templates filled in; empty = all rows.
/// `outputs` are fetched for the winners only, and none when they exceed the `outputLimit`.
///
/// Immutable.
public sealed interface ReadRequest {
  Scope scope();

  Guarantee guarantee();

  String filter();

  /// What is read: a shard, the partitions (empty = all loaded ones), and whether growing segments
  /// are left out.
  record Scope(
      VChannel vchannel,
      CollectionId collectionId,
      List<PartitionId> partitions,
      boolean ignoreGrowing) {
    public Scope {
      partitions = List.copyOf(partitions);
    }
  }

  /// The read waits until ServiceTime ≥ `guaranteeTs`; it reads at `readTs`, or, when that is null,
  /// at max(guarantee, ServiceTime) of the shard (rule C-05).
  ///
  /// @param iterating whether this is a page of an iterator, which must fail rather than miss the
  ///   rows of a partition that was released or dropped after `readTs`
  record Guarantee(HybridTs guaranteeTs, @Nullable HybridTs readTs, boolean iterating) {
    public Guarantee(HybridTs guaranteeTs, @Nullable HybridTs readTs) {
      this(guaranteeTs, readTs, false);
    }
  }

  /// Vector search: the best `k` for each row of `queries`, a column of the field's type. `params`
  /// are the index search parameters plus `radius`, `range_filter`. `grouping` is null when hits
  /// are not grouped.
  record Search(
      Scope scope,
      Guarantee guarantee,
      String filter,
      Target target,
      List<FieldId> outputs,
      @Nullable Grouping grouping,
      @Nullable Boosting boosting,
      @Nullable OutputLimit outputLimit)
      implements ReadRequest {
    /// A search that takes hits as they are.
    public Search(
        Scope scope, Guarantee guarantee, String filter, Target target, List<FieldId> outputs) {
      this(scope, guarantee, filter, target, outputs, null, null, OutputLimit.LARGEST);
    }

    public record Target(
        FieldId field, MetricType metric, Column queries, int k, Map<String, String> params) {
      /// The parameter whose presence asks for exact results whatever the index.
      public static final String EXHAUSTIVE = "elanus.exhaustive";
    }

    public Search {
      outputs = List.copyOf(outputs);
      outputLimit = orLargest(outputLimit);
    }

    @Override
    public OutputLimit outputLimit() {
      return Objects.requireNonNull(outputLimit);
    }

    public Search withFilter(String newFilter) {
      return new Search(
          scope, guarantee, newFilter, target, outputs, grouping, boosting, outputLimit);
    }

    public Search withOutputLimit(long outputBytes) {
      OutputLimit limit = new OutputLimit("search", outputBytes);
      return new Search(scope, guarantee, filter, target, outputs, grouping, boosting, limit);
    }
  }

  /// Groups hits by a scalar field, or by the value at `path` of a JSON one, which has to be a
  /// `jsonType` (null = any, compared as text; with `strict` another type is an error); and by the
  /// scalar fields `additionalFields` too.
  ///
  /// Without `selectedGroups` the answer is the best hit of each of the `k` best groups; with it,
  /// the best `size` hits of each of those groups.
  record Grouping(
      FieldSchema field,
      List<String> path,
      @Nullable DataType jsonType,
      boolean strict,
      @JsonProperty("others") List<FieldSchema> additionalFields,
      int size,
      @JsonProperty("wanted") @Nullable Groups selectedGroups) {
    public Grouping {
      path = List.copyOf(path);
      additionalFields = List.copyOf(additionalFields);
    }
  }

  /// Groups of all queries one after another, `counts[i]` of query `i`: rows of the one column of
  /// `values`, which has the grouping field's id.
  record Groups(int[] counts, ColumnBatch values) {}

  /// Changes the scores of a segment's hits. A row's boosts are multiplied, or added with
  /// `sumFunctions`, and so is the result with its score, by `sumScores`.
  record Boosting(List<Boost> boosts, boolean sumScores, boolean sumFunctions) {
    public Boosting {
      boosts = List.copyOf(boosts);
    }
  }

  /// A boost of the rows that pass `filter`; with `random` it is a random part of the weight.
  record Boost(String filter, float weight, @Nullable RandomScore random) {}

  /// Random numbers that are the same for the same seed and value of the field.
  record RandomScore(long seed, FieldSchema field) {}

  /// Rows that match, ordered by primary key, at most `limit` (-1 = no limit).
  record Query(
      Scope scope,
      Guarantee guarantee,
      String filter,
      List<FieldId> outputs,
      long limit,
      @Nullable OutputLimit outputLimit)
      implements ReadRequest {
    public Query(
        Scope scope, Guarantee guarantee, String filter, List<FieldId> outputs, long limit) {
      this(scope, guarantee, filter, outputs, limit, OutputLimit.LARGEST);
    }

    public Query {
      outputs = List.copyOf(outputs);
      outputLimit = orLargest(outputLimit);
    }

    @Override
    public OutputLimit outputLimit() {
      return Objects.requireNonNull(outputLimit);
    }

    public Query withOutputLimit(long outputBytes) {
      OutputLimit outputLimit = new OutputLimit("query", outputBytes);
      return new Query(scope, guarantee, filter, outputs, limit, outputLimit);
    }
  }

  /// Proxies of 0.1 may send none.
  private static OutputLimit orLargest(@Nullable OutputLimit limit) {
    return limit == null ? OutputLimit.LARGEST : limit;
  }

  /// What BM25 has to know of the loaded rows: `terms` are indices of the sparse field, by rising
  /// unsigned value.
  record CountTerms(Scope scope, Guarantee guarantee, FieldId field, int[] terms)
      implements ReadRequest {
    @Override
    public String filter() {
      return "";
    }
  }

  /// How many rows match.
  record Count(Scope scope, Guarantee guarantee, String filter) implements ReadRequest {}
}
