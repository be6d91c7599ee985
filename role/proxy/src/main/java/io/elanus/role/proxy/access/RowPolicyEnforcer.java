package io.elanus.role.proxy.access;

import io.elanus.base.config.Booleans;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.engine.expr.parse.FilterSizeEstimator;
import io.elanus.role.proxy.cache.CachedCollection;
import io.elanus.role.proxy.cache.CollectionCache;
import io.elanus.role.proxy.plan.RowRules;
import io.elanus.role.proxy.plan.RowScope;
import io.elanus.wire.access.Caller;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.PrincipalTags;
import io.elanus.wire.meta.RowPolicy;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/// Decides which rows a request may touch. It attaches the decision to the request's copy of the
/// collection, without which a collection with `rls.enabled` can be neither read nor written.
///
/// The rules and tags of a principal are cached for one version of the collection, which every
/// change of policies or tags ends.
///
/// Thread-safe.
public final class RowPolicyEnforcer {
  /// The heap of an entry in a map of tags, without its characters.
  private static final long TAG_BYTES = 128;

  private final Authorizer authorizer;
  private final CollectionCache collections;
  private final CatalogService catalog;
  private final SharedCache cache;

  private record Key(Object version, String principal, List<RowPolicy.Action> actions)
      implements SharedCache.Key<RowRules> {}

  private record TagsKey(Object version, String principal)
      implements SharedCache.Key<PrincipalTags> {}

  public RowPolicyEnforcer(
      Authorizer authorizer,
      CollectionCache collections,
      CatalogService catalog,
      SharedCache cache) {
    this.authorizer = authorizer;
    this.collections = collections;
    this.catalog = catalog;
    this.cache = cache;
  }

  /// Returns `collection` as the caller may see it in a request that needs all `actions`, of which
  /// only the first may write. Fails with PRIVILEGE_NOT_PERMITTED if the request has no principal
  /// or an action has no policy, and with a [io.elanus.role.proxy.api.PermissionDenied] if it may
  /// not skip the policies.
  public CompletableFuture<CachedCollection> scope(
      CallContext context, CachedCollection collection, List<RowPolicy.Action> actions) {
    if (!collection.needsScope()) {
      return CompletableFuture.completedFuture(collection);
    }
    Caller caller = context.caller();
    RowSecurity security = RowSecurity.of(collection.meta());
    if (caller.claim().skipsPolicies()) {
      checkNotForced(security);
      return authorizer
          .requireSkip(context, collection.id())
          .thenApply(_ -> collection.scopedTo(RowScope.ALL));
    }
    String principal = principalOf(caller, security);
    caller.account().markRestricted();
    Key key = new Key(collection.version(), principal, actions);
    RowRules rules = cache.get(key);
    return rules == null
        ? load(context, collection, key)
        : CompletableFuture.completedFuture(collection.scopedTo(new RowScope(rules)));
  }

  /// Returns the tags of a principal, whose values are JSON text.
  public CompletableFuture<Map<String, String>> tagsOf(
      CallContext context, CollectionId id, String principal) {
    return collections
        .byId(context, id)
        .thenCompose(collection -> {
          TagsKey key = new TagsKey(collection.version(), principal);
          PrincipalTags cached = cache.get(key);
          return cached != null
              ? CompletableFuture.completedFuture(cached.tags())
              : catalog
                  .principalTags(context, new CatalogService.FindPrincipalTags(id, principal))
                  .thenApplyAsync(found -> remember(key, found), LoopThread::offload);
        });
  }

  private Map<String, String> remember(TagsKey key, PrincipalTags found) {
    long chars =
        found.tags().entrySet().stream()
            .mapToLong(tag -> tag.getKey().length() + tag.getValue().length())
            .sum();
    cache.put(
        key,
        found,
        4L * key.principal.length() + 2 * chars + TAG_BYTES * (1 + found.tags().size()));
    return found.tags();
  }

  /// Rejects an import job into a collection with policies, unless its `options` ask to skip them.
  public static void checkImport(CollectionMeta collection, Map<String, String> options) {
    RowSecurity security = RowSecurity.of(collection);
    if (security.isEnabled()) {
      if (!Booleans.isTrue(options.get("skip_rls"))) {
        throw RowScope.denial(
            "an import job cannot apply the policies; set its option skip_rls, or insert the rows");
      }
      checkNotForced(security);
    }
  }

  private static void checkNotForced(RowSecurity security) {
    if (security.isForced()) {
      throw RowScope.denial("skip_rls is not allowed, because " + RowSecurity.FORCE + " is set");
    }
  }

  private static String principalOf(Caller caller, RowSecurity security) {
    if (!security.principalIsUser()) {
      if (caller.claim().principal().isEmpty()) {
        throw RowScope.denial("the request needs rls_principal or skip_rls");
      }
    } else if (caller.user().isEmpty() || !caller.principal().equals(caller.user())) {
      throw RowScope.denial(
          "the principal must be the user who has signed in, because "
              + RowSecurity.PRINCIPAL_IS_USER
              + " is set");
    }
    return caller.principal();
  }

  private CompletableFuture<CachedCollection> load(
      CallContext context, CachedCollection collection, Key key) {
    CollectionMeta meta = collection.meta();
    for (RowPolicy.Action action : key.actions) {
      if (meta.policies().stream().noneMatch(policy -> policy.actions().contains(action))) {
        throw RowScope.denial("no policy applies to " + action.wireName());
      }
    }
    var template = new RowRules.Template(meta, key.actions);
    if (!template.readsTags()) {
      return CompletableFuture.completedFuture(
          remember(collection, key, template.bind(key.principal, Map.of())));
    }
    return catalog
        .principalTags(context, new CatalogService.FindPrincipalTags(meta.id(), key.principal))
        .thenComposeAsync(
            found ->
                collections
                    .byId(context, meta.id())
                    .thenCompose(current ->
                        // Older policies with newer tags could allow what neither state did.
                        current.meta().policies().equals(meta.policies())
                                && RowSecurity.of(current.meta()).equals(RowSecurity.of(meta))
                            ? CompletableFuture.completedFuture(
                                remember(
                                    collection, key, template.bind(key.principal, found.tags())))
                            : scope(context, current, key.actions)),
            LoopThread::offload);
  }

  private CachedCollection remember(CachedCollection collection, Key key, RowRules rules) {
    CollectionSchema schema = collection.schema();
    cache.put(
        key,
        rules,
        2L * key.principal.length()
            + FilterSizeEstimator.ofCached(rules.using().text(), rules.using().expr(), schema)
            + FilterSizeEstimator.ofCached("", rules.check(), schema)
            + FilterSizeEstimator.ofCached("", rules.overwriteCheck(), schema));
    return collection.scopedTo(new RowScope(rules));
  }
}
