package io.elanus.wire.service;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.reduce.Reduction;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A read of one shard, sent by a proxy to the shard's delegator. All variants share the components
/// [#scope], [#guarantee] and [#filter].
///
/// A shard's *ServiceTime* (Milvus's tSafe) is the time tick up to which its delegator has applied
/// the WAL.
///
/// Immutable, provided that the arrays are not modified.
public sealed interface ReadRequest {
  /// Returns the shard and partitions to read.
  Scope scope();

  /// Returns the consistency requirement.
  Guarantee guarantee();

  /// Returns the canonical text of a type-checked filter with its template values substituted, or
  /// an empty string to match all rows.
  String filter();

  /// Returns the same read, addressed to `replica`.
  default ReadRequest withReplica(int replica) {
    Scope old = scope();
    Scope scope =
        new Scope(old.vchannel, old.collectionId, old.partitions, old.ignoreGrowing, replica);
    return with(scope, filter());
  }

  /// Returns the same read of the rows that match `filter`. Corpus statistics have no filter.
  default ReadRequest withFilter(String filter) {
    return with(scope(), filter);
  }

  private ReadRequest with(Scope scope, String filter) {
    return switch (this) {
      case Search s ->
          new Search(
              scope,
              s.guarantee,
              filter,
              s.target,
              s.outputs,
              s.grouping,
              s.boosting,
              s.outputLimit);
      case Query q -> new Query(scope, q.guarantee, filter, q.outputs, q.limit, q.outputLimit);
      case CountTerms terms -> new CountTerms(scope, terms.guarantee, terms.field, terms.terms);
      case ExpandTerms e -> new ExpandTerms(scope, e.guarantee, filter, e.field, e.inputs, e.words);
      case Count count -> new Count(scope, count.guarantee, filter, count.reduction);
    };
  }

  /// The data that a read covers.
  ///
  /// @param vchannel the shard
  /// @param collectionId the shard's collection
  /// @param partitions empty for all loaded partitions
  /// @param ignoreGrowing whether to skip growing segments
  /// @param replica the replica whose delegator executes the read
  record Scope(
      VChannel vchannel,
      CollectionId collectionId,
      List<PartitionId> partitions,
      boolean ignoreGrowing,
      int replica) {
    /// Creates a scope in the first replica.
    public Scope(
        VChannel vchannel,
        CollectionId collectionId,
        List<PartitionId> partitions,
        boolean ignoreGrowing) {
      this(vchannel, collectionId, partitions, ignoreGrowing, /* replica= */ 0);
    }

    public Scope {
      partitions = List.copyOf(partitions);
    }
  }

  /// The consistency requirement of a read (rule C-05).
  ///
  /// @param guaranteeTs the read waits until the shard's ServiceTime reaches this timestamp
  /// @param readTs the MVCC timestamp, or null for the greater of `guaranteeTs` and ServiceTime
  /// @param iterating whether this is a page of an iterator, which must fail rather than miss the
  ///   rows of a partition that was released or dropped after `readTs`
  /// @param latest whether the read must also see every write that the shard has acknowledged. This
  ///   replaces a fresh timestamp while the TSO does not respond (rule C-09), and supplements one
  ///   that a client has chosen (rule C-02).
  /// @param stalenessS with `latest`, the read may miss the writes of this many seconds; at most
  ///   [#MAX_STALENESS_S]
  record Guarantee(
      HybridTs guaranteeTs,
      @Nullable HybridTs readTs,
      boolean iterating,
      boolean latest,
      int stalenessS) {
    public static final int MAX_STALENESS_S = 254;

    public Guarantee {
      stalenessS = latest ? Math.clamp(stalenessS, 0, MAX_STALENESS_S) : 0;
    }

    public Guarantee(
        HybridTs guaranteeTs, @Nullable HybridTs readTs, boolean iterating, boolean latest) {
      this(guaranteeTs, readTs, iterating, latest, /* stalenessS= */ 0);
    }

    public Guarantee(HybridTs guaranteeTs, @Nullable HybridTs readTs, boolean iterating) {
      this(guaranteeTs, readTs, iterating, /* latest= */ false);
    }

    public Guarantee(HybridTs guaranteeTs, @Nullable HybridTs readTs) {
      this(guaranteeTs, readTs, /* iterating= */ false);
    }
  }

  /// A vector search, which returns [ReadResponse.Hits].
  ///
  /// @param target the query vectors and search parameters
  /// @param outputs the fields to fetch for the shard's final hits
  /// @param grouping null for an ungrouped search
  /// @param boosting null if scores are not adjusted
  /// @param outputLimit bounds the size of the outputs
  record Search(
      Scope scope,
      Guarantee guarantee,
      String filter,
      Target target,
      List<FieldId> outputs,
      @Nullable Grouping grouping,
      @Nullable Boosting boosting,
      OutputLimit outputLimit)
      implements ReadRequest {
    /// The nearest-neighbor part of a search.
    ///
    /// @param field the vector field to search
    /// @param metric the metric of the field's index
    /// @param queries one row per query (`nq`), of the field's vector type
    /// @param k the maximum number of hits per query
    /// @param params the index's search parameters, plus `radius` and `range_filter` for a range
    ///   search
    /// @param options what the proxy has decided about the search
    public record Target(
        FieldId field,
        MetricType metric,
        Column queries,
        int k,
        Map<String, String> params,
        InternalOptions options) {}

    /// The options of a search that only the proxy sets. They are apart from [Target#params],
    /// because that map has whatever the client sent.
    ///
    /// @param exhaustive whether the search is exact regardless of the index
    /// @param slice null to search all rows. A search of a slice measures recall, so it tolerates a
    ///   compaction after its read timestamp.
    /// @param pageSize ignored and 0; it remains because the format of the calls is frozen
    /// @param effort a factor from 1/64 to 64 by which a dense index divides the miss rate that its
    ///   recall target allows. At 64, it scans all rows.
    public record InternalOptions(
        boolean exhaustive, @Nullable Slice slice, int pageSize, double effort) {
      /// A search of all rows as the index and the parameters determine it.
      public static final InternalOptions DEFAULT =
          new InternalOptions(
              /* exhaustive= */ false, /* slice= */ null, /* pageSize= */ 0, /* effort= */ 1);

      public InternalOptions asExhaustive() {
        return new InternalOptions(/* exhaustive= */ true, slice, pageSize, effort);
      }

      public InternalOptions withSlice(int index, int count) {
        return new InternalOptions(exhaustive, new Slice(index, count), pageSize, effort);
      }

      public InternalOptions withEffort(double newEffort) {
        return new InternalOptions(exhaustive, slice, pageSize, newEffort);
      }
    }

    /// Part `index`, counted from 0, of `count` disjoint parts of the rows.
    public record Slice(int index, int count) {}

    public Search {
      outputs = List.copyOf(outputs);
    }

    @Override
    public Search withFilter(String newFilter) {
      return new Search(
          scope, guarantee, newFilter, target, outputs, grouping, boosting, outputLimit);
    }

    /// Returns a copy whose output fields are limited to `outputBytes`.
    public Search withOutputLimit(long outputBytes) {
      OutputLimit limit = new OutputLimit("search", outputBytes);
      return new Search(scope, guarantee, filter, target, outputs, grouping, boosting, limit);
    }
  }

  /// The grouping of a search, which runs in up to two phases. The first returns the best hit of
  /// each of the top `k` groups; the second returns the best `size` hits of the selected groups.
  ///
  /// @param field the scalar or JSON field to group by
  /// @param path the path within a JSON field
  /// @param jsonType the expected type at `path`, or null to compare any value as a string
  /// @param strict whether a JSON value of another type is an error
  /// @param additionalFields further scalar fields of a composite group key
  /// @param size the maximum number of hits per group
  /// @param selectedGroups null in the first phase
  record Grouping(
      FieldSchema field,
      List<String> path,
      @Nullable DataType jsonType,
      boolean strict,
      List<FieldSchema> additionalFields,
      int size,
      @Nullable Groups selectedGroups) {
    public Grouping {
      path = List.copyOf(path);
      additionalFields = List.copyOf(additionalFields);
    }
  }

  /// The concatenated group keys of all query vectors.
  ///
  /// @param counts the number of groups of each query vector
  /// @param values one row per group, in a single column under the grouping field's id
  record Groups(int[] counts, ColumnBatch values) {}

  /// Adjusts the scores of each segment's hits.
  ///
  /// @param boosts the boost functions
  /// @param sumScores whether the combined boost is added to the score instead of multiplied with
  ///   it
  /// @param sumFunctions whether a row's boosts are combined by addition instead of multiplication
  record Boosting(List<Boost> boosts, boolean sumScores, boolean sumFunctions) {
    public Boosting {
      boosts = List.copyOf(boosts);
    }
  }

  /// One boost function.
  ///
  /// @param filter selects the rows to boost
  /// @param weight the value of the boost
  /// @param random scales the weight by a pseudorandom fraction; null for a constant boost
  record Boost(String filter, float weight, @Nullable RandomScore random) {}

  /// A pseudorandom factor that is determined by `seed` and the row's value of `field`.
  record RandomScore(long seed, FieldSchema field) {}

  /// A scalar query, which returns [ReadResponse.Rows].
  ///
  /// @param outputs the fields to fetch for the returned rows
  /// @param limit returns at most this many rows, those with the lowest keys; -1 for no limit
  /// @param outputLimit bounds the size of the outputs
  record Query(
      Scope scope,
      Guarantee guarantee,
      String filter,
      List<FieldId> outputs,
      long limit,
      OutputLimit outputLimit)
      implements ReadRequest {
    public Query(
        Scope scope, Guarantee guarantee, String filter, List<FieldId> outputs, long limit) {
      this(scope, guarantee, filter, outputs, limit, OutputLimit.LARGEST);
    }

    public Query {
      outputs = List.copyOf(outputs);
    }

    /// Returns a copy whose output fields are limited to `outputBytes`.
    public Query withOutputLimit(long outputBytes) {
      OutputLimit outputLimit = new OutputLimit("query", outputBytes);
      return new Query(scope, guarantee, filter, outputs, limit, outputLimit);
    }
  }

  /// A request for BM25 corpus statistics, which returns [ReadResponse.TermCounts].
  ///
  /// @param field the sparse output field of the BM25 function
  /// @param terms the terms' sparse vector indices in ascending unsigned order
  record CountTerms(Scope scope, Guarantee guarantee, FieldId field, int[] terms)
      implements ReadRequest {
    @Override
    public String filter() {
      return "";
    }
  }

  /// A request for the terms that the `words` of BM25 queries match in the rows that pass the
  /// filter, which returns [ReadResponse.Expansions].
  ///
  /// @param field the sparse output field of the BM25 function
  /// @param inputs its text field, followed by the field that names each row's analyzer, if any
  record ExpandTerms(
      Scope scope,
      Guarantee guarantee,
      String filter,
      FieldId field,
      List<FieldId> inputs,
      List<Word> words)
      implements ReadRequest {
    @Override
    public ExpandTerms withFilter(String newFilter) {
      return new ExpandTerms(scope, guarantee, newFilter, field, inputs, words);
    }
  }

  /// An analyzed `term` that also matches those within `maxEdits` and, with `prefix`, those that
  /// start with it.
  record Word(String term, int maxEdits, boolean prefix) {}

  /// A count of the matching rows, which returns [ReadResponse.Counted].
  ///
  /// @param reduction asks to also sort or group the newest matching row of each primary key. The
  ///   shard may decline a sort that meets too many superseded rows.
  record Count(Scope scope, Guarantee guarantee, String filter, @Nullable Reduction reduction)
      implements ReadRequest {
    public Count(Scope scope, Guarantee guarantee, String filter) {
      this(scope, guarantee, filter, /* reduction= */ null);
    }
  }
}
