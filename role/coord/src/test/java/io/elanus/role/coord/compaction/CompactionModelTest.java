package io.elanus.role.coord.compaction;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.compaction.ModelDataNode.Entry;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.segment.CollectionSegments;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataCoordService.PinReads;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.IntConsumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Runs workloads against DataCoord with default settings for simulated hours, and bounds what they
/// cost. Every half hour the coordinator restarts, and the catalog's files must contain exactly the
/// rows that were written and not deleted.
///
/// A model of the flusher seals a segment at 1,000 rows, and flushes deletes after ten minutes.
@Tag("full")
class CompactionModelTest {
  private static final int SEAL_ROWS = 1000;
  private static final SegmentMeta.Location LOCATION =
      new SegmentMeta.Location(COLLECTION_ID, PARTITION_1, SHARD_0);

  private final DataCoordFixture fixture = new DataCoordFixture(/* shards= */ 1);
  private final ModelDataNode node = new ModelDataNode(fixture.objects);
  private final Rng rng = new Rng(1);
  private final Map<Long, Entry> expected = new HashMap<>();
  private final List<Entry> growing = new ArrayList<>();
  private final List<Entry> deletes = new ArrayList<>();
  private long nextId = 1_000_000_000;
  private long nextKey;
  private long tick;
  private long flushedRows;
  private int maxSegments;
  private int maxDeltaLogs;
  private long maxStoredRows;

  CompactionModelTest() {
    fixture.dataNodes.add(new NodeId(3), node);
  }

  @Test
  void insertsAreRewrittenOncePerTier() {
    run(/* minutes= */ 128, _ -> repeat(500, () -> insert(nextKey++)));

    assertBounds(/* amplification= */ 2, /* segments= */ 9, /* deltaLogs= */ 0);
  }

  @Test
  void tinyFlushesDoNotRewriteLargerSegmentsOfTheLowestTier() {
    run(
        /* minutes= */ 512,
        _ -> {
          insert(nextKey++);
          flush();
        });

    assertBounds(/* amplification= */ 6, /* segments= */ 11, /* deltaLogs= */ 0);
  }

  @Test
  void upsertsOfNewKeysCostNoMoreThanInserts() {
    SegmentId old = preload(/* rows= */ 20_000);

    run(
        /* minutes= */ 120,
        _ -> {
          repeat(50, () -> upsert(nextKey++));
          flush();
        });

    assertThat(fixture.liveIds()).contains(old.value());
    assertBounds(/* amplification= */ 3, /* segments= */ 11, /* deltaLogs= */ 12);
  }

  @Test
  void hotKeysBesideAnOldSegmentLeaveBoundedDeltaLogs() {
    SegmentId old = preload(/* rows= */ 5000);

    run(
        /* minutes= */ 180,
        _ -> {
          repeat(20, () -> upsert(rng.nextInt(10)));
          flush();
        });

    assertThat(fixture.liveIds()).contains(old.value());
    assertThat(maxStoredRows).isLessThan(5500);
    assertBounds(/* amplification= */ 2.5, /* segments= */ 9, /* deltaLogs= */ 18);
  }

  @Test
  void upsertsOfExistingKeysLevelOff() {
    preload(/* rows= */ 10_000);

    run(/* minutes= */ 180, _ -> repeat(300, () -> upsert(rng.nextInt(10_000))));

    assertThat(maxStoredRows).isLessThan(20_000);
    assertBounds(/* amplification= */ 4, /* segments= */ 8, /* deltaLogs= */ 8);
  }

  @Test
  void queueLevelsOff() {
    run(
        /* minutes= */ 180,
        _ ->
            repeat(
                250,
                () -> {
                  insert(nextKey++);
                  delete(nextKey - 5000);
                }));

    assertThat(maxStoredRows).isLessThan(14_000);
    assertBounds(/* amplification= */ 2.5, /* segments= */ 9, /* deltaLogs= */ 9);
  }

  @Test
  void segmentThatIsDeletedOverSomeMinutesIsNeverRead() {
    preload(/* rows= */ 5000);

    run(
        /* minutes= */ 30,
        minute -> {
          repeat(minute < 5 ? 1000 : 0, () -> delete(--nextKey));
          flush();
        });

    assertThat(fixture.liveSegments()).isEmpty();
    assertThat(node.compactedInputRows).isZero();
    assertThat(fixture.objects.list("")).isEmpty();
  }

  @Test
  void pinnedRowsSurviveWhileDeltaLogsStayBounded() {
    fixture.allowIteratorsOfAnyAge();
    preload(/* rows= */ 2000);
    HybridTs pin = new HybridTs(tick);
    Set<Entry> pinned = new HashSet<>(expected.values());

    run(
        /* minutes= */ 90,
        _ -> {
          fixture.await(
              fixture.dataCoord.pinReads(
                  CONTEXT, new PinReads(COLLECTION_ID, pin, /* fromClient= */ false)));
          repeat(50, () -> upsert(rng.nextInt(2000)));
          flush();
        });

    assertThat(new HashSet<>(rowsAt(pin)).equals(pinned)).isTrue();
    assertBounds(/* amplification= */ 5, /* segments= */ 11, /* deltaLogs= */ 20);
  }

  /// Asserts the rows that compactions wrote per flushed row, and the highest numbers of files.
  private void assertBounds(double amplification, int segments, int deltaLogs) {
    double compactedBytes =
        fixture
            .metrics
            .get("elanus_datacoord_written_bytes_total")
            .tag("source", "compaction")
            .counter()
            .count();
    assertThat(compactedBytes / 10 / flushedRows).isPositive().isLessThanOrEqualTo(amplification);
    assertThat(maxSegments).isLessThanOrEqualTo(segments);
    assertThat(maxDeltaLogs).isLessThanOrEqualTo(deltaLogs);
  }

  private void run(int minutes, IntConsumer writesOfMinute) {
    for (int minute = 0; minute < minutes; minute++) {
      if (minute % 30 == 29) {
        flush();
        assertContents();
        fixture.restart();
      }
      writesOfMinute.accept(minute);
      long now = nextTick();
      if (!deletes.isEmpty()
          && new HybridTs(now).physicalMs() - new HybridTs(deletes.getFirst().ts()).physicalMs()
              >= Duration.ofMinutes(10).toMillis()) {
        flushDeletes();
      }
      checkpoint();
      fixture.threads.advance(Duration.ofMinutes(1));
      maxSegments = Math.max(maxSegments, state().live().size());
      maxDeltaLogs = Math.max(maxDeltaLogs, state().deltas().size());
      maxStoredRows = Math.max(maxStoredRows, fixture.dataCoord.segmentCatalog().storedRows());
    }
    flush();
    assertContents();
  }

  private void assertContents() {
    List<Entry> rows = rowsAt(new HybridTs(tick));
    assertThat(rows.size()).isEqualTo(expected.size());
    assertThat(rows.stream().distinct().filter(row -> row.equals(expected.get(row.key()))).count())
        .isEqualTo(expected.size());
    for (SegmentRecord record : state().live()) {
      List<Entry> deleted = new ArrayList<>();
      node.survivors(
          record.meta(),
          state().deltasFor(record.meta()),
          record.knownDeletes().matchedTs(),
          deleted);
      assertThat(record.knownDeletes().rows()).isEqualTo(deleted.size());
    }
  }

  private List<Entry> rowsAt(HybridTs ts) {
    return state().live().stream()
        .map(SegmentRecord::meta)
        .flatMap(
            meta -> node.survivors(meta, state().deltasFor(meta), ts, new ArrayList<>()).stream())
        .filter(row -> row.ts() <= ts.value())
        .toList();
  }

  private CollectionSegments state() {
    return fixture.dataCoord.segmentCatalog().of(COLLECTION_ID);
  }

  private static void repeat(int times, Runnable write) {
    for (int i = 0; i < times; i++) {
      write.run();
    }
  }

  private long nextTick() {
    tick = Math.max(tick + 1, HybridTs.of(fixture.threads.clock().wallMs(), 0).value());
    return tick;
  }

  /// Flushes one segment, which does not count as written.
  private SegmentId preload(int rows) {
    repeat(rows, () -> add(new Entry(nextKey++, nextTick())));
    flush();
    flushedRows = 0;
    return fixture.liveSegments().getFirst().id();
  }

  private void add(Entry row) {
    growing.add(row);
    expected.put(row.key(), row);
  }

  private void insert(long key) {
    insert(key, nextTick());
  }

  private void insert(long key, long ts) {
    add(new Entry(key, ts));
    if (growing.size() == SEAL_ROWS) {
      flushRows();
    }
  }

  private void delete(long key) {
    deletes.add(new Entry(key, nextTick()));
    expected.remove(key);
  }

  private void upsert(long key) {
    delete(key);
    insert(key, tick);
  }

  private void flush() {
    flushRows();
    flushDeletes();
    checkpoint();
  }

  private void flushRows() {
    if (!growing.isEmpty()) {
      long id = nextId++;
      fixture.flush(
          id, LOCATION, node.writeSegment(LOCATION.directory(new SegmentId(id)), growing));
      flushedRows += growing.size();
      growing.clear();
    }
  }

  private void flushDeletes() {
    if (!deletes.isEmpty()) {
      long id = nextId++;
      String path = "deltas/" + COLLECTION_ID + "/" + SHARD_0 + "/" + id;
      node.write(path, deletes);
      DeltaLogMeta log =
          new DeltaLogMeta(
              id,
              COLLECTION_ID,
              SHARD_0,
              path,
              deletes.size(),
              ModelDataNode.minTs(deletes),
              ModelDataNode.maxTs(deletes));
      fixture.await(fixture.dataCoord.reportDelta(CONTEXT, log));
      deletes.clear();
    }
  }

  private void checkpoint() {
    long upTo = nextTick();
    for (List<Entry> buffered : List.of(growing, deletes)) {
      upTo = buffered.isEmpty() ? upTo : Math.min(upTo, buffered.getFirst().ts() - 1);
    }
    fixture.checkpoint(SHARD_0, upTo);
  }
}
