package io.elanus.role.coord.broadcast;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import io.elanus.engine.storage.meta.embedded.RocksMetaStore;
import io.elanus.role.coord.fixture.CoordinatorFixture.Instance;
import io.elanus.testkit.TestThreads;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Broadcasts with disjoint keys share their durable writes (rule B-40).
///
/// In the [BroadcastFixture], `send("a", "7")` locks collection `a` and appends three copies of the
/// message named 7: to the control channel and two shards. Its callback stores `effect/7` and adds
/// the name to `applied`.
class BroadcastGroupCommitTest {
  private static final int BROADCASTS = 64;

  /// Counts synced writes. Watchers run after the sync, so all events of one write see the same
  /// revision.
  private record SyncedWrites(MetaStore store, Set<Long> revisions) implements WatchListener {
    @Override
    public void onEvents(List<WatchEvent> events) {
      // Reads an empty range only to learn the store's current revision.
      revisions.add(store.range(KeyRange.prefix("none/")).join().revision());
    }

    @Override
    public void onLost(Throwable reason) {
      throw new AssertionError(reason);
    }
  }

  @Test
  void concurrentBroadcastsShareFsyncs(@TempDir Path directory) {
    TestThreads threads = new TestThreads();
    try (RocksMetaStore store = RocksMetaStore.open(directory, threads)) {
      BroadcastFixture fixture = new BroadcastFixture(store);
      BroadcastFixture.Instance instance = fixture.new Instance(threads).recover();
      SyncedWrites writes = new SyncedWrites(store, new HashSet<>());
      threads.await(store.watch(BroadcastTaskCodec.PREFIX, Runnable::run, writes));

      for (int i = 1; i <= BROADCASTS; i++) {
        instance.send("c" + i, Integer.toString(i));
      }
      // Simulate a slow disk by running all other work before each write.
      for (int round = 0; round < 4 * BROADCASTS; round++) {
        fixture.meta.hold();
        threads.pump();
        fixture.meta.release();
      }

      assertThat(instance.applied).hasSize(BROADCASTS);
      assertThat(writes.revisions()).as("one write of tasks, one of tombstones").hasSize(2);
    }
  }

  @Test
  void broadcastsAppendWithoutWaitingForEachOther() {
    BroadcastFixture fixture = new BroadcastFixture();
    BroadcastFixture.Instance instance = fixture.new Instance().recover();
    fixture.wal.holdResponses();

    for (int i = 1; i <= 4; i++) {
      instance.send("c" + i, Integer.toString(i));
    }
    instance.threads.pump();

    assertThat(instance.applied).isEmpty();
    assertThat(fixture.wal.messagesOn(BroadcastFixture.CONTROL)).hasSize(4);
  }
}
