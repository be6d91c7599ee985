package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.cancel.Cancellation;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.work.Execution;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairPool;
import io.elanus.base.work.WorkScope;
import org.junit.jupiter.api.Test;

class SharedCacheTest {
  private static final int ENTRY_BYTES = 100_000;

  private record Id(int value) implements SharedCache.Key<String> {}

  /// Has room for ten entries.
  private final SharedCache cache = new SharedCache(ENTRY_BYTES * 21 / 2);

  @Test
  void evictsTheOldestEntryThatWasNotRead() {
    for (int i = 0; i < 10; i++) {
      cache.put(new Id(i), "value", ENTRY_BYTES);
    }
    assertThat(cache.get(new Id(0))).isNotNull();

    cache.put(new Id(10), "value", ENTRY_BYTES);

    assertThat(cache.get(new Id(0))).isNotNull();
    assertThat(cache.get(new Id(1))).isNull();
    assertThat(cache.get(new Id(2))).isNotNull();
  }

  @Test
  void dropsAValueThatHasOutgrownTheCache() {
    cache.put(new Id(0), "small", ENTRY_BYTES);
    cache.put(new Id(0), "large", 6 * ENTRY_BYTES);

    assertThat(cache.get(new Id(0))).isNull();
    assertThat(cache.sizeBytes()).isZero();
  }

  @Test
  void chargesDisplaceEntries() {
    for (int i = 0; i < 10; i++) {
      cache.put(new Id(i), "value", ENTRY_BYTES);
    }

    cache.charge(5 * ENTRY_BYTES);
    cache.charge(-5 * ENTRY_BYTES);

    assertThat(cache.get(new Id(4))).isNull();
    assertThat(cache.get(new Id(5))).isNotNull();
  }

  @Test
  void anEntryTakesOverTheReservationOfItsRequest() {
    Reservation memory = MemoryBudget.unlimited().pool(MemoryUse.REQUESTS).open("test");
    try (FairPool pool = new FairPool(new SystemThreads("test", (_, _) -> {}), "test", 1, 1)) {
      for (String built : new String[] {"first", "second"}) {
        Execution request = new Execution(pool, FairKey.of("key"), Cancellation.NONE, memory);
        try (var _ = request.enter()) {
          String value =
              cache.get(
                  new Id(0),
                  WorkScope.METER,
                  () -> {
                    WorkScope.reserve(ENTRY_BYTES);
                    return built;
                  },
                  _ -> 0);
          assertThat(value).isEqualTo("first");
        }
        assertThat(request.usedBytes()).isEqualTo(ENTRY_BYTES);
        assertThat(cache.sizeBytes()).isBetween((long) ENTRY_BYTES, ENTRY_BYTES + 1000L);
      }
    }
  }
}
