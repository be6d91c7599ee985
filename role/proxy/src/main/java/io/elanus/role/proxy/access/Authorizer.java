package io.elanus.role.proxy.access;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.role.proxy.api.PermissionDenied;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.access.Privileges;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.GrantMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.status.WireStatus;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Decides whether the caller of a request may run its operation on an object. A denial fails the
/// returned future with [PermissionDenied].
///
/// A name is resolved once, and the decision is made on the collection that was found. The name is
/// then *bound*: the [Caller] records the collection's id, and the rest of the request uses that id
/// even if the name is reassigned. Administrators need neither a resolution nor a binding.
///
/// Thread-safe.
public final class Authorizer {
  /// The wildcard `*`, which stands for all databases or all objects.
  private static final String ANY = GrantMeta.ANY;

  private static final int MAX_ATTEMPTS = 16;

  private final AccessConfig config;
  private final AccessCache rbacCache;
  private final CollectionCache collections;
  private final CatalogService catalog;

  /// The result of a lookup, and the privileges that the caller held throughout it.
  record Lookup<T>(EffectivePrivileges privileges, T found) {}

  /// Returns the part of a lookup's result that the caller may see, or throws a denial.
  @FunctionalInterface
  interface Filter<T> {
    T apply(CallContext context, EffectivePrivileges privileges, T found);
  }

  Authorizer(
      AccessConfig config,
      AccessCache rbacCache,
      CollectionCache collections,
      CatalogService catalog) {
    this.config = config;
    this.rbacCache = rbacCache;
    this.collections = collections;
    this.catalog = catalog;
  }

  /// Runs `work` under `rule`, or directly if authorization is disabled.
  public <T> CompletableFuture<T> enforce(
      CallContext context, AccessRule<T> rule, Supplier<CompletableFuture<T>> work) {
    return isEnabled() ? rule.apply(this, context, work) : work.get();
  }

  boolean isEnabled() {
    return config.authorizationEnabled();
  }

  private boolean isRoot(Caller caller) {
    return caller.user().equals(UserMeta.ROOT) && !config.rootShouldBindRole();
  }

  CompletableFuture<EffectivePrivileges> privileges(CallContext context) {
    Caller caller = context.caller();
    return isRoot(caller)
        ? CompletableFuture.completedFuture(EffectivePrivileges.ALL)
        : rbacCache.get(context).thenApply(snapshot -> snapshot.privilegesOf(caller.user()));
  }

  /// Runs a catalog lookup, and repeats it if grants changed concurrently. Grants are stored by
  /// name and follow renames and drops, so they must be compared with names from the same point in
  /// time. A name can be reused only after the DDL that freed it has invalidated this proxy's
  /// caches.
  <T> CompletableFuture<Lookup<T>> lookUp(
      CallContext context, Supplier<CompletableFuture<T>> lookup) {
    return isRoot(context.caller())
        ? lookup.get().thenApply(found -> new Lookup<>(EffectivePrivileges.ALL, found))
        : lookUp(context, lookup, /* attempt= */ 1);
  }

  private <T> CompletableFuture<Lookup<T>> lookUp(
      CallContext context, Supplier<CompletableFuture<T>> lookup, int attempt) {
    CompletableFuture<RbacSnapshot> before = rbacCache.get(context);
    return before
        .thenCompose(_ -> lookup.get())
        .thenCompose(found -> {
          if (rbacCache.isCurrent(before)) {
            EffectivePrivileges privileges = before.join().privilegesOf(context.caller().user());
            return CompletableFuture.completedFuture(new Lookup<>(privileges, found));
          }
          if (attempt == MAX_ATTEMPTS) {
            throw DbException.withMessageSuffix(
                    ErrorCode.SERVICE_UNAVAILABLE, "grants keep changing; retry the request")
                .asRetriable();
          }
          return lookUp(context, lookup, attempt + 1);
        });
  }

  /// Requires the caller's privileges to satisfy `rule`. A denial reports `database`.
  CompletableFuture<Void> require(
      CallContext context, String database, Predicate<EffectivePrivileges> rule) {
    return privileges(context)
        .thenAccept(privileges -> check(context, database, rule.test(privileges)));
  }

  static void check(CallContext context, String database, boolean allowed) {
    if (!allowed) {
      Caller caller = context.caller();
      String privilege = caller.operation().privilege();
      throw PermissionDenied.error(
          caller.user(),
          privilege,
          Privileges.isClusterWide(privilege) ? caller.database() : database);
    }
  }

  /// Returns whether the caller is an administrator, as everyone is without authorization.
  public CompletableFuture<Boolean> isAdmin(CallContext context) {
    return isEnabled()
        ? privileges(context).thenApply(EffectivePrivileges::isAdmin)
        : CompletableFuture.completedFuture(true);
  }

  /// Requires the admin role, for operations that expose or replace all data and credentials.
  CompletableFuture<Void> requireAdmin(CallContext context) {
    return require(context, ANY, EffectivePrivileges::isAdmin);
  }

  /// Requires a cluster-wide privilege.
  CompletableFuture<Void> requireCluster(CallContext context) {
    return require(context, ANY, privileges -> holdsClusterPrivilege(context, privileges, ANY));
  }

  /// Requires the privilege on the user `name`, unless that is the caller's own account.
  CompletableFuture<Void> requireUser(CallContext context, String name) {
    return require(
        context,
        ANY,
        privileges ->
            name.equals(context.caller().user())
                || holdsClusterPrivilege(context, privileges, name));
  }

  /// Requires the privilege on the role `name`, unless the caller has that role.
  CompletableFuture<Void> requireRole(CallContext context, String name) {
    return require(
        context,
        ANY,
        privileges -> privileges.hasRole(name) || holdsClusterPrivilege(context, privileges, name));
  }

  private static boolean holdsClusterPrivilege(
      CallContext context, EffectivePrivileges privileges, String object) {
    String privilege = context.caller().operation().privilege();
    return privileges.isAdmin()
        || (Privileges.isClusterWide(privilege) && privileges.permits(privilege, ANY, object));
  }

  /// Requires `privilege` on a whole database, and binds its name.
  CompletableFuture<Void> requireDatabase(CallContext context, String name, String privilege) {
    Caller caller = context.caller();
    return lookUp(context, () -> catalog.databases(context, new CatalogService.ListDatabases()))
        .thenAccept(lookup -> {
          if (!lookup.privileges().permits(privilege, name, ANY)) {
            throw PermissionDenied.error(caller.user(), privilege, name);
          }
          long id =
              lookup.found().databases().stream()
                  .filter(database -> database.name().equals(name))
                  .mapToLong(database -> database.id().value())
                  .findFirst()
                  .orElse(Caller.ABSENT);
          caller.bind(new Caller.Name(name, /* collection= */ null), id);
        });
  }

  /// Authorizes the collection behind a name or alias, and binds the name. A missing collection is
  /// denied like an existing one, so that the error does not reveal which names exist.
  CompletableFuture<Void> requireCollection(CallContext context, String database, String name) {
    if (context.caller().boundId(database, name) != null) {
      return CompletableFuture.completedFuture(null);
    }
    return privileges(context)
        .thenCompose(privileges ->
            privileges.isAdmin()
                ? CompletableFuture.completedFuture(null)
                : resolve(context, database, name, /* mayBeAbsent= */ false));
  }

  /// Authorizes the current target of an alias, if there is one, and binds the alias.
  CompletableFuture<Void> requireAliasTarget(CallContext context, String database, String alias) {
    return resolve(context, database, alias, /* mayBeAbsent= */ true);
  }

  /// Looks up a name, authorizes its collection and binds the name. An unused name is bound to
  /// [Caller#ABSENT], so that the request cannot reach a collection that appears later.
  ///
  /// @param mayBeAbsent whether an unused name is accepted without a grant on it, as for a new
  ///   alias
  private CompletableFuture<Void> resolve(
      CallContext context, String database, String name, boolean mayBeAbsent) {
    Caller caller = context.caller();
    Operation operation = caller.operation();
    return lookUp(
            context,
            () ->
                optional(
                    collections.byName(context, database, name).thenApply(CachedCollection::meta)))
        .thenAccept(lookup -> {
          EffectivePrivileges privileges = lookup.privileges();
          CollectionMeta meta = lookup.found().orElse(null);
          if (meta == null) {
            check(
                context,
                database,
                privileges.allows(operation, database, name)
                    || (mayBeAbsent
                        && privileges.mayStart(operation)
                        && privileges.canSeeDatabase(database)));
            caller.bind(new Caller.Name(database, name), Caller.ABSENT);
          } else {
            check(
                context,
                database,
                privileges.allows(operation, meta.owner().databaseName(), meta.name()));
            caller.bind(new Caller.Name(database, name), meta.id().value());
            bindOwnName(caller, meta);
          }
        });
  }

  /// Frontends make follow-up calls with the collection's own name, which must resolve to the same
  /// collection.
  private static void bindOwnName(Caller caller, CollectionMeta meta) {
    caller.bind(new Caller.Name(meta.owner().databaseName(), meta.name()), meta.id().value());
  }

  /// Returns whether the operation is allowed on the collection with `id`. The remains of a dropped
  /// collection, such as its jobs, require the privilege in all databases.
  CompletableFuture<Boolean> allows(CallContext context, CollectionId id) {
    Caller caller = context.caller();
    return lookUp(
            context,
            () -> optional(collections.byId(context, id).thenApply(CachedCollection::meta)))
        .thenApply(lookup -> {
          CollectionMeta meta = lookup.found().orElse(null);
          if (meta == null) {
            return lookup.privileges().discloses(caller.operation(), ANY, ANY);
          }
          boolean allowed = discloses(context, lookup.privileges(), meta);
          if (allowed) {
            bindOwnName(caller, meta);
          }
          return allowed;
        });
  }

  /// Looks up the collection to which a name is bound, if any. A second check of a request must not
  /// resolve the name again, because the caller can give it to another collection for a moment.
  private CompletableFuture<Optional<CollectionMeta>> bound(
      CallContext context, String database, String name) {
    Long id = context.caller().boundId(database, name);
    return id == null || id == Caller.ABSENT
        ? CompletableFuture.completedFuture(Optional.empty())
        : optional(
            collections.byId(context, new CollectionId(id)).thenApply(CachedCollection::meta));
  }

  /// Requires the privilege of another operation than the request's, on the collection to which
  /// `name` is bound, or else on the name.
  CompletableFuture<Void> requireAlso(
      CallContext context, Operation operation, String database, String name) {
    return lookUp(context, () -> bound(context, database, name))
        .thenAccept(lookup -> {
          Optional<CollectionMeta> meta = lookup.found();
          String owner = meta.map(found -> found.owner().databaseName()).orElse(database);
          if (!lookup
              .privileges()
              .allows(operation, owner, meta.map(CollectionMeta::name).orElse(name))) {
            throw PermissionDenied.error(context.caller().user(), operation.privilege(), database);
          }
        });
  }

  /// Returns the collection to which `source` is bound if the grants on the name `target` allow a
  /// role something that it may not do there. Returns empty for a caller who may change grants.
  CompletableFuture<Optional<CollectionMeta>> exposed(
      CallContext context, String database, String source, Caller.Name target) {
    return lookUp(
            context,
            () ->
                bound(context, database, source)
                    .thenCombineAsync(
                        rbacCache.get(context),
                        (found, rbac) -> found.filter(meta -> rbac.widensAccess(meta, target)),
                        LoopThread::offload))
        .thenApply(lookup ->
            lookup.privileges().allows(Operation.OPERATE_PRIVILEGE, ANY, ANY)
                ? Optional.empty()
                : lookup.found());
  }

  /// Returns whether a collection has an alias, a snapshot or an unfinished import.
  CompletableFuture<Boolean> hasDependents(CallContext context, CollectionMeta meta) {
    var aliases = new CatalogService.ListAliases(meta.owner().databaseName(), meta.name());
    var snapshots = new CatalogService.FindSnapshots(meta.id(), /* name= */ "");
    var imports = new CatalogService.FindImports(/* jobId= */ 0, meta.id());
    return catalog
        .aliases(context, aliases)
        .thenCombine(
            catalog.snapshots(context, snapshots),
            (a, s) -> !a.aliases().isEmpty() || !s.snapshots().isEmpty())
        .thenCombine(
            catalog.imports(context, imports),
            (has, jobs) ->
                has || jobs.imports().stream().anyMatch(job -> !job.phase().isFinished()));
  }

  /// Returns whether the caller may replace rows of the collection `id`.
  public CompletableFuture<Boolean> mayUpsert(CallContext context, CollectionId id) {
    return isEnabled()
        ? may(context, Operation.UPSERT, id)
        : CompletableFuture.completedFuture(true);
  }

  /// Requires the privilege to bypass the row policies of the collection `id`.
  CompletableFuture<Void> requireSkip(CallContext context, CollectionId id) {
    if (!isEnabled()) {
      return Futures.done();
    }
    Caller caller = context.caller();
    return may(context, Operation.SKIP_RLS, id)
        .thenAccept(allowed -> {
          if (!allowed) {
            throw PermissionDenied.error(
                caller.user(), Operation.SKIP_RLS.privilege(), caller.database());
          }
        });
  }

  /// Requires that privilege if the collection to which `name` is bound enforces row policies. Only
  /// administrators leave it unbound.
  CompletableFuture<Void> requireSkipIfEnforced(CallContext context, String database, String name) {
    return bound(context, database, name)
        .thenCompose(found -> requireSkipIfEnforced(context, found));
  }

  CompletableFuture<Void> requireSkipIfEnforced(CallContext context, CollectionId id) {
    return optional(collections.byId(context, id).thenApply(CachedCollection::meta))
        .thenCompose(found -> requireSkipIfEnforced(context, found));
  }

  private CompletableFuture<Void> requireSkipIfEnforced(
      CallContext context, Optional<CollectionMeta> found) {
    return found
        .filter(meta -> RowSecurity.of(meta).isEnabled())
        .map(meta -> requireSkip(context, meta.id()))
        .orElseGet(Futures::done);
  }

  CompletableFuture<Boolean> mayQuery(CallContext context, CollectionId id) {
    return may(context, Operation.QUERY, id);
  }

  /// For a dropped collection, requires the privilege in all databases.
  private CompletableFuture<Boolean> may(
      CallContext context, Operation operation, CollectionId id) {
    return lookUp(
            context,
            () -> optional(collections.byId(context, id).thenApply(CachedCollection::meta)))
        .thenApply(lookup ->
            lookup
                .privileges()
                .allows(
                    operation,
                    lookup.found().map(meta -> meta.owner().databaseName()).orElse(ANY),
                    lookup.found().map(CollectionMeta::name).orElse(ANY)));
  }

  /// Fails unless [#allows] is true. The denial does not reveal the collection's database.
  CompletableFuture<Void> requireCollectionById(CallContext context, CollectionId id) {
    return allows(context, id)
        .thenAccept(allowed -> check(context, context.caller().database(), allowed));
  }

  /// Returns whether the operation may reveal a collection that the client did not name, as in a
  /// listing.
  static boolean discloses(
      CallContext context, EffectivePrivileges privileges, CollectionMeta meta) {
    return privileges.discloses(
        context.caller().operation(), meta.owner().databaseName(), meta.name());
  }

  /// Returns the items whose collections the operation may disclose, with one lookup per database.
  <T> CompletableFuture<List<T>> filter(
      CallContext context,
      List<T> items,
      Function<T, String> database,
      Function<T, CollectionId> collection) {
    return privileges(context)
        .thenCompose(privileges -> {
          if (privileges.discloses(context.caller().operation(), ANY, ANY)) {
            return CompletableFuture.completedFuture(items);
          }
          Set<CollectionId> ids = ConcurrentHashMap.newKeySet();
          return Futures.allOf(
                  items.stream().map(database).distinct().toList(),
                  name -> addDisclosed(context, name, ids))
              .thenApply(_ ->
                  items.stream().filter(item -> ids.contains(collection.apply(item))).toList());
        });
  }

  private CompletableFuture<Void> addDisclosed(
      CallContext context, String database, Set<CollectionId> ids) {
    var request = new CatalogService.ListCollections(database);
    return lookUp(context, () -> optional(catalog.collections(context, request)))
        .thenAccept(lookup ->
            lookup.found().stream()
                .flatMap(list -> list.collections().stream())
                .filter(view -> discloses(context, lookup.privileges(), view.meta()))
                .forEach(view -> ids.add(view.meta().id())));
  }

  /// Evicts the cached resolutions behind bindings that the coordinator rejected as stale.
  void evict(Caller caller) {
    caller
        .bindings()
        .forEach((name, id) -> {
          String collection = name.collection();
          if (collection != null && id != Caller.ABSENT) {
            collections.invalidate(name.database(), List.of(collection), new CollectionId(id));
          }
        });
  }

  /// Converts the failure for an unknown collection or database to an empty result.
  private static <T> CompletableFuture<Optional<T>> optional(CompletableFuture<T> lookup) {
    return lookup.handle((found, failure) -> {
      if (failure == null) {
        return Optional.of(found);
      }
      DbException error = WireStatus.classify(failure);
      if (error.code() != ErrorCode.COLLECTION_NOT_FOUND
          && error.code() != ErrorCode.DATABASE_NOT_FOUND) {
        throw error;
      }
      return Optional.empty();
    });
  }
}
