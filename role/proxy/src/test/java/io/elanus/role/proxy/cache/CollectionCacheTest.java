package io.elanus.role.proxy.cache;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.memory.SharedCache;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.ManualClock;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests loading and invalidation, including races between them (rule R-11).
///
/// Each catalog lookup adds a future to `loads`, which the test completes with a schema version of
/// the collection `c`.
class CollectionCacheTest {
  private static final CallContext CONTEXT = CallContext.background("test");

  private final List<CompletableFuture<CatalogService.CollectionView>> loads = new ArrayList<>();
  private final CollectionCache cache =
      new CollectionCache(
          new FakeCluster.EmptyCatalog() {
            @Override
            public CompletableFuture<CollectionView> collection(
                CallContext context, FindCollection request) {
              CompletableFuture<CollectionView> response = new CompletableFuture<>();
              loads.add(response);
              return response;
            }
          },
          new ManualClock(),
          CollectionCache.Stats.NONE,
          new SharedCache(0));

  private static CatalogService.CollectionView version(int version) {
    return new CatalogService.CollectionView(
        FakeCluster.collection(version, /* shards= */ 1),
        List.of("alias"),
        Map.of(),
        /* writeDenial= */ null,
        /* fence= */ null,
        /* awaitsRestore= */ false,
        /* castPaths= */ List.of());
  }

  @Test
  void sharesOneLoadAmongWaiters() {
    CompletableFuture<CachedCollection> first = cache.byName(CONTEXT, "default", "c");
    CompletableFuture<CachedCollection> second = cache.byName(CONTEXT, "default", "c");
    loads.get(0).complete(version(0));

    assertThat(loads).hasSize(1);
    assertThat(first.join()).isSameAs(second.join());
    assertThat(cache.byName(CONTEXT, "default", "c").join()).isSameAs(first.join());
  }

  @Test
  void discardsInFlightLoadOnInvalidation() {
    CompletableFuture<CachedCollection> early = cache.byName(CONTEXT, "default", "c");

    cache.invalidate("default", List.of("c"), FakeCluster.COLLECTION);
    loads.get(0).complete(version(0));
    CompletableFuture<CachedCollection> late = cache.byName(CONTEXT, "default", "c");
    loads.get(1).complete(version(1));

    assertThat(early.join().schema().version()).isZero();
    assertThat(late.join().schema().version()).isEqualTo(1);
  }

  @Test
  void invalidatesAliasesByCollectionId() {
    cache.byName(CONTEXT, "default", "alias");
    cache.byId(CONTEXT, FakeCluster.COLLECTION);
    loads.forEach(response -> response.complete(version(0)));

    cache.invalidate("default", List.of("c"), FakeCluster.COLLECTION);

    assertThat(cache.size()).isZero();
  }

  @Test
  void aliasesShareTheInstanceOfTheSameVersion() {
    CompletableFuture<CachedCollection> named = cache.byName(CONTEXT, "default", "c");
    CompletableFuture<CachedCollection> aliased = cache.byName(CONTEXT, "default", "alias");
    CompletableFuture<CachedCollection> newer = cache.byId(CONTEXT, FakeCluster.COLLECTION);

    loads.get(0).complete(version(0));
    loads.get(1).complete(version(0));
    loads.get(2).complete(version(1));

    assertThat(aliased.join()).isSameAs(named.join());
    assertThat(newer.join().schema().version()).isEqualTo(1);
  }

  @Test
  void keepsOtherCollections() {
    cache.byName(CONTEXT, "default", "c");
    loads.get(0).complete(version(0));

    cache.invalidate("default", List.of("other"), new CollectionId(99));

    assertThat(cache.size()).isEqualTo(1);
  }

  @Test
  void doesNotCacheFailures() {
    CompletableFuture<CachedCollection> first = cache.byName(CONTEXT, "default", "c");
    loads.get(0).completeExceptionally(DbException.of(ErrorCode.COLLECTION_NOT_FOUND));

    assertThatThrownBy(first::join).hasMessageContaining("collection not found");
    cache.byName(CONTEXT, "default", "c");
    assertThat(loads).hasSize(2);
  }
}
