package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.role.proxy.api.WriteRequest;
import io.elanus.wire.access.Operation;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.AliasList;
import io.elanus.wire.service.CatalogService.AliasView;
import io.elanus.wire.service.CatalogService.CollectionList;
import io.elanus.wire.service.CatalogService.DatabaseList;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.ListAliases;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.ClusterState;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// States the objects on which a request needs the privilege of its caller's [Operation]. A rule
/// authorizes them before the request runs, checks or filters its result of type `T`, or does both.
/// [Authorizer#enforce] applies it.
@FunctionalInterface
public interface AccessRule<T> {
  /// Runs `work` unless the caller is denied beforehand. A listing is run again if grants change
  /// concurrently.
  CompletableFuture<T> apply(
      Authorizer authorizer, CallContext context, Supplier<CompletableFuture<T>> work);

  // Rules that decide before the request runs.

  /// Checks nothing: for what every user may know, and for steps of an authorized request.
  static <T> AccessRule<T> none() {
    return (_, _, work) -> work.get();
  }

  static <T> AccessRule<T> admin() {
    return before(Authorizer::requireAdmin);
  }

  static <T> AccessRule<T> cluster() {
    return before(Authorizer::requireCluster);
  }

  /// Requires the privilege on the user `name`, unless that is the caller.
  static <T> AccessRule<T> user(String name) {
    return before((authorizer, context) -> authorizer.requireUser(context, name));
  }

  /// Requires the privilege on the role `name`, unless the caller has that role.
  static <T> AccessRule<T> role(String name) {
    return before((authorizer, context) -> authorizer.requireRole(context, name));
  }

  /// Requires the privilege on at least one object. A denial reports `database`.
  static <T> AccessRule<T> anyObject(String database) {
    return before((authorizer, context) ->
        authorizer.require(
            context, database, privileges -> privileges.mayStart(operation(context))));
  }

  /// Authorizes the collection behind a name or alias, and binds the name to it.
  static <T> AccessRule<T> collection(String database, String name) {
    return before((authorizer, context) -> authorizer.requireCollection(context, database, name));
  }

  /// Like [#collection(String, String)], for an operation that bypasses the row policies.
  static <T> AccessRule<T> allRows(String database, String name) {
    AccessRule<T> named = collection(database, name);
    return named.and(
        before((authorizer, context) -> authorizer.requireSkipIfEnforced(context, database, name)));
  }

  /// Authorizes the collection of a write. The count of an update tells which rows match a filter,
  /// so it also requires the privilege to query.
  static <T> AccessRule<T> write(WriteRequest request) {
    AccessRule<T> rule = collection(request.database(), request.collection());
    return request instanceof WriteRequest.Update
        ? rule.and(
            before((authorizer, context) ->
                authorizer.requireAlso(
                    context, Operation.QUERY, request.database(), request.collection())))
        : rule;
  }

  /// Authorizes a collection by name or by id.
  static <T> AccessRule<T> collection(FindCollection request) {
    CollectionId id = request.id();
    if (id == null) {
      return collection(request.database(), Objects.requireNonNullElse(request.name(), ""));
    }
    return before((authorizer, context) ->
        authorizer
            .allows(context, id)
            .thenAccept(allowed -> {
              // Ids are guessable, so a denial must not reveal that the collection exists.
              if (!allowed) {
                throw DbException.withFields(ErrorCode.COLLECTION_NOT_FOUND, "collection", id)
                    .asInput();
              }
            }));
  }

  /// Authorizes the collection `name`. If it is empty, only requires the privilege on some object.
  static <T> AccessRule<T> collectionIfNamed(String database, String name) {
    return name.isEmpty() ? anyObject(database) : collection(database, name);
  }

  /// Authorizes the collection `id`. The id 0 requires the privilege on the whole database of the
  /// connection instead.
  static <T> AccessRule<T> collectionOrDatabase(CollectionId id) {
    return before((authorizer, context) -> {
      String database = context.caller().database();
      return id.value() == 0
          ? authorizer.require(
              context,
              database,
              privileges -> privileges.allows(operation(context), database, GrantMeta.ANY))
          : authorizer.requireCollectionById(context, id);
    });
  }

  private static <T> AccessRule<T> before(
      BiFunction<Authorizer, CallContext, CompletableFuture<Void>> check) {
    return (authorizer, context, work) ->
        check.apply(authorizer, context).thenCompose(_ -> work.get());
  }

  // Rules that depend on the result.

  /// Applies this rule, and then `inner`.
  default AccessRule<T> and(AccessRule<T> inner) {
    return (authorizer, context, work) ->
        apply(authorizer, context, () -> inner.apply(authorizer, context, work));
  }

  /// Authorizes the collection that the result belongs to.
  ///
  /// @param owner returns null for a result that reveals nothing
  static <T> AccessRule<T> owner(Function<T, @Nullable CollectionId> owner) {
    return (authorizer, context, work) ->
        work.get()
            .thenCompose(result -> {
              CollectionId id = owner.apply(result);
              return id == null
                  ? CompletableFuture.completedFuture(result)
                  : authorizer.requireCollectionById(context, id).thenApply(_ -> result);
            });
  }

  /// Removes the items of the collections that the operation may not disclose.
  static <T> AccessRule<List<T>> visibleItems(
      Function<T, String> database, Function<T, CollectionId> collection) {
    return (authorizer, context, work) ->
        work.get().thenCompose(items -> authorizer.filter(context, items, database, collection));
  }

  static AccessRule<CollectionList> visibleCollections() {
    return filter((context, privileges, list) ->
        new CollectionList(
            list.collections().stream()
                .filter(view -> Authorizer.discloses(context, privileges, view.meta()))
                .toList()));
  }

  static AccessRule<DatabaseList> visibleDatabases() {
    return filter((context, privileges, list) ->
        new DatabaseList(
            list.databases().stream()
                .filter(database -> allowsDatabase(context, privileges, database.name()))
                .toList()));
  }

  /// Requires a grant in the database `name`. A caller who holds only the privilege learns whether
  /// the database exists.
  static AccessRule<DatabaseMeta> database(String name) {
    AccessRule<DatabaseMeta> allowed =
        before((authorizer, context) ->
            authorizer.require(
                context, name, privileges -> allowsDatabase(context, privileges, name)));
    return allowed.and(
        filter((_, privileges, database) -> {
          if (!privileges.canSeeDatabase(name)) {
            throw DbException.withMessagePrefix(
                ErrorCode.PRIVILEGE_NOT_PERMITTED,
                "not allowed to access database, db name: " + name);
          }
          return database;
        }));
  }

  /// Authorizes the target of an alias both before and after the lookup, between which it can move.
  static AccessRule<AliasView> alias(String database, String alias) {
    AccessRule<AliasView> target =
        before((authorizer, context) -> authorizer.requireAliasTarget(context, database, alias));
    return target.and(owner(view -> view.alias().collectionId()));
  }

  static AccessRule<AliasList> visibleAliases(ListAliases request) {
    String database = request.database();
    String collection = Objects.requireNonNullElse(request.collection(), "");
    AccessRule<AliasList> named = collectionIfNamed(database, collection);
    return named.and(
        filter((context, privileges, list) -> {
          Operation operation = operation(context);
          return new AliasList(
              list.aliases().stream()
                  .filter(view ->
                      collection.isEmpty()
                          ? privileges.discloses(operation, database, view.collectionName())
                          : privileges.allows(operation, database, view.collectionName()))
                  .toList());
        }));
  }

  /// Requires an administrator, and reports in the cluster's state that it requires a login.
  static AccessRule<ReplicationResponse> replication() {
    return (authorizer, context, work) ->
        authorizer
            .requireAdmin(context)
            .thenCompose(_ -> work.get())
            .thenApply(
                response -> response instanceof ClusterState state ? state.withLogin() : response);
  }

  private static <T> AccessRule<T> filter(Authorizer.Filter<T> filter) {
    return (authorizer, context, work) ->
        authorizer
            .lookUp(context, work)
            .thenApply(lookup -> filter.apply(context, lookup.privileges(), lookup.found()));
  }

  /// Any grant in a database suffices: SDKs describe a database to switch to it.
  private static boolean allowsDatabase(
      CallContext context, EffectivePrivileges privileges, String database) {
    return privileges.canSeeDatabase(database)
        || privileges.discloses(operation(context), database, GrantMeta.ANY);
  }

  private static Operation operation(CallContext context) {
    return context.caller().operation();
  }
}
