package io.elanus.role.proxy.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.base.loop.LoopThread;
import io.elanus.base.memory.SharedCache;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.FindCollection;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/// Caches collections by name, alias and id, loading them from the coordinator on a miss. Failures
/// are not cached.
///
/// The cache holds futures rather than results. An invalidation removes every entry of the
/// collection and every load in flight. Such a load serves only the requests already waiting for
/// it, which began before the invalidation, so a late response cannot restore stale metadata (rule
///
///
/// Thread-safe.
public final class CollectionCache {
  private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(10);

  private final CatalogService catalog;
  private final Clock clock;
  private final Stats stats;
  private final SharedCache plans;

  /// Read without the lock and modified under it.
  private final ConcurrentMap<FindCollection, CompletableFuture<CachedCollection>> entries =
      new ConcurrentHashMap<>();

  // These two let an invalidation find its entries without visiting those of other collections.
  @GuardedBy("this")
  private final Set<FindCollection> loading = new HashSet<>();

  @GuardedBy("this")
  private final Map<CollectionId, Set<FindCollection>> keysByCollection = new HashMap<>();

  /// Receives cache hits and misses.
  public interface Stats {
    /// Records nothing.
    Stats NONE = hit -> {};

    /// Records one lookup. Joining a load in flight counts as a hit.
    void recordLookup(boolean hit);
  }

  public CollectionCache(CatalogService catalog, Clock clock, Stats stats, SharedCache plans) {
    this.catalog = catalog;
    this.clock = clock;
    this.stats = stats;
    this.plans = plans;
  }

  /// Returns the collection with a name or alias. Fails with DATABASE_NOT_FOUND or
  /// COLLECTION_NOT_FOUND if the database or the collection does not exist.
  public CompletableFuture<CachedCollection> byName(
      CallContext context, String database, String name) {
    return find(context, FindCollection.byName(database, name));
  }

  /// Returns the id behind a name or alias if it is cached, and otherwise null.
  public @Nullable CollectionId cachedId(String database, String name) {
    CompletableFuture<CachedCollection> entry = entries.get(FindCollection.byName(database, name));
    return (entry != null && entry.state() == Future.State.SUCCESS) ? entry.resultNow().id() : null;
  }

  /// Returns the collection with an id. Fails with COLLECTION_NOT_FOUND if it does not exist.
  public CompletableFuture<CachedCollection> byId(CallContext context, CollectionId id) {
    return find(context, FindCollection.byId(id));
  }

  /// Returns the entry of `key`, starting a load if there is none. A failed load removes its entry.
  private CompletableFuture<CachedCollection> find(CallContext context, FindCollection key) {
    CompletableFuture<CachedCollection> cached = entries.get(key);
    stats.recordLookup(cached != null);
    if (cached != null) {
      return cached;
    }
    CompletableFuture<CachedCollection> pending = new CompletableFuture<>();
    synchronized (this) {
      CompletableFuture<CachedCollection> raced = entries.putIfAbsent(key, pending);
      if (raced != null) {
        return raced;
      }
      loading.add(key);
    }
    // The load is shared, so it must not inherit one caller's deadline.
    CallContext loadContext = context.detached(Deadline.after(clock, LOAD_TIMEOUT));
    CompletableFuture<CatalogService.CollectionView> response =
        Futures.call(() -> catalog.collection(loadContext, key));
    // An entry builds analyzers, and the requests that wait for it may be large.
    Futures.onComplete(
        response,
        (view, failure) -> {
          if (failure != null) {
            finishLoad(key, pending, /* found= */ null);
            pending.completeExceptionally(failure);
            return;
          }
          try {
            CachedCollection loaded = instanceOf(view);
            finishLoad(key, pending, loaded.id());
            pending.complete(loaded);
          } catch (RuntimeException e) {
            finishLoad(key, pending, /* found= */ null);
            pending.completeExceptionally(e);
          }
        },
        LoopThread::offload);
    return pending;
  }

  /// The aliases of a collection share one instance, so that they do not multiply its size.
  private CachedCollection instanceOf(CatalogService.CollectionView view) {
    return findEqual(view).orElseGet(() -> new CachedCollection(view, plans));
  }

  private synchronized Optional<CachedCollection> findEqual(CatalogService.CollectionView view) {
    return keysByCollection.getOrDefault(view.meta().id(), Set.of()).stream()
        .map(entries::get)
        .filter(entry -> entry != null && entry.state() == Future.State.SUCCESS)
        .map(CompletableFuture::resultNow)
        .filter(cached -> cached.view().equals(view))
        .findAny();
  }

  /// Indexes or removes the entry of a finished load, unless it has been invalidated.
  ///
  /// @param found the loaded collection, or null if the load failed
  private synchronized void finishLoad(
      FindCollection key, CompletableFuture<CachedCollection> load, @Nullable CollectionId found) {
    boolean isCurrent =
        found == null ? entries.remove(key, load) : entries.replace(key, load, load);
    if (isCurrent) {
      loading.remove(key);
    }
    if (isCurrent && found != null) {
      keysByCollection.computeIfAbsent(found, _ -> new HashSet<>(2)).add(key);
    }
  }

  /// Evicts `names`, every other entry that resolves to `id`, and all loads in flight, which may
  /// yield any id.
  public synchronized void invalidate(String database, List<String> names, CollectionId id) {
    for (String name : names) {
      entries.remove(FindCollection.byName(database, name));
    }
    keysByCollection.getOrDefault(id, Set.of()).forEach(entries::remove);
    keysByCollection.remove(id);
    loading.forEach(entries::remove);
    loading.clear();
  }

  /// Evicts the collections of a database, and all loads in flight.
  public synchronized void invalidateDatabase(String database) {
    loading.forEach(entries::remove);
    loading.clear();
    for (Set<FindCollection> keys : keysByCollection.values()) {
      keys.removeIf(key -> mayBeIn(database, entries.get(key)) && entries.remove(key) != null);
    }
    keysByCollection.values().removeIf(Set::isEmpty);
  }

  /// An entry is indexed just before it completes, so an incomplete one can be in any database.
  private static boolean mayBeIn(
      String database, @Nullable CompletableFuture<CachedCollection> entry) {
    return entry != null
        && (!entry.isDone() || entry.join().meta().owner().databaseName().equals(database));
  }

  /// Evicts all entries, including loads in flight.
  public synchronized void clear() {
    entries.clear();
    keysByCollection.clear();
    loading.clear();
  }

  /// Returns the number of entries. Visible for testing.
  int size() {
    return entries.size();
  }
}
