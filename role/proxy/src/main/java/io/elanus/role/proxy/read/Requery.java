package io.elanus.role.proxy.read;

import io.elanus.base.id.FieldId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.VChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Defers fetching output fields until the final rows are known. This pays off when most candidates
/// are discarded, as in hybrid searches, with large offsets or with many shards.
///
/// The final rows are read again by primary key, each at the timestamp at which it was ranked. A
/// duplicate key does not identify the ranked row, so in that case the original read is repeated
/// with all fields.
///
/// Immutable; serves one request.
public record Requery(
    ShardReader shardReader,
    CallContext context,
    CachedCollection collection,
    List<PartitionId> partitions,
    ReadRequest.Guarantee guarantee) {
  /// If fewer bytes than this can be wasted, further round trips cost more than they save.
  private static final long MIN_WASTE_BYTES = 16 << 20;

  /// The assumed size of a value without a declared maximum, such as JSON.
  private static final int UNBOUNDED_VALUE_BYTES = 64 << 10;

  /// The length of the `pk in [...]` filter at which a new batch is started.
  private static final int MAX_FILTER_CHARS = 64 << 10;

  /// The length of the longest INT64 literal and its comma.
  private static final int NUMBER_CHARS = 21;

  /// Estimated heap for one entry in the map of requested keys.
  private static final long ENTRY_BYTES = 96;

  /// The final rows of a read, with whatever else its response needs.
  public interface Result<T> {
    /// Returns the final rows.
    RankedRows rows();

    /// Returns a copy whose rows are replaced by the same rows with more fields.
    T withRows(RankedRows rows);
  }

  /// Upper bounds on the number of rows returned by all shards and on the number in the response.
  public record Counts(long candidates, long returned) {}

  /// Keys that are read from one shard at one timestamp. `index` is the batch's position in the
  /// [Plan], `hits` holds one offset into the final rows per key, and `chars` estimates the length
  /// of the filter.
  private static final class Batch {
    final int index;
    final Origin origin;
    final List<Integer> hits = new ArrayList<>();
    long chars;

    Batch(int index, Origin origin) {
      this.index = index;
      this.origin = origin;
    }
  }

  private record Origin(VChannel shard, HybridTs readTs) {}

  /// The batches, the filter of each batch, and the batch index of each hit.
  private record Plan(List<Batch> batches, List<String> filters, int[] batchOf) {}

  /// The fields of a read, by the round that fetches them.
  ///
  /// @param first the fields to read with all candidates
  /// @param deferred the fields that [#complete] adds; empty if `first` has them all
  /// @param all the fields with which to repeat the read if they cannot be added
  public record Fields(List<FieldId> first, List<FieldId> deferred, List<FieldId> all) {}

  /// Decides which fields are fetched for the final rows only.
  ///
  /// @param ranking the fields needed to choose the final rows
  /// @param outputs the fields needed of the final rows
  public Fields divide(Counts counts, List<FieldId> ranking, List<FieldId> outputs) {
    List<FieldId> all = new ArrayList<>(outputs);
    for (FieldId field : ranking) {
      if (!all.contains(field)) {
        all.add(field);
      }
    }
    List<FieldId> deferred = new ArrayList<>(outputs);
    deferred.removeAll(ranking);
    return isWorthwhile(counts, deferred)
        ? new Fields(ranking, deferred, all)
        : new Fields(all, List.of(), all);
  }

  /// Adds the deferred fields to the `result` of a read of the first ones. Returns an empty result
  /// if a key has several rows, in which case the caller repeats the read with all fields.
  public <T extends Result<T>> CompletableFuture<Optional<T>> complete(T result, Fields fields) {
    return fields.deferred.isEmpty()
        ? CompletableFuture.completedFuture(Optional.of(result))
        : fetch(result.rows(), fields.deferred).thenApply(rows -> rows.map(result::withRows));
  }

  /// Returns whether fetching `deferred` for all candidates could exceed the output limit, or would
  /// mostly fetch data that is discarded.
  private boolean isWorthwhile(Counts counts, List<FieldId> deferred) {
    long surplus = counts.candidates - counts.returned;
    if (surplus <= 0) {
      return false;
    }
    double rowBytes = 0;
    for (FieldId id : deferred) {
      rowBytes += maxBytes(Objects.requireNonNull(collection.schema().field(id)));
    }
    return counts.candidates * rowBytes > shardReader.maxOutputBytes()
        || (surplus > counts.returned && surplus * rowBytes > MIN_WASTE_BYTES);
  }

  private static double maxBytes(FieldSchema field) {
    return switch (field.type()) {
      case VARCHAR, TEXT -> field.maxLengthBytes();
      case ARRAY, ARRAY_OF_VECTOR -> field.maxCapacity() * maxBytes(field.element());
      default ->
          field.type().isVariableWidth()
              ? UNBOUNDED_VALUE_BYTES
              : field.type().widthBytes(field.dim());
    };
  }

  /// Returns `rows` with `fields` added, or an empty result unless each key has exactly one row.
  /// The rows are counted first, because a query returns only one row per key.
  private CompletableFuture<Optional<RankedRows>> fetch(RankedRows rows, List<FieldId> fields) {
    int size = rows.keys().size();
    if (size == 0) {
      return CompletableFuture.completedFuture(Optional.of(rows));
    }
    return shardReader
        .steps()
        .merge(context, collection, size, () -> plan(rows))
        .thenCompose(plan ->
            readBatches(plan, /* fields= */ null)
                .thenCompose(counts ->
                    isOneToOne(plan, counts)
                        ? fetch(rows, fields, plan)
                        : CompletableFuture.completedFuture(Optional.empty())));
  }

  private CompletableFuture<Optional<RankedRows>> fetch(
      RankedRows rows, List<FieldId> fields, Plan plan) {
    return readBatches(plan, fields)
        .thenCompose(responses ->
            shardReader
                .steps()
                .merge(
                    context,
                    collection,
                    rows.keys().size(),
                    () ->
                        isOneToOne(plan, responses)
                            ? Optional.of(
                                rows.withFields(
                                    responses.stream().map(ReadResponse.Rows.class::cast).toList(),
                                    plan.batchOf))
                            : Optional.empty()));
  }

  /// Divides the keys of `rows` into batches. A key that several queries hit is requested only
  /// once.
  private Plan plan(RankedRows rows) {
    List<Batch> batches = new ArrayList<>();
    Map<Origin, Batch> open = new HashMap<>();
    Map<List<Object>, Batch> requested = new HashMap<>();
    int[] batchOf = new int[rows.keys().size()];
    for (int hit = 0; hit < batchOf.length; hit++) {
      ReadResponse.Cost source = rows.originOf(hit);
      Origin origin = new Origin(source.waited().vchannel(), source.readTs());
      Object key = rows.keys().keyAt(hit);
      Batch batch = requested.get(List.of(origin, key));
      if (batch == null) {
        batch = open.get(origin);
        if (batch == null || batch.chars >= MAX_FILTER_CHARS) {
          batch = new Batch(batches.size(), origin);
          batches.add(batch);
          open.put(origin, batch);
        }
        // A string key adds two quotes and a comma. Each character takes up to two bytes of heap.
        long chars = key instanceof String text ? text.length() + 3L : NUMBER_CHARS;
        WorkScope.reserve(ENTRY_BYTES + 2 * chars);
        batch.chars += chars;
        batch.hits.add(hit);
        requested.put(List.of(origin, key), batch);
      }
      batchOf[hit] = batch.index;
    }
    WorkScope.release(ENTRY_BYTES * requested.size());
    List<String> filters = new ArrayList<>();
    for (Batch batch : batches) {
      int[] hits = batch.hits.stream().mapToInt(Integer::intValue).toArray();
      filters.add(KeyFilter.expression(collection.primaryKey(), rows.keys().take(hits)));
    }
    return new Plan(batches, filters, batchOf);
  }

  /// Reads `fields` for every batch, or only counts the rows if `fields` is null.
  private CompletableFuture<List<ReadResponse>> readBatches(
      Plan plan, @Nullable List<FieldId> fields) {
    List<CompletableFuture<ReadResponse>> calls = new ArrayList<>();
    for (Batch batch : plan.batches) {
      var scope =
          new ReadRequest.Scope(
              batch.origin.shard, collection.id(), partitions, /* ignoreGrowing= */ false);
      var batchGuarantee = new ReadRequest.Guarantee(guarantee.guaranteeTs(), batch.origin.readTs);
      String filter = plan.filters.get(batch.index);
      calls.add(
          shardReader.readOne(
              context,
              collection,
              fields == null
                  ? new ReadRequest.Count(scope, batchGuarantee, filter)
                  : new ReadRequest.Query(scope, batchGuarantee, filter, fields, /* limit= */ -1)
                      .withOutputLimit(shardReader.maxOutputBytes())));
    }
    return Futures.allAsList(calls);
  }

  private static boolean isOneToOne(Plan plan, List<ReadResponse> responses) {
    return plan.batches.stream()
        .allMatch(batch -> batch.hits.size() == rowsIn(responses.get(batch.index)));
  }

  private static long rowsIn(ReadResponse response) {
    return response instanceof ReadResponse.Counted counted
        ? counted.rows()
        : ((ReadResponse.Rows) response).keys().size();
  }
}
