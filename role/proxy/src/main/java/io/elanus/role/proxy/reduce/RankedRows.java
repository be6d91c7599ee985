package io.elanus.role.proxy.reduce;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.InvariantViolation;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Search hits or query rows in result order. Field values stay in the shard responses until
/// [#column] gathers them.
///
/// Immutable, except that the owner may round `scores` in place.
///
/// @param counts the number of rows of each query; the rows of all queries are concatenated
/// @param scores one score per row; empty for the result of a scalar query
public record RankedRows(int[] counts, PrimaryKeys keys, float[] scores, Source source) {
  /// Locates the field values of the rows: result row `i` is row `references.rowAt(i)` of the batch
  /// `fields.get(references.sourceAt(i))`.
  public static final class Source {
    private final RowReferences references;
    private final List<ColumnBatch> fields;

    private final List<ReadResponse.Cost> origins;

    /// The fields that were fetched after the ranking, if any.
    private final @Nullable Source deferred;

    /// Creates a source. `origins` holds the shard and read timestamp of each batch in `fields`.
    Source(RowReferences references, List<ColumnBatch> fields, List<ReadResponse.Cost> origins) {
      this(references, fields, origins, /* deferred= */ null);
    }

    private Source(
        RowReferences references,
        List<ColumnBatch> fields,
        List<ReadResponse.Cost> origins,
        @Nullable Source deferred) {
      this.references = references;
      this.fields = fields;
      this.origins = origins;
      this.deferred = deferred;
    }

    private Source take(int[] rows) {
      return new Source(
          references.take(rows), fields, origins, deferred == null ? null : deferred.take(rows));
    }

    private Source sourceOf(FieldId field) {
      return deferred != null && deferred.fields.getFirst().column(field) != null ? deferred : this;
    }

    List<ColumnBatch> fields() {
      return fields;
    }
  }

  /// Returns the hits of `results` that `chosen` refers to, divided among the queries by `counts`.
  /// Collapses two levels of indirection: each refers to a merged hit, which refers to a row of a
  /// shard response.
  static RankedRows gather(
      List<RankedRows> results, RowReferences chosen, int[] counts, float[] scores) {
    List<ColumnBatch> batches = new ArrayList<>();
    List<ReadResponse.Cost> origins = new ArrayList<>();
    int[] firstBatch = new int[results.size()];
    for (int i = 0; i < results.size(); i++) {
      firstBatch[i] = batches.size();
      batches.addAll(results.get(i).source.fields);
      origins.addAll(results.get(i).source.origins);
    }
    RowReferences direct = new RowReferences(chosen.size());
    for (int i = 0; i < chosen.size(); i++) {
      int result = chosen.sourceAt(i);
      RowReferences inner = results.get(result).source.references;
      int row = chosen.rowAt(i);
      direct.add(firstBatch[result] + inner.sourceAt(row), inner.rowAt(row));
    }
    PrimaryKeys keys = chosen.keys(results.stream().map(RankedRows::keys).toList());
    return new RankedRows(counts, keys, scores, new Source(direct, batches, origins));
  }

  /// Returns what tells a hit from the others: its key and, given `elements`, its element index.
  Object identityAt(int row, @Nullable Column elements) {
    Object key = keys.keyAt(row);
    return elements == null ? key : List.of(key, elements.integerAt(row));
  }

  /// Returns the same hits in the same order with different scores.
  public RankedRows withScores(float[] newScores) {
    return new RankedRows(counts, keys, newScores, source);
  }

  /// Keeps only the first hit of each primary key within each query.
  public RankedRows distinctByKey() {
    int[] rows = new int[scores.length];
    int[] kept = new int[counts.length];
    int row = 0;
    int size = 0;
    for (int query = 0; query < counts.length; query++) {
      WorkScope.checkCancelled();
      Set<Object> seen = new HashSet<>();
      for (int end = row + counts[query]; row < end; row++) {
        if (seen.add(keys.keyAt(row))) {
          rows[size++] = row;
          kept[query]++;
        }
      }
    }
    return take(Arrays.copyOf(rows, size), kept);
  }

  /// Returns the rows at the given offsets as the result of a single query.
  public RankedRows take(int[] rows) {
    return take(rows, new int[] {rows.length});
  }

  /// Returns the rows at the given offsets, divided among the queries by `counts`.
  public RankedRows take(int[] rows, int[] counts) {
    // A key and a score per row.
    WorkScope.reserve((long) (Long.BYTES + Float.BYTES) * rows.length);
    float[] taken = new float[scores.length == 0 ? 0 : rows.length];
    for (int i = 0; i < taken.length; i++) {
      taken[i] = scores[rows[i]];
    }
    return new RankedRows(counts, keys.take(rows), taken, source.take(rows));
  }

  /// Returns the values of `field` in result order. The field must have been fetched.
  public Column column(FieldSchema field) {
    Source fieldSource = source.sourceOf(field.id());
    return fieldSource.references.column(field, fieldSource.fields);
  }

  /// The size of some fields of all hits, and the part of it that [#column] has to copy.
  public record Size(long bytes, long copiedBytes) {}

  /// Measures fields without copying them.
  public Size measure(List<FieldSchema> fields) {
    long bytes = 0;
    long copied = 0;
    for (FieldSchema field : fields) {
      Source fieldSource = source.sourceOf(field.id());
      Size size = fieldSource.references.measure(field.id(), fieldSource.fields);
      bytes += size.bytes;
      copied += size.copiedBytes;
    }
    return new Size(bytes, copied);
  }

  /// Returns the size of all fields that the shards returned for the ranking.
  public long fetchedBytes() {
    long bytes = 0;
    for (ColumnBatch batch : source.fields) {
      bytes += batch.sizeBytes();
    }
    return bytes;
  }

  /// Returns the shard and the timestamp at which a hit was read.
  public ReadResponse.Cost originOf(int hit) {
    return source.origins.get(source.references.sourceAt(hit));
  }

  /// Returns these hits with more fields.
  ///
  /// @param responses the additional fields, in primary key order; not empty
  /// @param responseIndexes for each hit, the index of the response that contains its primary key
  public RankedRows withFields(List<ReadResponse.Rows> responses, int[] responseIndexes) {
    RowReferences references = new RowReferences(responseIndexes.length);
    for (int hit = 0; hit < responseIndexes.length; hit++) {
      references.add(responseIndexes[hit], rowOf(hit, responses.get(responseIndexes[hit]).keys()));
    }
    Source deferred =
        new Source(
            references, responses.stream().map(ReadResponse.Rows::fields).toList(), List.of());
    return new RankedRows(
        counts,
        keys,
        scores,
        new Source(source.references, source.fields, source.origins, deferred));
  }

  /// Finds the primary key of a hit in `sorted` by binary search.
  private int rowOf(int hit, PrimaryKeys sorted) {
    int low = 0;
    int high = sorted.size() - 1;
    while (low <= high) {
      int middle = (low + high) >>> 1;
      int order = PrimaryKeys.compare(sorted, middle, keys, hit);
      if (order == 0) {
        return middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle - 1;
      }
    }
    throw new InvariantViolation("shard response lacks primary key " + keys.keyAt(hit));
  }
}
