package io.elanus.server.cluster;

import static io.elanus.role.coord.catalog.CatalogErrors.collectionNotFound;
import static java.util.Comparator.comparing;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.Loop;
import io.elanus.base.loop.Scheduler;
import io.elanus.base.loop.Threads;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.ExponentialBackoff;
import io.elanus.wire.meta.RbacMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.CollectionList;
import io.elanus.wire.service.CatalogService.CollectionView;
import io.elanus.wire.service.CatalogService.DatabaseList;
import io.elanus.wire.service.CatalogService.FindAccess;
import io.elanus.wire.service.CatalogService.FindCollection;
import io.elanus.wire.service.CatalogService.ListCollectionIds;
import io.elanus.wire.service.CatalogService.ListCollections;
import io.elanus.wire.service.CatalogService.ListDatabases;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.DataCoordService.IndexList;
import io.elanus.wire.service.DataCoordService.ListIndexes;
import io.elanus.wire.service.ProxyCacheService.InvalidateCache;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.FindLoad;
import io.elanus.wire.service.QueryCoordService.FindShards;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.QueryCoordService.LoadStatus;
import io.elanus.wire.service.QueryCoordService.ShardList;
import java.time.Duration;
import java.util.Collections;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A proxy's copy of the metadata that reads need, which answers its lookups while no coordinator
/// does (rule C-09). Unlike the proxy's caches, it is filled ahead of any request. It is
/// invalidated like them (rule R-11), and then fetches what it has lost, one collection at a time.
///
/// Thread-safe.
public final class CatalogMirror {
  private static final int MAX_COLLECTIONS = 4096;
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final Duration PAUSE = Duration.ofMillis(10);
  private static final Duration RETRY_DELAY = Duration.ofMillis(200);

  /// Doubles with every third poll, so a change is noticed within a third of the time that it took.
  private static final ExponentialBackoff POLLS =
      new ExponentialBackoff(RETRY_DELAY, Duration.ofMinutes(2));

  /// A collection, whose `shards` are null unless it can be read.
  private record Entry(
      CollectionView view,
      IndexList indexes,
      LoadStatus load,
      @Nullable ShardList shards,
      int polls) {}

  /// Stores a response in the mirror. Runs under its lock, and only if no invalidation has
  /// overtaken the response.
  private interface Update {
    void apply();
  }

  private final CatalogService catalog;
  private final DataCoordService data;
  private final QueryCoordService query;
  private final ShardLocator locator;
  private final Scheduler scheduler;
  private final Clock clock;

  // Guarded by `this`.
  private final Map<CollectionId, Entry> entries = new TreeMap<>();
  private @Nullable RbacMeta access;
  private @Nullable DatabaseList databases;

  /// The collections to fetch: those without an entry, and those that are due for a poll.
  private final SequencedSet<CollectionId> due = new LinkedHashSet<>();

  /// Counts the invalidations, so that a response that one has overtaken is discarded.
  private long version;

  private boolean hasOverflowed;
  private boolean isFetching;

  /// Creates an empty mirror, which starts to fetch on `loop` after the first invalidation.
  ///
  /// @param clients returns the coordinator's client for a service interface
  public CatalogMirror(
      Function<Class<?>, Object> clients, ShardLocator locator, Threads threads, Loop loop) {
    this.catalog = (CatalogService) clients.apply(CatalogService.class);
    this.data = (DataCoordService) clients.apply(DataCoordService.class);
    this.query = (QueryCoordService) clients.apply(QueryCoordService.class);
    this.locator = locator;
    this.scheduler = Scheduler.onLoop(threads, loop);
    this.clock = threads.clock();
  }

  /// Must precede the invalidation of the caches, which could otherwise refill from here.
  public synchronized void invalidate(InvalidateCache request) {
    version++;
    boolean isAll = request.equals(InvalidateCache.EVERYTHING);
    if (isAll || request.equals(InvalidateCache.ACCESS)) {
      access = null;
    }
    if (!request.names().isEmpty()) {
      forget(request.collectionId());
    } else if (!request.equals(InvalidateCache.ACCESS)) {
      databases = null;
    }
    views(view -> isAll || matches(view, request.database(), request.names()))
        .toList()
        .forEach(view -> forget(view.meta().id()));
    startFetching();
  }

  private void startFetching() {
    if (!isFetching) {
      isFetching = true;
      scheduler.schedule(Duration.ZERO, this::fetchNext);
    }
  }

  private void forget(CollectionId id) {
    entries.remove(id);
    if (due.contains(id) || entries.size() + due.size() < MAX_COLLECTIONS) {
      due.addFirst(id);
    } else {
      hasOverflowed = true;
    }
  }

  private Stream<CollectionView> views(Predicate<CollectionView> filter) {
    return entries.values().stream().map(Entry::view).filter(filter);
  }

  /// Returns whether a collection of `database` has one of `names`, which may be empty for any.
  private static boolean matches(CollectionView view, String database, List<String> names) {
    return view.meta().owner().databaseName().equals(database)
        && (names.isEmpty()
            || names.contains(view.meta().name())
            || !Collections.disjoint(names, view.aliases()));
  }

  private synchronized void fetchNext() {
    isFetching = access == null || databases == null || !due.isEmpty();
    if (isFetching) {
      long before = version;
      CallContext context = new CallContext(Deadline.after(clock, TIMEOUT), "mirror");
      Futures.onComplete(fetch(context), (update, _) -> finish(before, update));
    }
  }

  private CompletableFuture<Update> fetch(CallContext context) {
    if (access == null) {
      return fetchAccess(context);
    }
    if (databases == null) {
      return fetchDatabases(context);
    }
    CollectionId id = due.getFirst();
    due.addLast(id); // A collection whose fetch keeps failing must not hold back the others.
    return fetchCollection(context, id);
  }

  private CompletableFuture<Update> fetchAccess(CallContext context) {
    return catalog.access(context, new FindAccess()).thenApply(rbac -> () -> putAccess(rbac));
  }

  private CompletableFuture<Update> fetchDatabases(CallContext context) {
    var ids = catalog.collectionIds(context, new ListCollectionIds(MAX_COLLECTIONS + 1));
    var found = catalog.databases(context, new ListDatabases());
    return found.thenCombine(ids, (list, all) -> () -> putDatabases(list, all.ids()));
  }

  private CompletableFuture<Update> fetchCollection(CallContext context, CollectionId id) {
    var view = catalog.collection(context, FindCollection.byId(id));
    var indexes = data.indexes(context, new ListIndexes(id));
    var load = query.loadStatus(context, new FindLoad(id, List.of()));
    // A request for the placement leaves an idle collection closed.
    var placement = new FindShards(id, /* withPlacement= */ true);
    var shards = load.thenCompose(_ -> query.shards(context, placement)).exceptionally(_ -> null);
    int polls = entries.containsKey(id) ? entries.get(id).polls + 1 : 0;
    Update store =
        () -> put(new Entry(view.join(), indexes.join(), load.join(), shards.join(), polls));
    Update skip = () -> due.remove(id);
    return CompletableFuture.allOf(view, indexes, load, shards)
        .thenApply(_ -> store)
        .exceptionallyCompose(failure ->
            isDropped(failure)
                ? CompletableFuture.completedFuture(skip)
                : CompletableFuture.failedFuture(failure));
  }

  private static boolean isDropped(Throwable failure) {
    return Futures.errorOf(failure).code() == ErrorCode.COLLECTION_NOT_FOUND;
  }

  /// Ends a fetch that began at the version `before`. Its `update` is null if it has failed.
  private synchronized void finish(long before, @Nullable Update update) {
    boolean isOvertaken = version != before;
    if (update != null && !isOvertaken) {
      update.apply();
    }
    scheduler.schedule(update != null || isOvertaken ? PAUSE : RETRY_DELAY, this::fetchNext);
  }

  private void putAccess(RbacMeta rbac) {
    access = rbac;
  }

  private void putDatabases(DatabaseList list, List<CollectionId> ids) {
    databases = list;
    hasOverflowed = false;
    ids.stream().filter(id -> !entries.containsKey(id)).forEach(this::forget);
  }

  /// No invalidation announces the end of a load or of a denial of writes, so those are polled.
  private void put(Entry entry) {
    CollectionId id = entry.view.meta().id();
    entries.put(id, entry);
    LoadState settled = entry.shards == null ? LoadState.NOT_LOADED : LoadState.LOADED;
    if (entry.load.state() != settled
        || entry.view.writeDenial() != null
        || entry.view.fence() != null) {
      scheduler.schedule(POLLS.delay(entry.polls / 3), () -> poll(id, entry));
    }
    due.remove(id);
  }

  private synchronized void poll(CollectionId id, Entry known) {
    if (known.equals(entries.get(id))) {
      due.add(id);
      startFetching();
    }
  }

  /// Returns the coordinator's response to `request`, or null if it is not known.
  public synchronized @Nullable CompletableFuture<?> answer(Object request) {
    Object known =
        switch (request) {
          case FindAccess _ -> access;
          case ListDatabases _ -> databases;
          case ListCollections(var database) when isComplete(database) -> list(database);
          case FindCollection(var database, var name, _) when name != null ->
              byName(database, name);
          case FindCollection find -> of(find.id(), Entry::view);
          case ListIndexes list -> of(list.collectionId(), Entry::indexes);
          case FindLoad(var id, var partitions) when partitions.isEmpty() -> of(id, Entry::load);
          case FindShards(var id, var withPlacement) when !withPlacement -> of(id, this::route);
          default -> null;
        };
    return switch (known) {
      case null -> null;
      case DbException error -> CompletableFuture.failedFuture(error);
      case CompletableFuture<?> pending -> pending;
      default -> CompletableFuture.completedFuture(known);
    };
  }

  private @Nullable Object of(@Nullable CollectionId id, Function<Entry, @Nullable Object> part) {
    return entries.containsKey(id) ? part.apply(entries.get(id)) : null;
  }

  /// Returns whether the database is known to exist, and none of its collections can be missing.
  private boolean isComplete(String database) {
    return databases != null
        && !hasOverflowed
        && entries.keySet().containsAll(due)
        && databases.databases().stream().anyMatch(each -> each.name().equals(database));
  }

  private CollectionList list(String database) {
    var views = views(view -> matches(view, database, List.of()));
    return new CollectionList(views.sorted(comparing(view -> view.meta().name())).toList());
  }

  private @Nullable Object byName(String database, String name) {
    Optional<?> found = views(view -> matches(view, database, List.of(name))).findFirst();
    return found.isPresent() || !isComplete(database)
        ? found.orElse(null)
        : collectionNotFound(database, name);
  }

  /// Delegators move without an invalidation, so they are looked up.
  @SuppressWarnings("FutureReturnValueIgnored") // The caller awaits a result that is a future.
  private @Nullable Object route(Entry entry) {
    CollectionId id = entry.view.meta().id();
    ShardList known = entry.shards;
    if (known == null) {
      var notLoaded = DbException.withFields(ErrorCode.COLLECTION_NOT_LOADED, "collection", id);
      return entry.load.state() == LoadState.NOT_LOADED ? notLoaded : null;
    }
    return locator
        .locate(id, known)
        .thenApply(shards ->
            new ShardList(
                shards, known.loadedPartitions(), known.replicas(), known.loadingPartitions()));
  }
}
