package io.elanus.role.proxy.cache;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.memory.SharedCache;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.Caller;
import io.elanus.wire.access.Operation;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/// Runs the real caches behind the limiter, in virtual time.
class LookupLimiterTest {
  private static final int RATE = 1_000;
  private static final CallContext CONTEXT = CallContext.background("test");
  private static final CollectionId ID = new CollectionId(1);

  private final TestThreads threads = new TestThreads();
  private final SimpleMeterRegistry metrics = new SimpleMeterRegistry();
  private int proxies = 1;
  private NodeId leader = new NodeId(1);
  private int calls;
  private int staleRoutes;
  private final LookupLimiter limiter = new LookupLimiter(RATE, () -> proxies, threads, metrics);

  /// Finds no collection.
  private final CollectionCache collections =
      new CollectionCache(
          client(
              CatalogService.class,
              () -> {
                throw DbException.of(ErrorCode.COLLECTION_NOT_FOUND);
              }),
          threads.clock(),
          CollectionCache.Stats.NONE,
          new SharedCache(0));

  private final RouteCache routes =
      new RouteCache(
          client(QueryCoordService.class, this::shards),
          client(DataCoordService.class, () -> new DataCoordService.IndexList(List.of())),
          threads.clock(),
          () -> staleRoutes++);

  private Object shards() {
    VChannel vchannel = VChannel.of(PChannel.of("dml", 0), ID, 0);
    return new QueryCoordService.ShardList(
        List.of(new QueryCoordService.Shard(vchannel, leader)), List.of(), List.of(), List.of());
  }

  private <S> S client(Class<S> service, Supplier<Object> response) {
    Object coordinator =
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, _, _) -> {
              calls++;
              return CompletableFuture.completedFuture(response.get());
            });
    return limiter.limit(service, service.cast(coordinator));
  }

  private CompletableFuture<?> findAbsent(int number) {
    return collections.byName(CONTEXT, "default", "absent" + number);
  }

  private static ErrorCode errorOf(CompletableFuture<?> failed) {
    return WireStatus.classify(failed.exceptionNow()).code();
  }

  @Test
  void refreshesWithoutDelayWhileWithinTheBudget() {
    CollectionRoute stale = routes.get(CONTEXT, ID).resultNow();
    leader = new NodeId(2);

    routes.invalidateIfSame(ID, stale);
    routes.invalidateIfSame(ID, stale);

    assertThat(routes.get(CONTEXT, ID).resultNow()).isNotEqualTo(stale);
    assertThat(staleRoutes).isOne();
  }

  @Test
  void holdsRefreshesOfStaleRoutesWithinTheBudget() {
    for (int ms = 0; ms < 2_000; ms++) {
      for (int i = 1; i <= 20; i++) {
        CollectionId id = new CollectionId(i);
        routes.get(CONTEXT, id).thenAccept(route -> routes.invalidateIfSame(id, route));
      }
      threads.advance(Duration.ofMillis(1));
    }

    // The reads would cause 80,000 calls. The burst adds a tenth of a second's budget.
    assertThat(calls).isBetween(2 * RATE, 2 * RATE + RATE / 10 + 1);
    assertThat(metrics.get("elanus_proxy_lookup_rejected").counter().count()).isZero();
  }

  @Test
  void spreadsTheRefillOfEmptyCachesOverAllProxies() {
    proxies = 4;
    List<CompletableFuture<?>> loads = new ArrayList<>();
    for (int i = 1; i <= 500; i++) {
      loads.add(routes.get(CONTEXT, new CollectionId(i)));
    }

    threads.advance(Duration.ofSeconds(1));
    assertThat(calls).isBetween(RATE / 4, (RATE + RATE / 10) / 4 + 1);
    threads.advance(Duration.ofSeconds(3));
    assertThat(loads).allSatisfy(load -> assertThat(load).isCompleted());
  }

  @Test
  void lookupsOfAbsentCollectionsDoNotStarveRoutes() {
    for (int i = 0; i < 2 * RATE; i++) {
      findAbsent(i);
    }

    CompletableFuture<CollectionRoute> route = routes.get(CONTEXT, ID);
    threads.advance(Duration.ofMillis(3));

    assertThat(route).isCompleted();
  }

  @Test
  void delayedLookupReadsTheStateAtTheTimeItIsSent() {
    for (int i = 0; i < RATE; i++) {
      findAbsent(i);
    }
    CompletableFuture<CollectionRoute> delayed = routes.get(CONTEXT, ID);

    leader = new NodeId(2);
    routes.invalidate(ID);
    CollectionRoute fresh = threads.await(routes.get(CONTEXT, ID), Duration.ofSeconds(1));

    assertThat(fresh.shards()).isEqualTo(((QueryCoordService.ShardList) shards()).shards());
    assertThat(delayed.resultNow()).isEqualTo(fresh);
  }

  @Test
  void rejectsLookupsBeyondTheBacklogAndFailsWaitingOnesOnClose() {
    List<CompletableFuture<?>> lookups = new ArrayList<>();
    for (int i = 0; i < 4 * RATE; i++) {
      lookups.add(findAbsent(i));
    }
    limiter.close();

    assertThat(errorOf(lookups.getFirst())).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
    assertThat(errorOf(lookups.get(3 * RATE))).isEqualTo(ErrorCode.SERVICE_UNAVAILABLE);
    assertThat(errorOf(lookups.getLast())).isEqualTo(ErrorCode.RATE_LIMIT);
  }

  @Test
  void lookupsOfOneUserDoNotDelayThoseOfAnother() {
    CallContext ann = CONTEXT.withCaller(new Caller("ann", Operation.UNKNOWN, ""));
    for (int i = 0; i < 4 * RATE; i++) {
      collections.byName(ann, "default", "flood" + i);
    }
    CompletableFuture<?> other = findAbsent(0);

    threads.advance(Duration.ofMillis(3));

    assertThat(errorOf(other)).isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
  }
}
