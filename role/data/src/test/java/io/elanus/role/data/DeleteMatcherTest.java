package io.elanus.role.data;

import static io.elanus.role.data.SegmentFixture.PARTITION;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.loop.SystemThreads;
import io.elanus.base.memory.Workspace;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.format.DeltaLog;
import io.elanus.engine.storage.cache.BlockCache;
import io.elanus.engine.storage.cache.BlockCacheConfig;
import io.elanus.engine.storage.cache.CachedObjectStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.data.SegmentFixture.Row;
import io.elanus.role.data.compaction.DeleteMatcher;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.DataNodeService.DeletesMatched;
import io.elanus.wire.service.DataNodeService.MatchDeletes;
import java.lang.foreign.MemorySegment;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DeleteMatcherTest {
  private final MemoryObjectStore store = new MemoryObjectStore();
  private final SegmentFixture fixture = new SegmentFixture(store, new Rng(1));

  private ObjectStore matcherStore = store;

  /// Key 1 has three versions.
  private final SegmentMeta segment =
      fixture.write(
          1, List.of(row(1, 10), row(2, 10), row(3, 10), row(4, 10), row(1, 20), row(1, 30)));

  private static Row row(long key, long ts) {
    return new Row(key, /* note= */ null, ts);
  }

  private DeletesMatched.Result match(
      SegmentMeta input, int deletedRows, long upTo, DeltaLogMeta... deltas) {
    MatchDeletes request =
        new MatchDeletes(
            List.of(new MatchDeletes.Input(input, deletedRows)),
            List.of(deltas),
            new HybridTs(upTo),
            "matched/" + upTo + "-",
            /* newer= */ null);
    return new DeleteMatcher(matcherStore, Workspace.UNTRACKED).run(request).results().getFirst();
  }

  @Test
  void keepsOneDeletePerDeletedRow() {
    DeltaLogMeta upserts = fixture.deletes(1, new long[] {1, 1, 1, 9}, new long[] {10, 20, 30, 30});
    DeltaLogMeta repeated = fixture.deletes(2, new long[] {2, 2, 3}, new long[] {40, 41, 60});
    DeltaLogMeta elsewhere =
        fixture.deletes(3, new long[] {4}, new long[] {40}, new long[] {PARTITION.value() + 1});

    var result = match(segment, 0, /* upTo= */ 50, repeated, upserts, upserts, elsewhere);

    assertThat(result.rows()).isEqualTo(3);
    assertThat(result.quantiles().stream().map(HybridTs::value))
        .containsExactly(20L, 20L, 30L, 30L, 30L, 40L, 40L, 40L);
    DeltaLog log = DeltaLog.read(store, result.logs().getFirst().path());
    assertThat(log.keys()).isEqualTo(PrimaryKeys.of(1, 2, 1));
    assertThat(log.ticks()).containsExactly(20, 40, 30);
  }

  @Test
  void writesOnlyIfMoreRowsAreDeleted() {
    DeltaLogMeta deletes = fixture.deletes(1, new long[] {2, 9, 3}, new long[] {40, 50, 60});
    assertThat(match(segment, 0, /* upTo= */ 39, deletes).logs()).isEmpty();
    DeltaLogMeta own = match(segment, 0, /* upTo= */ 40, deletes).logs().getFirst();

    var same = match(segment, 1, /* upTo= */ 50, own, deletes);
    var more = match(segment, 1, /* upTo= */ 60, own, deletes);

    assertThat(same.rows()).isOne();
    assertThat(same.logs()).isEmpty();
    assertThat(more.logs()).extracting(DeltaLogMeta::entries).containsExactly(2);
    assertThat(store.list("matched/")).hasSize(2);
  }

  @Test
  void dividesManyDeletesAmongDeltaLogs() {
    long[] keys = LongStream.range(0, 180_001).toArray();
    SegmentMeta large = fixture.write(2, LongStream.of(keys).mapToObj(k -> row(k, 10)).toList());
    DeltaLogMeta deletes = fixture.deletes(1, keys, LongStream.of(keys).map(_ -> 20).toArray());

    List<DeltaLogMeta> logs = match(large, 0, /* upTo= */ 20, deletes).logs();

    assertThat(logs).hasSize(2);
    assertThat(match(large, 0, /* upTo= */ 21, logs.getFirst(), logs.getLast()).rows())
        .isEqualTo(keys.length);
  }

  @Test
  void fetchesLittleMoreThanTheKeysFromARemoteStore(@TempDir Path directory) {
    String note = "x".repeat(8000);
    SegmentMeta wide =
        fixture.write(
            2, LongStream.range(0, 1000).mapToObj(k -> new Row(k, note, 10 + k)).toList());
    DeltaLogMeta deletes = fixture.deletes(1, new long[] {7}, new long[] {2000});
    AtomicLong fetched = new AtomicLong();
    ObjectStore remote =
        (ObjectStore)
            Proxy.newProxyInstance(
                getClass().getClassLoader(),
                new Class<?>[] {ObjectStore.class},
                (_, method, arguments) -> {
                  Object result = method.invoke(store, arguments);
                  if (result instanceof byte[] bytes) {
                    fetched.addAndGet(bytes.length);
                  } else if (method.getName().equals("readInto")) {
                    fetched.addAndGet(((MemorySegment) arguments[2]).byteSize());
                  }
                  return result;
                });
    var config = new BlockCacheConfig("", 0, Duration.ofMinutes(1), true, Duration.ZERO);
    SystemThreads threads = new SystemThreads("test", (_, _) -> {});
    try (BlockCache cache = BlockCache.open(remote, "bucket", directory, config, threads)) {
      matcherStore = new CachedObjectStore(remote, cache);

      assertThat(match(wide, 0, /* upTo= */ 2000, deletes).rows()).isOne();
    } finally {
      threads.close();
    }
    assertThat(fetched.get()).isBetween(12_000L, wide.stats().sizeBytes() / 10);
  }

  @Test
  void failsWithoutADeltaLog() {
    DeltaLogMeta deletes = fixture.deletes(1, new long[] {2}, new long[] {40});
    store.delete(deletes.path());

    assertThatThrownBy(() -> match(segment, 0, /* upTo= */ 50, deletes))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(deletes.path());
  }
}
