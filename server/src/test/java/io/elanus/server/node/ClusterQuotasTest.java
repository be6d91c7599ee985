package io.elanus.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.role.coord.quota.QuotaCenter;
import io.elanus.role.proxy.quota.QuotaConfig;
import io.elanus.role.proxy.quota.QuotaManager;
import io.elanus.role.proxy.quota.QuotaPeers;
import io.elanus.role.proxy.quota.QuotaRequest;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.access.RateClass;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.DataCoordService;
import io.elanus.wire.service.QuotaService;
import io.elanus.wire.status.WireStatus;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests that several proxies and a coordinator enforce one rate together, in simulated time.
@Tag("full")
class ClusterQuotasTest {
  private static final int RATE = 200;
  private static final int SECONDS = 20;
  private static final Duration STEP = Duration.ofMillis(10);
  private static final Duration LATENCY = Duration.ofMillis(15);

  private final TestThreads threads = new TestThreads();
  private final List<QuotaManager> proxies = new ArrayList<>();
  private final Map<String, String> settings =
      new HashMap<>(
          Map.of(
              "quotaAndLimits.enabled", "true",
              "quotaAndLimits.dql.enabled", "true",
              "quotaAndLimits.dql.searchRate.max", Integer.toString(RATE)));
  private QuotaCenter center = new QuotaCenter(threads.clock());
  private boolean reachable = true;
  private int calls;

  private CompletableFuture<QuotaService.Grants> call(
      CallContext context, QuotaService.AcquireTokens request) {
    calls++;
    CompletableFuture<QuotaService.Grants> response = new CompletableFuture<>();
    if (reachable) {
      QuotaService.Grants grants = center.acquire(context, request).join();
      threads.timers().after(LATENCY, Runnable::run, () -> response.complete(grants));
    } else {
      threads
          .timers()
          .after(
              context.deadline().remaining(threads.clock()),
              Runnable::run,
              () -> response.completeExceptionally(DbException.of(ErrorCode.DEADLINE_EXCEEDED)));
    }
    return response;
  }

  private static <S> S silent(Class<S> service) {
    return service.cast(
        Proxy.newProxyInstance(
            service.getClassLoader(),
            new Class<?>[] {service},
            (_, _, _) -> new CompletableFuture<>()));
  }

  private void addProxies(int count) {
    for (int i = 0; i < count; i++) {
      proxies.add(
          new QuotaManager(
              ConfigBinder.bind(QuotaConfig.class, Settings.of(settings)),
              new QuotaManager.Sources(
                  silent(CatalogService.class),
                  silent(DataCoordService.class),
                  () -> 0,
                  new QuotaPeers(this::call, proxies::size),
                  (_, _, _) -> new CompletableFuture<>()),
              threads,
              new SimpleMeterRegistry()));
    }
  }

  /// Returns whether the request is admitted.
  private CompletableFuture<Boolean> submit(int proxy, RateClass type, String database, int cost) {
    return proxies
        .get(proxy)
        .runIfAdmitted(
            CallContext.background("test"),
            new QuotaRequest(type, database, "", List.of(), cost),
            CompletableFuture::new,
            () -> CompletableFuture.completedFuture(true))
        .exceptionally(failure -> {
          assertThat(WireStatus.classify(failure).code()).isEqualTo(ErrorCode.RATE_LIMIT);
          return false;
        });
  }

  private boolean isAdmitted(int proxy, String database, int cost) {
    CompletableFuture<Boolean> admitted = submit(proxy, RateClass.DQL_SEARCH, database, cost);
    threads.advance(LATENCY);
    return admitted.resultNow();
  }

  /// Offers `perSecond[i]` searches to proxy `i` and returns the number that were admitted.
  private long offer(int... perSecond) {
    List<CompletableFuture<Boolean>> searches = new ArrayList<>();
    for (int step = 0; step < SECONDS * 100; step++) {
      for (int proxy = 0; proxy < perSecond.length; proxy++) {
        int due = (step + 1) * perSecond[proxy] / 100 - step * perSecond[proxy] / 100;
        for (int i = 0; i < due; i++) {
          searches.add(submit(proxy, RateClass.DQL_SEARCH, "default", 1));
        }
      }
      threads.advance(STEP);
    }
    for (int step = 0; step < 100; step++) {
      threads.advance(STEP);
    }
    return searches.stream().filter(CompletableFuture::resultNow).count();
  }

  /// Allows for the bucket's capacity of one second and for the prefetched tokens.
  private static void assertAtRate(long admitted, int rate) {
    assertThat(admitted).isBetween((long) rate * SECONDS, (long) (rate * (SECONDS + 1.5)));
  }

  @Test
  void rateHoldsHoweverTheLoadIsSpread() {
    addProxies(4);

    assertAtRate(offer(1000, 0, 0, 0), RATE);
    assertAtRate(offer(1000, 1000, 1000, 1000), RATE);
    assertAtRate(offer(5, 20, 0, 3000), RATE);
  }

  @Test
  void loadBelowTheRateIsNeverRejected() {
    addProxies(12);

    assertThat(offer(180)).isEqualTo(180 * SECONDS);
    assertThat(offer(0, 150, 20, 5, 1)).isEqualTo(176 * SECONDS);
    assertThat(offer(IntStream.range(0, 12).map(_ -> 15).toArray())).isEqualTo(180 * SECONDS);
  }

  @Test
  void rateHoldsWhenProxiesJoinAndLeave() {
    addProxies(1);
    assertAtRate(offer(1000), RATE);
    assertThat(calls).as("calls of the only proxy").isZero();

    addProxies(2);
    assertAtRate(offer(1000, 1000, 1000), RATE);

    proxies.removeLast().close();
    assertAtRate(offer(1000, 1000), RATE);

    proxies.removeLast().close();
    assertAtRate(offer(1000), RATE);
  }

  @Test
  void proxiesKeepTheirShareWithoutACoordinator() {
    addProxies(4);
    reachable = false;

    assertAtRate(offer(1000, 1000, 1000, 1000), RATE);
    assertAtRate(offer(1000), RATE / 4);

    reachable = true;
    center = new QuotaCenter(threads.clock());
    assertAtRate(offer(1000), RATE);
  }

  @Test
  void callsDoNotGrowWithTheLoad() {
    addProxies(2);

    offer(3000, 3000);

    assertThat(calls).isLessThan(2 * 15 * SECONDS);
  }

  @Test
  void requestsWithoutALimitMakeNoCalls() {
    addProxies(2);

    assertThat(submit(0, RateClass.DQL_QUERY, "default", 1)).isCompletedWithValue(true);
    threads.advance(Duration.ofMinutes(1));

    assertThat(calls).isZero();
  }

  @Test
  void lowRateAdmitsOneRequestOnAnyProxy() {
    settings.put("quotaAndLimits.dql.searchRate.max", "0.1");
    addProxies(2);

    assertThat(isAdmitted(0, "default", 1)).isTrue();
    assertThat(isAdmitted(1, "default", 1)).isFalse();
    threads.advance(Duration.ofSeconds(9));
    assertThat(isAdmitted(0, "default", 1)).isFalse();
    threads.advance(Duration.ofSeconds(1));
    assertThat(isAdmitted(1, "default", 1)).isTrue();
  }

  @Test
  void debtOfALargeRequestDelaysAllProxies() {
    addProxies(2);

    assertThat(isAdmitted(0, "default", 30 * RATE)).isTrue();
    threads.advance(Duration.ofSeconds(28));
    assertThat(isAdmitted(1, "default", 1)).isFalse();
    threads.advance(Duration.ofSeconds(2));
    assertThat(isAdmitted(1, "default", 1)).isTrue();
  }

  @Test
  void requestsThatOneLevelRejectsLeaveTheOthersTheirRate() {
    settings.put("quotaAndLimits.dql.searchRate.db.max", "20");
    addProxies(2);
    assertAtRate(offer(1000, 1000), 20);

    offer(1000, 1000);

    for (int database = 0; database < 9; database++) {
      assertThat(isAdmitted(database % 2, "other" + database, 20)).isTrue();
    }
  }
}
