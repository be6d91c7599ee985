package io.elanus.role.proxy.api;

import io.elanus.base.time.HybridTs;
import io.elanus.engine.text.token.Token;
import io.elanus.wire.service.CallContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/// Writes and reads the rows of collections. See [ProxyApi] for the conventions and errors common
/// to all methods.
///
/// A write is atomic within each shard but not across shards, so a failed write may have been
/// applied in part. A request that can never fit the memory budget fails with
/// MEMORY_LIMIT_EXCEEDED.
///
/// Thread-safe. No method blocks the calling thread.
public interface DataApi {
  /// Validates the rows and appends them to the WAL. Auto ids, default values and function outputs
  /// are filled in first. Primary keys are not checked for uniqueness.
  ///
  /// @param request one column per supplied field, each with `rowCount` rows
  /// @return the primary keys in row order and the write timestamp, once the write is durable.
  ///   Fails with PARAMETER_TOO_LARGE above `maxInsertSize` bytes, with PARTITION_NOT_FOUND for an
  ///   unknown partition, or with COLLECTION_SCHEMA_MISMATCH if `schemaTimestamp` is set and stale.
  CompletableFuture<WriteResponse> insert(CallContext context, WriteRequest.Insert request);

  /// Replaces the rows that have the given primary keys, and inserts the others. With auto ids,
  /// every row receives a new key. A partial upsert first reads the stored rows and is linearizable
  /// per key (rule W-13).
  ///
  /// @param request columns as for [#insert]; the primary key column is required and must not
  ///   contain duplicates
  /// @return the primary keys of the new rows and the write timestamp, once the write is durable.
  ///   Fails as [#insert] does. A partial upsert also fails with COLLECTION_NOT_LOADED if the
  ///   collection is not loaded, or with INCONSISTENT_REQUERY after repeated write conflicts.
  CompletableFuture<WriteResponse> upsert(CallContext context, WriteRequest.Upsert request);

  /// Changes some fields of the rows that match a filter at a fresh timestamp, and still do when
  /// they are written (rule W-13). It needs the privileges of an upsert and of a query.
  ///
  /// @param request a request whose filter is neither empty nor always true
  /// @return the number of changed rows as `upserted`, once the write is durable. Fails as a
  ///   partial [#upsert] or a [#delete] does, or with PARAMETER_INVALID if a matching key has
  ///   several rows.
  CompletableFuture<WriteResponse> update(CallContext context, WriteRequest.Update request);

  /// Deletes the rows that match a filter. A filter that only lists primary keys is appended to the
  /// WAL directly. Any other filter is evaluated at a fresh timestamp (rule C-07).
  ///
  /// @param request a request whose filter is neither empty nor always true
  /// @return the number of deleted keys and the write timestamp, once the write is durable. Listed
  ///   keys count even if they do not exist. A filter that has to be evaluated fails with
  ///   COLLECTION_NOT_LOADED if the collection is not loaded, or with INCONSISTENT_REQUERY if
  ///   matching rows keep changing.
  CompletableFuture<WriteResponse> delete(CallContext context, WriteRequest.Delete request);

  /// Finds the nearest neighbors of each query in all shards. Each shard first waits until it has
  /// consumed the WAL up to the guarantee timestamp of the consistency level (rule C-01).
  ///
  /// @param request `nq` query vectors, query strings or primary keys, and the search parameters
  /// @return up to `topk` hits or groups per query, best first unless `order_by_fields` is set.
  ///   Fails with COLLECTION_NOT_LOADED or PARTITION_NOT_LOADED if the target is not loaded, with
  ///   PARAMETER_INVALID if the result exceeds `maxOutputSize` bytes, or with DEADLINE_EXCEEDED if
  ///   a shard does not respond in time. A result never omits a shard.
  CompletableFuture<SearchResponse> search(CallContext context, SearchRequest request);

  /// Runs several searches of one collection with the same guarantee timestamp and fuses their hits
  /// into one ranking.
  ///
  /// @param request 1 to 1,024 sub-searches with the same `nq`, and the reranker
  /// @return up to `limit` hits or groups per query, with the reranker's scores. Fails as [#search]
  ///   does.
  CompletableFuture<SearchResponse> hybridSearch(CallContext context, HybridSearchRequest request);

  /// Retrieves, counts or aggregates the rows that match a filter.
  ///
  /// @param request a request that has a filter, a `limit` or an aggregate
  /// @return the rows with their primary keys, in ascending key order unless `order_by_fields` is
  ///   set; for an aggregation, one row per group. Fails as [#search] does.
  CompletableFuture<QueryResponse> query(CallContext context, QueryRequest request);

  /// Tokenizes strings without storing them.
  ///
  /// @return one token list per input string, with offsets in UTF-8 bytes. Fails with
  ///   FIELD_NOT_FOUND for an unknown field, or with PARAMETER_INVALID if the field has no analyzer
  ///   or the parameters are invalid.
  CompletableFuture<List<List<Token>>> runAnalyzer(CallContext context, AnalyzerRequest request);

  /// Returns a unique timestamp that is greater than every timestamp allocated before this call.
  CompletableFuture<HybridTs> allocTimestamp(CallContext context);
}
