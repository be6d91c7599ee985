package io.elanus.base.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Tests which pages [PagedMemory] reads and verifies, against a simulated page cache.
class PagedMemoryTest {
  private static final int PAGE = 4096;
  private static final int PAGES = 4096;
  private static final int ROW = 3072;
  private static final int ROWS = PAGES * PAGE / ROW;

  /// The address of the file in the simulated cache. Its first page is number 1.
  private static final long ADDRESS = PAGE;

  private final byte[] file = new byte[PAGES * PAGE];
  private final Cache cache = new Cache();
  private final PageReader reader = new PageReader(cache, ADDRESS, file.length);
  private final PagedMemory memory = new PagedMemory(MemorySegment.ofArray(file), 0, reader, null);
  private final Random random = new Random(1);
  private final List<Integer> verifiedBlocks = new ArrayList<>();

  /// Completes a read as soon as it is requested. Pages are numbered from the start of the file.
  private static final class Cache implements PageCache {
    final BitSet resident = new BitSet();
    final List<String> calls = new ArrayList<>();
    int probes;

    @Override
    public int pageBytes() {
      return PAGE;
    }

    @Override
    public boolean contains(long address, long bytes) {
      probes++;
      return resident.nextClearBit(page(address)) >= page(address + bytes);
    }

    @Override
    public void request(long address, long bytes) {
      resident.set(page(address), page(address + bytes));
      calls.add("request " + page(address) + "-" + page(address + bytes));
    }

    @Override
    public void await(long address, long bytes) {
      calls.add("await " + page(address) + "-" + page(address + bytes));
    }

    private static int page(long address) {
      return (int) ((address - ADDRESS) / PAGE);
    }
  }

  /// Returns the file with the checksums of blocks of zeros.
  private PagedMemory checked(int blockBytes) {
    CRC32C zeros = new CRC32C();
    zeros.update(new byte[blockBytes]);
    MemorySegment bytes = MemorySegment.ofArray(file);
    BlockChecksums checksums =
        new BlockChecksums(
            bytes,
            blockBytes,
            /* skewBytes= */ 0,
            block -> {
              verifiedBlocks.add(block);
              return (int) zeros.getValue();
            },
            block -> DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, "block " + block));
    return new PagedMemory(bytes, 0, reader, checksums);
  }

  private int[] randomRows(int count) {
    return random.ints(count, 0, ROWS).toArray();
  }

  @Test
  void requestsAllMissingPagesOfABatchBeforeItWaits() {
    cache.resident.set(300);

    memory.loadRows(new int[] {801, 4, 400, 5, 800, 1000}, 5, ROW);

    assertThat(cache.calls)
        .containsExactly("request 3-5", "request 600-602", "await 3-5", "await 600-602");
  }

  @Test
  void isColdFromWhenMostPrefetchesMissUntilMostHit() {
    prefetchWithMisses(/* outOfTen= */ 3);
    assertThat(memory.isCold()).isFalse();
    prefetchWithMisses(/* outOfTen= */ 5);
    assertThat(memory.isCold()).isFalse();
    prefetchWithMisses(/* outOfTen= */ 7);
    assertThat(memory.isCold()).isTrue();
    prefetchWithMisses(/* outOfTen= */ 5);
    assertThat(memory.isCold()).isTrue();
    prefetchWithMisses(/* outOfTen= */ 3);
    assertThat(memory.isCold()).isFalse();
  }

  private void prefetchWithMisses(int outOfTen) {
    for (int i = 0; i < 10 * PagedMemory.MAX_MISS_LEAD; i++) {
      cache.resident.set(0, PAGES, i % 10 >= outOfTen);
      memory.prefetchRows(randomRows(1), 1, ROW);
    }
  }

  @Test
  void loadsExactlyTheGivenRanges() {
    long[] bounds = {10L * PAGE, 12L * PAGE + 1, 500, 500, 70L * PAGE - 1, 70L * PAGE};

    checked(PAGE).loadRanges(3, i -> bounds[2 * i], i -> bounds[2 * i + 1]);

    assertThat(cache.calls).startsWith("request 10-13", "request 69-70").hasSize(4);
    assertThat(verifiedBlocks).containsExactly(10, 11, 12, 69);
  }

  @Test
  void rarelyProbesAResidentFileButNoticesItsEviction() {
    cache.resident.set(0, PAGES);
    memory.loadRows(randomRows(PageReader.WARM_HITS), PageReader.WARM_HITS, ROW);
    cache.probes = 0;

    for (int search = 0; search < 100; search++) {
      int[] rows = randomRows(100);
      memory.prefetchRows(rows, rows.length, ROW);
      memory.loadRows(rows, rows.length, ROW);
    }
    assertThat(cache.probes).isLessThan(300);
    assertThat(cache.calls).isEmpty();

    cache.resident.clear();
    memory.prefetchRows(randomRows(100), 100, ROW);
    assertThat(cache.resident.cardinality()).isGreaterThan(100);
  }

  @Test
  void probesLittleOfAColdBatchAndWaitsForAllOfIt() {
    int[] rows = IntStream.range(0, 100).map(i -> 10 * i).toArray();

    memory.prefetchRows(rows, rows.length, PAGE);
    memory.loadRows(rows, rows.length, PAGE);

    assertThat(cache.probes).isLessThan(10);
    assertThat(cache.calls).filteredOn(call -> call.startsWith("await")).hasSize(rows.length);
    cache.calls.clear();
    memory.loadRows(rows, rows.length, PAGE);
    assertThat(cache.calls).isEmpty();
  }

  @Test
  void keepsPrefetchingAPartlyResidentFile() {
    for (int search = 0; search < 50; search++) {
      cache.resident.clear();
      IntStream.range(0, PAGES).filter(_ -> random.nextInt(10) < 8).forEach(cache.resident::set);
      int[] rows = randomRows(search % 2 == 0 ? 1000 : 30);

      memory.prefetchRows(rows, rows.length, PAGE / 2);

      assertThat(IntStream.of(rows)).allMatch(row -> cache.resident.get(row / 2));
      memory.loadRows(rows, rows.length, PAGE / 2);
    }
  }

  @Test
  void readsAheadOnlyForConsecutiveRanges() {
    memory.load(2000L * PAGE, 100);
    memory.load(1000L * PAGE, 100);
    assertThat(cache.resident.stream()).containsExactly(1000, 2000);
    cache.resident.clear();
    cache.calls.clear();

    for (int row = 0; row < ROWS; row++) {
      memory.load((long) row * ROW, ROW);
      assertThat(cache.resident.get(((row + 1) * ROW - 1) / PAGE)).isTrue();
    }

    assertThat(cache.calls).filteredOn(call -> call.startsWith("request")).hasSizeLessThan(20);
    assertThat(cache.resident.length()).isEqualTo(PAGES);
  }

  @Test
  void verifiesEachTouchedBlockOnce() {
    PagedMemory section = checked(PAGE).slice(64, file.length - 64);

    section.loadRows(new int[] {85, 0}, 2, ROW);
    section.load(0, 2L * ROW);
    section.verify(85L * ROW, 8);

    assertThat(verifiedBlocks).containsExactly(63, 64, 0, 1);
    assertThat(cache.resident.stream()).containsExactly(0, 1, 63, 64);
    section.verifyAll();
    assertThat(verifiedBlocks).hasSize(PAGES).doesNotHaveDuplicates();
  }

  @Test
  void readsWholeBlocksOnlyUntilTheyAreVerified() {
    PagedMemory large = checked(16 * PAGE);
    large.loadRows(new int[] {20}, 1, PAGE);
    cache.resident.clear();
    large.loadRows(new int[] {21}, 1, PAGE);

    assertThat(cache.calls)
        .containsExactly("request 16-32", "await 16-32", "request 21-22", "await 21-22");
  }

  @Test
  void rejectsExactlyTheRangesThatTouchACorruptBlock() {
    file[200 * PAGE + 7] = 1;
    PagedMemory checked = checked(PAGE);
    checked.load(0, 200L * PAGE);
    checked.load(201L * PAGE, file.length - 201L * PAGE);

    for (Runnable read :
        List.<Runnable>of(
            () -> checked.load(PAGE, 1000L * PAGE),
            () -> checked.verify(200L * PAGE - 1, 2),
            () -> checked.slice(200L * PAGE, 1).verifyAll(),
            () -> checked.loadRows(new int[] {3, 200, 5}, 3, PAGE),
            checked::verifyAll,
            checked::verifyAll)) {
      assertThatThrownBy(read::run).hasMessageContaining("block 200");
    }
  }
}
