package io.elanus.role.proxy.api;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.schema.ModelId;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RoleMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationResponse;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/// Manages passwords, models, replication and segment placement, and describes users and grants.
/// Other changes are made through [CatalogApi#ddl], and other reads through [CatalogApi#read]. See
/// [ProxyApi] for the conventions and errors common to all methods.
///
/// Thread-safe. No method blocks the calling thread.
public interface AdminApi {
  /// Creates a user. Only the bcrypt hash of the password leaves the proxy. Fails with
  /// PARAMETER_INVALID if the user exists.
  ///
  /// An invalid name, password or description is also rejected with PARAMETER_INVALID. That error
  /// is thrown directly if authorization is disabled, and fails the future if it is enabled.
  CompletableFuture<CatalogService.DdlResponse> createUser(
      CallContext context, Credentials user, String description);

  /// Changes the password or the description of a user. A password change fails with
  /// NOT_AUTHENTICATED if the current password is wrong, unless the caller is a superuser, and with
  /// RATE_LIMIT after too many wrong attempts. Only a superuser or an administrator can set the
  /// password of a user who has none.
  ///
  /// An invalid new password or description is rejected as in [#createUser].
  CompletableFuture<CatalogService.DdlResponse> updateUser(CallContext context, UserUpdate update);

  /// Returns a user, or an empty result if it does not exist. Callers may always read their own
  /// account.
  CompletableFuture<Optional<UserMeta>> findUser(CallContext context, String name);

  /// Returns a role, or an empty result if it does not exist. Callers may always read their own
  /// roles.
  CompletableFuture<Optional<RoleMeta>> findRole(CallContext context, String name);

  /// Returns the grants of a role. Fails with PARAMETER_INVALID if the role does not exist.
  ///
  /// @param scope restricts the result to a database (`*` for all, empty for the default) and,
  ///   unless the object type is empty, to one object
  CompletableFuture<Collection<GrantMeta>> listGrants(
      CallContext context, String role, GrantMeta.Scope scope);

  /// Checks that the caller may see the processes of the deployment.
  CompletableFuture<Void> authorizeMonitoring(CallContext context);

  /// Returns the state of a local model on this proxy.
  CompletableFuture<LocalModel> describeModel(CallContext context, ModelId model);

  /// Returns the names of the installed local models.
  CompletableFuture<List<String>> listModels(CallContext context);

  /// Starts to download a model. Requires an administrator.
  CompletableFuture<LocalModel> installModel(CallContext context, ModelId model);

  /// Ends this proxy's download of a model, if one is running. Requires an administrator.
  CompletableFuture<LocalModel> cancelModelInstall(CallContext context, ModelId model);

  /// A local model whose `state` is `NotInstalled`, `Downloading`, `Failed` or `Ready`. A download
  /// has received `downloadedBytes` of `totalBytes`, a failed one has a `failReason`, and a ready
  /// model returns vectors of length `dimension`.
  ///
  /// @param notice what the users of a ready model should do about it, or empty
  record LocalModel(
      String state,
      long downloadedBytes,
      long totalBytes,
      int dimension,
      String failReason,
      String notice) {}

  /// Runs a replication request of an operator or of another cluster. Requires an administrator.
  CompletableFuture<ReplicationResponse> replicate(CallContext context, ReplicationRequest request);

  /// Moves loaded segments between the nodes of a replica; see
  /// [io.elanus.wire.service.QueryCoordService#balance].
  ///
  /// @param targets the nodes to choose from; empty for all others of the replica
  /// @param segments empty for all of the collection's segments on `source`
  CompletableFuture<Done> balanceSegments(
      CallContext context,
      String database,
      String collection,
      NodeId source,
      List<NodeId> targets,
      List<SegmentId> segments);

  /// Returns the size in bytes of the persisted segments of every partition.
  CompletableFuture<DataCoordService.StoredSizes> storedSizes(CallContext context);
}
