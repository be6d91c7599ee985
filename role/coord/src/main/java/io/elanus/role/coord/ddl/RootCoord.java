package io.elanus.role.coord.ddl;

import io.elanus.base.id.CollectionId;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.secret.Bcrypt;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.broadcast.AckCallbacks;
import io.elanus.role.coord.broadcast.BroadcastRouter;
import io.elanus.role.coord.broadcast.Broadcaster;
import io.elanus.role.coord.broadcast.BroadcasterDeps.ClusterRole;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogCallbacks;
import io.elanus.role.coord.catalog.ChannelPlacer;
import io.elanus.role.coord.catalog.ProxyInvalidator;
import io.elanus.role.coord.catalog.RbacDefaults;
import io.elanus.role.coord.context.CatalogListener;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.RestoreJobs;
import io.elanus.role.coord.datacoord.DataCoord;
import io.elanus.role.coord.imports.ImportCoord;
import io.elanus.role.coord.load.QueryCoord;
import io.elanus.role.coord.load.ReplicaNodes;
import io.elanus.role.coord.replication.Replicator;
import io.elanus.role.coord.resourcegroup.ResourceGroupManager;
import io.elanus.role.coord.resourcegroup.ResourceGroupViews;
import io.elanus.role.coord.tso.Tso;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.UserMeta;
import io.elanus.wire.service.CatalogService;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Wires the catalog, its ack callbacks and the DDL handlers. Call [#register] and
/// [#createService], then [#load], then [#setServing].
///
/// Thread-safe once serving.
public final class RootCoord {

  private final CoordinatorDeps deps;
  private final FencedStore store;
  private final Catalog catalog = new Catalog();
  private final ResourceGroupManager groups;
  private final ChannelPlacer placer;
  private final RbacDefaults defaults;
  private final List<PChannel> pchannels;
  private final List<CatalogListener> listeners = new ArrayList<>();
  private final CompletableFuture<Void> startedServing = new CompletableFuture<>();
  private final CompletableFuture<Void> proxyCachesInvalidated = new CompletableFuture<>();
  private final Set<CollectionId> announcing = ConcurrentHashMap.newKeySet();
  private @Nullable ProxyInvalidator invalidator;
  private volatile boolean serving;

  /// Creates an instance with an empty catalog.
  ///
  /// @param pchannels all PChannels in index order; the first carries the control channel
  public RootCoord(
      CoordinatorDeps deps,
      FencedStore store,
      List<PChannel> pchannels,
      Predicate<PChannel> isDamaged) {
    this.deps = deps;
    this.store = store;
    this.pchannels = List.copyOf(pchannels);
    store.budget().attach(catalog);
    this.groups = new ResourceGroupManager(catalog, deps.nodes().queryNodes(), store);
    this.placer = new ChannelPlacer(pchannels, isDamaged);
    this.defaults = new RbacDefaults(deps.config(), this::newRootUser);
  }

  public Catalog catalog() {
    return catalog;
  }

  /// Returns the mapping from a load configuration to the QueryNodes of its resource groups.
  public ReplicaNodes replicaNodes() {
    return groups;
  }

  /// Adds a listener. Must be called before the first broadcast.
  public void addListener(CatalogListener listener) {
    listeners.add(listener);
  }

  /// Registers the catalog's ack callbacks.
  ///
  /// @param loop the broadcaster's event loop
  public void register(AckCallbacks registry, Loop loop, RestoreJobs restores) {
    ProxyInvalidator proxies =
        new ProxyInvalidator(deps.nodes().proxies(), deps.runtime().threads(), loop);
    invalidator = proxies;
    CatalogCallbacks.register(registry, catalog, placer, proxies, listeners, restores, clusterId());
    Futures.detach(
        "invalidating the caches of the proxies",
        startedServing
            .thenCompose(_ -> proxies.invalidateEverything())
            .thenRun(() -> proxyCachesInvalidated.complete(null)));
  }

  /// Makes the proxies look a collection up again, so that they learn that it accepts no writes.
  /// Does nothing while an earlier call is in progress.
  public void announceWriteDenial(CollectionId id) {
    CollectionMeta meta = catalog.collection(id);
    if (meta != null && announcing.add(id)) {
      Futures.detach(
          "announcing a denial of writes",
          Objects.requireNonNull(invalidator)
              .invalidate(meta.owner().databaseName(), List.of(meta.name()), id)
              .thenRun(() -> announcing.remove(id)));
    }
  }

  /// Makes all proxies look everything up again. Completes when they have confirmed.
  public CompletableFuture<Void> invalidateProxyCaches() {
    return Objects.requireNonNull(invalidator).invalidateEverything();
  }

  /// Returns a future that completes when all proxies have dropped what they cached under earlier
  /// coordinators. A predecessor may have crashed between committing a change and invalidating
  /// caches. No DDL may respond before then, because its response could acknowledge that change
  /// (rule R-11).
  public CompletableFuture<Void> whenProxyCachesInvalidated() {
    return proxyCachesInvalidated;
  }

  /// Loads the catalog. Must complete before the broadcaster recovers.
  public CompletableFuture<Void> load() {
    return catalog
        .load(store, defaults, HybridTs.of(deps.runtime().threads().clock().wallMs(), 0))
        .thenRun(() -> catalog.collections().forEach(placer::add))
        .thenCompose(_ -> groups.load());
  }

  /// Creates the root user. The default password gets the lowest bcrypt cost: it is public, so a
  /// costly hash would only slow the first start.
  private UserMeta newRootUser() {
    String password = deps.config().users().rootPassword();
    boolean isDefault = password.equals(UserMeta.DEFAULT_ROOT_PASSWORD);
    return new UserMeta(
        UserMeta.ROOT,
        Bcrypt.hash(password, isDefault ? Bcrypt.MIN_COST : Bcrypt.COST),
        /* description= */ "");
  }

  /// Creates the catalog service. It fails with SERVICE_NOT_READY before [#setServing] and after
  /// the leader lease expires, because proxies would cache its stale responses.
  public CatalogService createService(
      Broadcaster broadcaster,
      Tso tso,
      DataCoord dataCoord,
      QueryCoord queryCoord,
      ImportCoord importCoord,
      Replicator replicator) {
    DdlRunner runner =
        new DdlRunner(
            catalog,
            broadcaster,
            tso,
            new BroadcastRouter(pchannels),
            deps.runtime().threads(),
            store.budget());
    ReplicationDdl replication = new ReplicationDdl(catalog, runner, replicator, tso);
    RbacDdl access = new RbacDdl(catalog, deps.config(), defaults.builtInRoleNames());
    RootPassword rootPassword =
        new RootPassword(
            catalog,
            runner,
            access,
            deps.config().users(),
            deps.runtime().threads().blocking("coord/root-password"));
    // Also without authorization.
    Futures.detach(
        "examining the password of root",
        startedServing.thenCompose(_ -> rootPassword.effective()));
    DropRetention retention =
        new DropRetention(
            catalog,
            runner,
            deps,
            tso,
            replicator::isSecondaryShortOfSpace,
            dataCoord.segmentCatalog()::storedBytes);
    addListener(retention);
    Futures.onSuccess(startedServing, _ -> retention.start());
    IndexReplacer replacer = new IndexReplacer(catalog, runner, dataCoord);
    addListener(replacer);
    Futures.onSuccess(startedServing, _ -> replacer.start());
    return new CatalogServiceImpl(
        catalog,
        runner,
        new CatalogServiceImpl.Deps(
            access,
            rootPassword,
            replication,
            new ResourceGroupViews(catalog, groups, queryCoord),
            placer,
            dataCoord,
            importCoord,
            new SnapshotDdl.Services(
                deps.stores().objects(),
                deps.stores().verifier(),
                deps.runtime().threads().blocking("coord/snapshots"),
                tso,
                deps.runtime().clock()),
            retention,
            new VersionGate(
                deps.stores().version(),
                replicator.checks(),
                deps.nodes().streaming(),
                dataCoord::onVersionRaised)),
        deps.config(),
        this::isServing,
        replicator::fence);
  }

  private boolean isServing() {
    return serving && deps.leadership().isHeld();
  }

  private String clusterId() {
    return deps.config().channels().clusterPrefix();
  }

  /// Returns the cluster's current replication role.
  public ClusterRole role() {
    return catalog.replicationState().isPrimary() ? ClusterRole.PRIMARY : ClusterRole.SECONDARY;
  }

  /// Enables or disables the catalog service. Enabling it for the first time invalidates all proxy
  /// caches.
  public void setServing(boolean enabled) {
    serving = enabled;
    if (enabled) {
      startedServing.complete(null);
    }
  }
}
