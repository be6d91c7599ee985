package io.elanus.role.query.load;

import static io.elanus.role.query.load.QueryNodeFixture.INDEX_A;
import static io.elanus.role.query.load.QueryNodeFixture.INDEX_B;
import static io.elanus.role.query.load.QueryNodeFixture.PATH;
import static io.elanus.role.query.load.QueryNodeFixture.SEGMENT;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_A;
import static io.elanus.role.query.load.QueryNodeFixture.VECTOR_FIELD_B;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.config.ConfigBinder;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.ReadPoint;
import io.elanus.engine.segment.SegmentFilter;
import io.elanus.engine.storage.object.LocalObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.query.QueryMetrics;
import io.elanus.role.query.search.SegmentPins;
import io.elanus.wire.meta.LoadModes;
import io.elanus.wire.meta.SegmentIndexMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.QueryNodeService.LoadSegment;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Modifies the local files of a loaded segment.
class FileWatcherTest {
  private static final String COMPOUND = PATH + "/compound";

  @TempDir Path directory;

  private final QueryNodeFixture fixture = new QueryNodeFixture(/* memoryLimitBytes= */ 0);
  private final QueryMetrics metrics = new QueryMetrics(new SimpleMeterRegistry());
  private final SegmentMeta meta = fixture.writeSegment();
  private final SegmentIndexMeta keyIndex = fixture.buildKeyIndex();
  private final LoadSegment request =
      new LoadSegment(
          meta.withIndexes(List.of(INDEX_A, INDEX_B, keyIndex)), List.of(), LoadModes.UNSPECIFIED);

  private LocalObjectStore store;
  private SealedSegmentManager manager;
  private LoadedSegment loaded;
  private int stats;

  @BeforeEach
  void load() {
    store = new LocalObjectStore(directory);
    fixture.store.list("").forEach(each -> store.put(each.key(), fixture.store.get(each.key())));
    manager = new SealedSegmentManager(loaderOf(store), fixture.threads, metrics);
    fixture.threads.await(manager.load(request));
    loaded = Objects.requireNonNull(manager.acquire(SEGMENT));
    loaded.segment().verifyAll();
  }

  @AfterEach
  void close() {
    loaded.segment().release();
    manager.close();
  }

  private SegmentLoader loaderOf(ObjectStore source) {
    return new SegmentLoader(
        source,
        ConfigBinder.defaults(LoadDefaults.class),
        new LoadedDataMemory(MemoryBudget.unlimited(), metrics));
  }

  /// Returns a loader that counts the checks of its files in `stats`.
  private SegmentLoader countingLoader() {
    BooleanSupplier counting = () -> ++stats < 0;
    return loaderOf(
        (ObjectStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {ObjectStore.class},
                (_, method, arguments) ->
                    method.getName().equals("watch") ? counting : method.invoke(store, arguments)));
  }

  private static int read(LoadedSegment segment) {
    return read(segment, /* filter= */ null);
  }

  private static int read(LoadedSegment segment, @Nullable SegmentFilter filter) {
    try (SegmentPins pins = new SegmentPins(Stream.of(segment.segment()))) {
      int rows = segment.segment().select(ReadPoint.of(new HybridTs(9), 0), filter).cardinality();
      return pins.validate(CompletableFuture.completedFuture(rows)).join();
    }
  }

  private void touch(String key) throws IOException {
    Files.setLastModifiedTime(directory.resolve(key), FileTime.fromMillis(1000));
  }

  private void overwrite(String key, long offset, byte[] bytes) throws IOException {
    try (RandomAccessFile file = new RandomAccessFile(directory.resolve(key).toFile(), "rw")) {
      file.seek(offset);
      file.write(bytes);
    }
    touch(key);
  }

  private void overwriteMiddle(String key) throws IOException {
    overwrite(key, store.sizeOrFail(key) / 2, "longer than any padding".repeat(4).getBytes(UTF_8));
  }

  private void awaitTimer() {
    fixture.threads.advance(FileWatcher.INTERVAL);
  }

  @Test
  void keepsFilesThatAreOnlyTouched() throws IOException {
    for (String key : List.of(COMPOUND, INDEX_A.path(), keyIndex.path())) {
      touch(key);
    }
    awaitTimer();

    assertThat(read(loaded)).isEqualTo(QueryNodeFixture.ROWS);
    assertThat(loaded.segment().faults()).isZero();
    assertThat(loaded.corruptIndexes).isEmpty();
  }

  @Test
  void discardsOnlyTheOverwrittenIndexes() throws IOException {
    overwriteMiddle(INDEX_A.path());
    overwriteMiddle(keyIndex.path());
    touch(INDEX_B.path());
    awaitTimer();

    assertThat(loaded.corruptIndexes).containsExactlyInAnyOrder(INDEX_A.path(), keyIndex.path());
    assertThat(loaded.segment().index(VECTOR_FIELD_A)).isNull();
    assertThat(loaded.segment().index(VECTOR_FIELD_B)).isNotNull();
    assertThat(read(loaded)).isEqualTo(QueryNodeFixture.ROWS);
  }

  @Test
  void forgetsTheResultsOfAnOverwrittenIndex() throws IOException {
    SegmentFilter filter =
        SegmentFilter.compile("pk >= 700 and pk < 710", QueryNodeFixture.schema());
    loaded.segment().openScalarIndex(keyIndex.path());
    // The ends stay intact, so that only the timer notices it.
    overwrite(keyIndex.path(), 512, new byte[(int) store.sizeOrFail(keyIndex.path()) - 1024]);
    assertThat(read(loaded, filter)).isNotEqualTo(10);

    awaitTimer();

    assertThat(read(loaded, filter)).isEqualTo(10);
  }

  @Test
  void discardsAnIndexThatIsOverwrittenWithAnotherIntactOne() throws IOException {
    overwrite(INDEX_A.path(), 0, store.get(keyIndex.path()));
    awaitTimer();

    assertThat(loaded.corruptIndexes).containsExactly(INDEX_A.path());
  }

  @Test
  void readDiscardsATruncatedIndexWithoutTheTimer() throws IOException {
    Files.write(directory.resolve(INDEX_A.path()), new byte[0]);

    assertThat(read(loaded)).isEqualTo(QueryNodeFixture.ROWS);
    assertThat(loaded.corruptIndexes).containsExactly(INDEX_A.path());
  }

  @Test
  void quarantinesAndReportsAnOverwrittenSegment() throws IOException {
    overwriteMiddle(COMPOUND);
    awaitTimer();

    assertThat(loaded.segment().setSuspect(false)).isTrue();
    assertThatThrownBy(() -> read(loaded)).hasMessageContaining("quarantined");
  }

  @Test
  void deleteDoesNotWaitForTheTimer() throws IOException {
    overwriteMiddle(COMPOUND);

    loaded.segment().applyDeletes(PrimaryKeys.of(1), new long[] {7});

    assertThatThrownBy(() -> read(loaded)).hasMessageContaining("quarantined");
  }

  @Test
  void pruningCountsAsARead() {
    loaded.segment().takeWasRead();
    SegmentFilter filter = SegmentFilter.compile("pk < -1", QueryNodeFixture.schema());

    assertThat(loaded.segment().mayMatch(filter)).isFalse();
    assertThat(loaded.segment().takeWasRead()).isTrue();
  }

  @Test
  void readsLeaveTheChecksToTheTimerWhichBoundsThoseOfIdleSegments() {
    SegmentLoader loader = countingLoader();
    LoadSegment bare = new LoadSegment(meta, List.of(), LoadModes.UNSPECIFIED);
    List<LoadedSegment> segments = Stream.generate(() -> loader.load(bare)).limit(384).toList();
    FileWatcher watcher = new FileWatcher(segments);
    watcher.run();
    assertThat(stats).isEqualTo(128);

    segments.forEach(FileWatcherTest::read);
    assertThat(stats).isEqualTo(128);

    watcher.run();
    assertThat(stats).isEqualTo(128 + 384);
    watcher.run();
    assertThat(stats).isEqualTo(128 + 384 + 128);
    LoadedSegment.releaseAll(segments);
  }
}
