package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.server.node.NodeActivity;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests when [HeapTrimmer] requests a collection.
class HeapTrimmerTest {
  private final FakeHeap heap = new FakeHeap();
  private long reads;
  private long openShards;
  private final HeapTrimmer trimmer =
      new HeapTrimmer(heap, () -> new NodeActivity(reads, openShards));

  private static final class FakeHeap implements HeapTrimmer.Heap {
    long committedMb = 32;
    long liveMb = 32;
    long allocatedMb;
    int collections;
    boolean serial;

    @Override
    public long committedBytes() {
      return committedMb << 20;
    }

    @Override
    public long maxBytes() {
      return 512 << 20;
    }

    @Override
    public long allocatedBytes() {
      return allocatedMb << 20;
    }

    @Override
    public boolean growsBeforeCollecting() {
      return serial;
    }

    @Override
    public void collect() {
      collections++;
      committedMb = liveMb;
    }

    @Override
    public void collectTightly() {
      collect();
    }
  }

  @Test
  void collectsOnceAfterEachBurst() {
    for (int burst = 1; burst <= 2; burst++) {
      heap.committedMb = 200;
      pass(/* periods= */ 3, /* allocatedMb= */ 500);
      assertThat(heap.collections).isEqualTo(burst - 1);

      pass(/* periods= */ 10, /* allocatedMb= */ 1);
      assertThat(heap.collections).isEqualTo(burst);
    }
  }

  @ParameterizedTest
  @CsvSource({"32, 64", "1000, 1500"})
  void boundsGarbageOfBusySerialHeapByLiveData(long liveMb, long limitMb) {
    heap.serial = true;
    heap.liveMb = liveMb;
    heap.committedMb = liveMb;
    trimmer.check();
    heap.collections = 0;

    for (long promotedMb = 0; promotedMb < 10 * (limitMb - liveMb); promotedMb += 4) {
      heap.committedMb += 4;
      heap.allocatedMb += 4;
      trimmer.check();
      assertThat(heap.committedMb).isLessThan(limitMb);
    }

    assertThat(heap.collections).isEqualTo(10);
  }

  @Test
  void sparesSearchesThePausesOfTheSerialCollectorWhileTheHeapHasRoom() {
    heap.serial = true;
    reads += 50;
    pass(/* periods= */ 1, /* allocatedMb= */ 30);
    heap.committedMb = 250;
    for (int allocatedMb : new int[] {500, 1}) {
      reads += 50;
      pass(/* periods= */ 1, allocatedMb);
    }
    assertThat(heap.collections).isZero();

    heap.committedMb = 260;
    trimmer.check();
    assertThat(heap.collections).isEqualTo(1);
  }

  @Test
  void collectsAfterWorkThatFreedLiveData() {
    heap.committedMb = 300;
    heap.liveMb = 300;
    openShards = 5000;
    pass(/* periods= */ 1, /* allocatedMb= */ 1);
    heap.liveMb = 150;
    openShards = 0;
    pass(/* periods= */ 4, /* allocatedMb= */ 100);
    pass(/* periods= */ 1, /* allocatedMb= */ 30);
    assertThat(heap.committedMb).isEqualTo(300);
    pass(/* periods= */ 1, /* allocatedMb= */ 30);
    assertThat(heap.committedMb).isEqualTo(150);
    pass(/* periods= */ 200, /* allocatedMb= */ 30);
    assertThat(heap.collections).isEqualTo(2);
  }

  @Test
  void waitsForSearchesToEnd() {
    heap.committedMb = 300;
    heap.liveMb = 150;
    pass(/* periods= */ 4, /* allocatedMb= */ 100);
    for (int i = 0; i < 100; i++) {
      reads += 50;
      pass(/* periods= */ 1, /* allocatedMb= */ 30);
    }
    assertThat(heap.collections).isZero();
    pass(/* periods= */ 2, /* allocatedMb= */ 30);
    assertThat(heap.committedMb).isEqualTo(150);
  }

  @Test
  void leavesLargeLiveHeapAloneUntilItGrowsByAQuarter() {
    heap.committedMb = 1000;
    heap.liveMb = 1000;
    pass(/* periods= */ 10, /* allocatedMb= */ 1);
    heap.committedMb = 1200;
    pass(/* periods= */ 10, /* allocatedMb= */ 1);
    assertThat(heap.collections).isEqualTo(1);

    heap.committedMb = 1250;
    pass(/* periods= */ 1, /* allocatedMb= */ 1);
    assertThat(heap.collections).isEqualTo(2);
  }

  @Test
  void measuresGrowthFromSizeThatJvmShrankToByItself() {
    heap.committedMb = 1000;
    heap.liveMb = 1000;
    pass(/* periods= */ 1, /* allocatedMb= */ 1);
    heap.committedMb = 100;
    pass(/* periods= */ 1, /* allocatedMb= */ 1);

    heap.committedMb = 300;
    pass(/* periods= */ 1, /* allocatedMb= */ 1);

    assertThat(heap.collections).isEqualTo(2);
  }

  @Test
  @Timeout(60)
  void returnsWhenServerFails() {
    heap.committedMb = 200;

    trimmer.runUntil(CompletableFuture.failedFuture(new IllegalStateException("session lost")));

    assertThat(heap.collections).isZero();
  }

  private void pass(int periods, long allocatedMb) {
    for (int i = 0; i < periods; i++) {
      heap.allocatedMb += allocatedMb;
      for (int check = 0; check < HeapTrimmer.CHECKS_PER_PERIOD; check++) {
        trimmer.check();
      }
    }
  }
}
