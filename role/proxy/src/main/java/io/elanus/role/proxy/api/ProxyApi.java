package io.elanus.role.proxy.api;

import io.elanus.base.time.HybridTs;
import io.elanus.wire.service.CallContext;
import java.util.concurrent.CompletableFuture;

/// All client operations in domain terms. The gRPC and REST frontends convert their requests and
/// call this interface; it is divided into [DataApi], [CatalogApi], [JobApi] and [AdminApi].
///
/// These conventions apply to every method:
///
/// - The [CallContext] carries the deadline, cancellation, memory reservation, trace span and
///   authenticated caller of the request.
/// - A future fails with a [io.elanus.base.error.DbException] whose code and message are returned
///   to the client unchanged. The documentation names errors by their
///   [io.elanus.base.error.ErrorCode].
/// - A collection can be named by an alias. Unknown names fail with DATABASE_NOT_FOUND or
///   COLLECTION_NOT_FOUND, and malformed arguments with PARAMETER_INVALID or PARAMETER_MISSING.
/// - If authorization is enabled, a call fails with [PermissionDenied] when the caller lacks a
///   privilege, and listings omit what the caller may not see.
/// - If quotas are enabled, an operation with a rate class can fail with RATE_LIMIT, which is
///   retriable, or with QUOTA_EXCEEDED.
///
/// Thread-safe. No method blocks the calling thread, which may be an event loop.
public interface ProxyApi extends DataApi, CatalogApi, JobApi, AdminApi {
  /// Returns the authenticator with which a frontend verifies credentials before it calls any other
  /// method.
  Authenticator authenticator();

  /// Returns the API for the requests that are running.
  RequestApi requests();

  /// Rejects a caller who may not run its operation on any object, so that a frontend can skip
  /// converting the request. Success does not authorize anything.
  ///
  /// @param database the database of the request, used only in the error message
  /// @return a future that fails with [PermissionDenied] if the caller is rejected
  CompletableFuture<?> precheck(CallContext context, String database);

  /// Verifies that the database of a new client connection exists.
  ///
  /// @return a newly allocated timestamp, which serves as the identifier of the connection, or the
  ///   time of day if the TSO does not respond
  CompletableFuture<HybridTs> connect(CallContext context, String database);
}
