package io.elanus.role.proxy.cache;

import io.elanus.base.id.CollectionId;
import io.elanus.base.time.Clock;
import io.elanus.base.time.Deadline;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentMap;

/// Caches collections by name, alias and id, loading them from the coordinator on a miss. Failures
/// are not cached.
///
/// The maps hold futures rather than results. An invalidation removes every entry of the collection
/// and every load in flight. Such a load serves only the requests already waiting for it, which
/// began before the invalidation, so a late response cannot restore stale metadata (rule R-11).
///
/// Thread-safe.
public final class CollectionCache {
  private static final Duration LOAD_TIMEOUT = Duration.ofSeconds(10);

  private final CatalogService catalog;
  private final Clock clock;
  private final Stats stats;
  private final ConcurrentMap<Name, CompletableFuture<CachedCollection>> byName =
      new ConcurrentHashMap<>();
  private final ConcurrentMap<CollectionId, CompletableFuture<CachedCollection>> byId =
      new ConcurrentHashMap<>();

  private record Name(String database, String name) {}

  /// Receives cache hits and misses.
  public interface Stats {
    /// Records nothing.
    Stats NONE = hit -> {};

    /// Records one lookup. Joining a load in flight counts as a hit.
    void recordLookup(boolean hit);
  }

  public CollectionCache(CatalogService catalog, Clock clock, Stats stats) {
    this.catalog = catalog;
    this.clock = clock;
    this.stats = stats;
  }

  /// Returns the collection with a name or alias. Fails with DATABASE_NOT_FOUND or
  /// COLLECTION_NOT_FOUND if the database or the collection does not exist.
  public CompletableFuture<CachedCollection> byName(
      CallContext context, String database, String name) {
    return find(
        byName,
        new Name(database, name),
        context,
        CatalogService.FindCollection.byName(database, name));
  }

  /// Returns the collection with an id. Fails with COLLECTION_NOT_FOUND if it does not exist.
  public CompletableFuture<CachedCollection> byId(CallContext context, CollectionId id) {
    return find(byId, id, context, CatalogService.FindCollection.byId(id));
  }

  /// Returns the entry of `key`, starting a load if there is none. A failed load removes its entry.
  private <K> CompletableFuture<CachedCollection> find(
      ConcurrentMap<K, CompletableFuture<CachedCollection>> entries,
      K key,
      CallContext context,
      CatalogService.FindCollection request) {
    CompletableFuture<CachedCollection> cached = entries.get(key);
    stats.recordLookup(cached != null);
    if (cached != null) {
      return cached;
    }
    CompletableFuture<CachedCollection> pending = new CompletableFuture<>();
    CompletableFuture<CachedCollection> raced = entries.putIfAbsent(key, pending);
    if (raced != null) {
      return raced;
    }
    // The load is shared, so it must not inherit one caller's deadline.
    CallContext loadContext =
        new CallContext(Deadline.after(clock, LOAD_TIMEOUT), context.requestId());
    CompletableFuture<CatalogService.CollectionView> response;
    try {
      response = catalog.collection(loadContext, request);
    } catch (RuntimeException e) {
      response = CompletableFuture.failedFuture(e);
    }
    response.whenComplete((view, failure) -> {
      if (failure != null) {
        entries.remove(key, pending);
        pending.completeExceptionally(failure);
        return;
      }
      try {
        pending.complete(new CachedCollection(view));
      } catch (RuntimeException e) {
        entries.remove(key, pending);
        pending.completeExceptionally(e);
      }
    });
    return pending;
  }

  /// Evicts `names`, every other entry that resolves to `id`, and all loads in flight.
  public void invalidate(String database, List<String> names, CollectionId id) {
    for (String name : names) {
      byName.remove(new Name(database, name));
    }
    byId.remove(id);
    byName.entrySet().removeIf(entry -> mayReferTo(entry.getValue(), id));
    byId.entrySet().removeIf(entry -> mayReferTo(entry.getValue(), id));
  }

  /// Evicts all entries, including loads in flight.
  public void clear() {
    byName.clear();
    byId.clear();
  }

  /// Returns false only for a loaded entry of another collection. A load in flight may yield any
  /// id.
  private static boolean mayReferTo(CompletableFuture<CachedCollection> entry, CollectionId id) {
    return !entry.isDone() || entry.isCompletedExceptionally() || entry.join().id().equals(id);
  }

  /// Returns the number of entries. Visible for testing.
  int size() {
    return byName.size() + byId.size();
  }
}
