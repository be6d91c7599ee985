package io.elanus.role.coord.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.role.coord.fixture.FakeServiceRegistry;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ProxyCacheService;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests cache invalidation with slow, failing and new proxies (rule R-11).
///
/// A request times out after 3 seconds.
class ProxyInvalidatorTest {
  private static final NodeId HEALTHY = new NodeId(1);
  private static final NodeId FAULTY = new NodeId(2);

  private final TestThreads threads = new TestThreads();
  private final FakeServiceRegistry<ProxyCacheService> proxies = new FakeServiceRegistry<>();
  private final ProxyInvalidator invalidator =
      new ProxyInvalidator(proxies, threads, threads.loop("test", 100));

  /// The response of the [#FAULTY] proxy, which by default never arrives.
  private CompletableFuture<Done> response = new CompletableFuture<>();

  private int requests;

  private CompletableFuture<Void> invalidate() {
    proxies.add(HEALTHY, (_, _) -> CompletableFuture.completedFuture(Done.INSTANCE));
    proxies.add(
        FAULTY,
        (_, _) -> {
          requests++;
          return response;
        });
    return invalidator.invalidate("default", List.of("c"), new CollectionId(7));
  }

  @Test
  void retriesUnreachableProxyUntilItConfirms() {
    CompletableFuture<Void> invalidated = invalidate();
    threads.advance(Duration.ofSeconds(8));
    assertThat(invalidated).isNotDone();
    assertThat(requests).isGreaterThan(1);

    response = CompletableFuture.completedFuture(Done.INSTANCE);
    threads.advance(Duration.ofSeconds(4));

    assertThat(invalidated).isCompleted();
  }

  @Test
  void retriesAfterProxyError() {
    response = CompletableFuture.failedFuture(DbException.of(ErrorCode.NODE_NOT_AVAILABLE));
    CompletableFuture<Void> invalidated = invalidate();
    threads.advance(Duration.ofSeconds(1));
    assertThat(invalidated).isNotDone();

    response = CompletableFuture.completedFuture(Done.INSTANCE);
    threads.advance(Duration.ofSeconds(1));

    assertThat(invalidated).isCompleted();
  }

  @Test
  void stopsWaitingWhenProxySessionEnds() {
    CompletableFuture<Void> invalidated = invalidate();
    threads.advance(Duration.ofSeconds(5));
    assertThat(invalidated).isNotDone();

    proxies.remove(FAULTY);
    threads.advance(Duration.ofSeconds(4));

    assertThat(invalidated).isCompleted();
  }

  @Test
  void waitsUntilTheMembersAreKnown() {
    response = CompletableFuture.completedFuture(Done.INSTANCE);
    proxies.refreshFails = true;
    CompletableFuture<Void> invalidated = invalidate();
    threads.advance(Duration.ofSeconds(30));
    assertThat(invalidated).isNotDone();

    proxies.refreshFails = false;
    threads.advance(Duration.ofSeconds(1));

    assertThat(proxies.nodes()).containsExactly(HEALTHY, FAULTY);
    assertThat(invalidated).isCompleted();
  }

  @Test
  void invalidatesProxyThatJustJoined() {
    proxies.addAfterRefresh(
        FAULTY,
        (_, _) -> {
          requests++;
          return CompletableFuture.completedFuture(Done.INSTANCE);
        });

    assertThat(invalidator.invalidate("default", List.of("c"), new CollectionId(7))).isCompleted();
    assertThat(requests).isOne();
  }
}
