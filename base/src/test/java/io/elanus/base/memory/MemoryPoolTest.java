package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Tests admission order, headroom and deadlock resolution of memory pools.
class MemoryPoolTest {
  private static final long MB = 1 << 20;

  private final MemoryBudget budget = new MemoryBudget(100 * MB, 100 * MB);

  /// Guaranteed 30 MB, of which 5 MB are headroom for small reservations; 45 MB more can be
  /// borrowed. Large reservations can therefore total 70 MB.
  private final MemoryPool requests = budget.pool(MemoryUse.REQUESTS);

  private Reservation holding(long megabytes) {
    Reservation reservation = requests.open("the request");
    reservation.grow(megabytes * MB);
    return reservation;
  }

  private static CompletableFuture<Void> await(Reservation reservation, long megabytes) {
    return reservation.growWhenFree(megabytes * MB, Cancellation.NONE);
  }

  private static DbException errorOf(CompletableFuture<Void> failed) {
    return (DbException) failed.exceptionNow();
  }

  private Reservation ownedBy(String owner, long bytes) {
    Reservation reservation = requests.open("the request");
    reservation.assignTo(owner);
    reservation.grow(bytes);
    return reservation;
  }

  /// Reserves pieces of `bytes` for `owner` until the pool rejects one.
  private void fill(String owner, long bytes) {
    boolean granted = true;
    while (granted) {
      granted = ownedBy(owner, 0).tryGrow(bytes);
    }
  }

  @Test
  void retryOverdrawsByWhatItsRequestHoldsAndNeverWaits() {
    Reservation request = holding(10);
    holding(requests.availableBytes() / MB);

    try (Reservation retry = request.openForRetry()) {
      assertThat(await(retry, 10)).isCompleted();
      assertThat(errorOf(await(retry, 10)).code()).isEqualTo(ErrorCode.RATE_LIMIT);
      assertThat(retry.bytes()).isEqualTo(10 * MB);
    }
  }

  @Test
  void loneOwnerGetsAllButAReserve() {
    fill("ann", MB);
    assertThat(requests.reservedBytes()).isEqualTo(62 * MB);
    assertThat(ownedBy("ann", 0).tryGrow(4096)).isTrue();

    fill("ann", 4096);
    assertThat(ownedBy("bob", 0).tryGrow(4 * MB)).isTrue();
    assertThat(ownedBy("bob", 0).tryGrow(4096)).isTrue();
  }

  @Test
  void waitingLargeRequestsLeaveTheHeadroomToTheirOwner() {
    Reservation running = ownedBy("ann", 50 * MB);
    for (int i = 0; i < 20; i++) {
      assertThat(await(ownedBy("ann", MB / 4), 30)).isNotDone();
    }
    running.grow(requests.availableBytes());

    assertThat(ownedBy("ann", 0).tryGrow(4096)).isTrue();
  }

  @Test
  void waitingRequestsOfOneOwnerLeaveAReserve() {
    ownedBy("ann", 50 * MB);
    for (Reservation next = ownedBy("ann", 0); next.tryGrow(MB / 4); next = ownedBy("ann", 0)) {
      assertThat(await(next, 30)).isNotDone();
    }

    assertThat(ownedBy("bob", 0).tryGrow(4 * MB)).isTrue();
  }

  @Test
  void requestsOfOneOwnerReachTheLimitWithoutDeadlock() {
    Reservation first = ownedBy("ann", 30 * MB);
    CompletableFuture<Void> second = await(ownedBy("ann", 30 * MB), 8);
    assertThat(second).isNotDone();

    assertThat(await(first, 8)).isCompleted();
    first.close();
    assertThat(second).isCompleted();
  }

  @Test
  void servesOtherOwnersAheadOfOneThatFillsTheQueue() {
    Reservation first = ownedBy("ann", 30 * MB);
    Reservation second = ownedBy("ann", 30 * MB);
    CompletableFuture<Void> oldest = await(ownedBy("ann", 0), 30);
    for (int i = 0; i < 1023; i++) {
      await(ownedBy("ann", 0), 30);
    }
    assertThat(await(ownedBy("ann", 0), 30)).isCompletedExceptionally();
    assertThat(second.isDelayingOthers()).isFalse();

    assertThat(await(ownedBy("bob", 0), 8)).isCompleted();
    CompletableFuture<Void> large = await(ownedBy("eve", 0), 20);
    assertThat(second.isDelayingOthers()).isTrue();
    first.close();

    assertThat(large).isCompleted();
    assertThat(oldest).isNotDone();
  }

  @Test
  void rejectsReservationAboveLimit() {
    DbException error = errorOf(await(holding(1), 70));

    assertThat(error.isRetriable()).isFalse();
    assertThat(error).hasMessageContaining("elanus.memory.budgetMb");
    assertThat(holding(1).tryGrow(Long.MAX_VALUE)).isFalse();
  }

  @Test
  void servesWaitersOldestFirstAndSmallRequestsImmediately() {
    Reservation running = holding(50);
    Reservation large = holding(0);
    CompletableFuture<Void> first = await(large, 65);
    CompletableFuture<Void> second = await(holding(0), 10);

    assertThat(second).isNotDone();
    assertThat(holding(0).growWhenFree(1000, Cancellation.NONE)).isCompleted();
    running.close();
    assertThat(first).isCompleted();
    assertThat(second).isNotDone();
    large.close();
    assertThat(second).isCompleted();
  }

  @Test
  void exhaustedPoolKeepsHeadroomAndOtherGuarantees() {
    holding(70);

    assertThat(holding(0).tryGrow(MB)).isFalse();
    assertThat(holding(0).tryGrow(1000)).isTrue();
    assertThat(budget.pool(MemoryUse.WAL).open("a flush").tryGrow(8 * MB)).isTrue();
  }

  @Test
  void failsTheYoungerOfTwoReservationsThatWaitForEachOther() {
    Reservation older = holding(30);
    Reservation younger = holding(30);
    CompletableFuture<Void> victim = await(younger, 30);
    CompletableFuture<Void> survivor = await(older, 30);

    assertThat(errorOf(victim).isRetriable()).isTrue();
    younger.close();
    assertThat(survivor).isCompleted();
  }

  @Test
  void resolvesDeadlocksAcrossPools() {
    Reservation request = holding(50);
    Reservation task = budget.pool(MemoryUse.TASKS).open("a task");
    task.grow(28 * MB);

    assertThat(List.of(await(request, 20), await(task, 20)))
        .filteredOn(CompletableFuture::isCompletedExceptionally)
        .hasSize(1);
  }

  @Test
  void waitingForAnotherPoolDoesNotBlockThisOne() {
    MemoryPool tasks = budget.pool(MemoryUse.TASKS);
    Reservation task = tasks.open("a task");
    task.grow(50 * MB);
    CompletableFuture<Void> large = await(holding(0), 60);

    assertThat(await(holding(0), 5)).isCompleted();
    assertThat(tasks.isUnderPressure()).isTrue();
    task.close();
    assertThat(large).isCompleted();
  }

  @Test
  void abortedWaitsAndClosedReservationsLeakNoMemory() {
    Reservation running = holding(70);
    Cancellation cancellation = new Cancellation();
    CompletableFuture<Void> cancelled = holding(0).growWhenFree(MB, cancellation);
    Reservation late = holding(0);
    CompletableFuture<Void> timedOut = await(late, 1);

    cancellation.cancel(DbException.of(ErrorCode.CANCELED));
    late.stopWaiting();
    running.close();
    running.force(MB);

    assertThat(errorOf(cancelled).code()).isEqualTo(ErrorCode.CANCELED);
    assertThat(errorOf(timedOut).isRetriable()).isTrue();
    assertThat(running.tryGrow(1)).isFalse();
    assertThat(budget.reservedBytes()).isZero();
  }

  @Test
  void smallRequestsKeepTheirHeadroomWhenAnotherPoolOverdraws() {
    holding(70);
    budget.pool(MemoryUse.WAL).open("an append").force(40 * MB);

    // Twenty quarters of a megabyte fill the 5 MB of headroom.
    for (int i = 0; i < 20; i++) {
      assertThat(holding(0).tryGrow(MB / 4)).isTrue();
    }
    assertThat(holding(0).tryGrow(MB / 4)).isFalse();
  }
}
