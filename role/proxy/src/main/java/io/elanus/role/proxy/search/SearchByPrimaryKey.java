package io.elanus.role.proxy.search;

import io.elanus.base.column.Column;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.PartitionId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.KeyFilter;
import io.elanus.engine.text.function.TextFunction;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.context.ProxyDeps;
import io.elanus.role.proxy.read.AsOf;
import io.elanus.role.proxy.read.ReadScopes;
import io.elanus.role.proxy.read.ShardReader;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.validation.RequestParams;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadResponse;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Turns a search by primary keys into an ordinary search. The queries are the stored vectors of
/// those rows in request order or, for a BM25 or MinHash field, the stored input strings.
///
/// Thread-safe.
final class SearchByPrimaryKey {
  private final ProxyDeps deps;
  private final ShardReader shardReader;

  SearchByPrimaryKey(ProxyDeps deps, ShardReader shardReader) {
    this.deps = deps;
    this.shardReader = shardReader;
  }

  /// A search whose keys have been replaced by queries.
  ///
  /// @param hasVector for each key, whether its row has a non-null vector
  /// @param longestWait the longest wait of a shard during the lookup
  record Resolved(SearchRequest request, boolean[] hasVector, ReadResponse.Wait longestWait) {
    boolean isEmpty() {
      return request.queries().values().isEmpty();
    }

    /// Returns a search that succeeds only once the field is backfilled (rule C-12), or null unless
    /// a backfill may be the reason for a null vector.
    @Nullable SearchRequest backfillProbe(CachedCollection collection) {
      FieldSchema field = SearchPlanner.annsField(collection, request.params());
      if (request.queries().values().size() == hasVector.length
          || !collection.schema().needsBackfillOf(/* rowVersion= */ 0, field.id())) {
        return null;
      }
      byte[] vector =
          new byte[field.dim() * (field.type() == DataType.INT8_VECTOR ? 1 : Float.BYTES)];
      Arrays.fill(vector, (byte) 0x3f); // Finite and nonzero, as bytes and as floats.
      return request.withQueries(new SearchRequest.Queries(field.type(), List.of(vector), 1));
    }

    /// Returns the response for the case that all vectors are null.
    SearchResponse emptyResponse(CachedCollection collection) {
      return SearchResponse.withoutHits(
          collection.meta(),
          hasVector.length,
          SearchPlanner.outputs(collection, request.target()).names(),
          /* buckets= */ List.of(),
          new SearchResponse.Stats(/* searchedRows= */ 0, longestWait));
    }

    /// Returns the response with one hit count per key; a key with a null vector has no hits.
    SearchResponse alignWithKeys(SearchResponse response) {
      int[] counts = new int[hasVector.length];
      List<Float> measured = response.stats().recalls();
      List<Float> recalls = new ArrayList<>();
      int next = 0;
      for (int i = 0; i < counts.length; i++) {
        if (!measured.isEmpty()) {
          recalls.add(hasVector[i] ? measured.get(next) : 1);
        }
        counts[i] = hasVector[i] ? response.counts()[next++] : 0;
      }
      return response.withCounts(counts, recalls);
    }
  }

  /// Reads the vectors of `keys`. Fails with PARAMETER_INVALID for a duplicate or unknown key.
  CompletableFuture<Resolved> resolve(
      CallContext context, CachedCollection collection, SearchRequest request, PrimaryKeys keys) {
    FieldSchema primary = collection.primaryKey();
    boolean textKeys = primary.type() != DataType.INT64;
    if (textKeys != keys instanceof PrimaryKeys.Strings) {
      throw DbException.invalid(
          "primary key is " + (textKeys ? "varchar" : "int64") + ", but IDs type mismatch",
          textKeys ? "string IDs" : "int64 IDs",
          "got other type");
    }
    Map<Object, Integer> queryOf = keys.positions();
    if (queryOf.size() < keys.size()) {
      throw DbException.invalid("duplicate IDs found in search request");
    }
    deps.config().limits(collection).checkNq(keys.size());
    if (RequestParams.getString(request.params(), "anns_field").isEmpty()
        && collection.vectorFields().size() > 1) {
      throw DbException.invalid(
          "multiple vector fields exist, please specify anns_field in search_params",
          "valid anns_field in search_params",
          "missing");
    }
    FieldSchema searched = SearchPlanner.annsField(collection, request.params());
    TextFunction function = collection.functions().of(searched);
    FieldSchema field = function == null ? searched : function.input();
    if (field.type() == DataType.ARRAY_OF_VECTOR) {
      throw DbException.invalid("array of vector is not supported for search by IDs");
    }
    List<PartitionId> partitions = ReadScopes.resolvePartitions(collection, request.target());
    return shardReader
        .guarantee(
            context, collection, request.consistency(), AsOf.of(request), /* iterating= */ false)
        .thenCompose(guarantee ->
            shardReader.readAll(
                context,
                collection,
                partitions,
                ShardReader.queryOf(
                    collection,
                    partitions,
                    guarantee,
                    KeyFilter.expression(primary, keys),
                    List.of(field.id()))))
        .thenCompose(responses ->
            shardReader
                .mergeRows(context, collection, responses, /* offset= */ 0, /* limit= */ -1)
                .thenCompose(rows ->
                    shardReader
                        .steps()
                        .rank(
                            context,
                            collection,
                            List.of(rows),
                            () -> vectors(field, keys, queryOf, rows)))
                .thenApply(vectors ->
                    toResolved(
                        request, field, keys.size(), vectors, ShardReader.longestWait(responses))));
  }

  private static Resolved toResolved(
      SearchRequest request,
      FieldSchema field,
      int keys,
      Map<Integer, byte[]> vectors,
      ReadResponse.Wait longestWait) {
    boolean[] hasVector = new boolean[keys];
    vectors.keySet().forEach(key -> hasVector[key] = true);
    return new Resolved(
        request.withQueries(
            new SearchRequest.Queries(field.type(), List.copyOf(vectors.values()), vectors.size())),
        hasVector,
        longestWait);
  }

  /// Returns the non-null vectors by the index of their key. `queryOf` maps each key to that index;
  /// found keys are removed from it, so that the missing ones remain.
  private static Map<Integer, byte[]> vectors(
      FieldSchema field, PrimaryKeys keys, Map<Object, Integer> queryOf, RankedRows rows) {
    Map<Integer, byte[]> vectors = new TreeMap<>();
    Column column = rows.column(field);
    WorkScope.reserve(2 * column.sizeBytes()); // Copied to arrays, then to the query column.
    for (int row = 0; row < rows.keys().size(); row++) {
      Integer query = queryOf.remove(rows.keys().keyAt(row));
      if (query != null && !column.isNull(row)) {
        vectors.put(query, vectorAt(column, row));
      }
    }
    if (!queryOf.isEmpty()) {
      List<Object> missing = new ArrayList<>();
      for (int i = 0; i < keys.size(); i++) {
        if (queryOf.containsKey(keys.keyAt(i))) {
          missing.add(keys.keyAt(i));
        }
      }
      throw DbException.invalid(
          "some of the provided primary key IDs do not exist: missing IDs = " + missing);
    }
    return vectors;
  }

  private static byte[] vectorAt(Column column, int row) {
    return column.offsets() == null
        ? column.sliceAt(row).toArray(ValueLayout.JAVA_BYTE)
        : column.bytesAt(row);
  }
}
