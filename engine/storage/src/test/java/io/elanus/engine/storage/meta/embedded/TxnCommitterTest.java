package io.elanus.engine.storage.meta.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.SystemClock;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.WatchEvent;
import io.elanus.engine.storage.meta.WatchListener;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests group commit and the handling of a failed write.
class TxnCommitterTest {
  private static final class FailingStore implements EntryStore {
    final TreeMap<String, KeyValue> entries = new TreeMap<>();
    boolean failWrites;
    int writes;
    Runnable onReopen = () -> {};

    @Override
    public @Nullable KeyValue get(String key) {
      return entries.get(key);
    }

    @Override
    public List<KeyValue> range(KeyRange range, int limit) {
      return entries.values().stream()
          .filter(entry -> range.contains(entry.key()))
          .limit(limit)
          .toList();
    }

    @Override
    public void reopen() {
      onReopen.run();
    }

    @Override
    public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
      if (failWrites) {
        throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "No space left on device");
      }
      writes++;
      changes.forEach((key, change) -> {
        if (change.entry() != null) {
          entries.put(key, change.entry());
        } else {
          entries.remove(key);
        }
      });
    }
  }

  private final FailingStore store = new FailingStore();
  private final WatchRegistry watches = new WatchRegistry();
  private final TxnCommitter committer =
      new TxnCommitter(
          store, new LeaseTable(SystemClock.INSTANCE, (_, _, _) -> () -> {}, _ -> {}), watches, 0);

  private static TxnCommitter.TxnOp put(String key) {
    return new TxnCommitter.TxnOp(
        Txn.put(key, key.getBytes(StandardCharsets.UTF_8)), new CompletableFuture<>());
  }

  @Test
  void commitsGroupWithOneWrite() {
    List<TxnCommitter.Op> group = List.of(put("a"), put("b"), put("c"));

    committer.commit(group).forEach(Runnable::run);

    assertThat(store.writes).isEqualTo(1);
    assertThat(committer.revision()).isEqualTo(3);
    assertThat(group).allMatch(op -> op.future().isDone());
  }

  @Test
  void defersCompletionToCaller() {
    List<WatchEvent> seen = new ArrayList<>();
    watches.add("", Runnable::run, listener(seen));
    TxnCommitter.TxnOp op = put("a");

    List<Runnable> completions = committer.commit(List.of(op));

    assertThat(op.future()).isNotDone();
    completions.forEach(Runnable::run);
    assertThat(op.future()).isDone();
    assertThat(seen).hasSize(1);
  }

  private static WatchListener listener(List<WatchEvent> seen) {
    return new WatchListener() {
      @Override
      public void onEvents(List<WatchEvent> events) {
        seen.addAll(events);
      }

      @Override
      public void onLost(Throwable reason) {
        throw new AssertionError(reason);
      }
    };
  }

  @Test
  void hidesFailedWriteIfReopeningHelps() {
    store.failWrites = true;
    store.onReopen = () -> store.failWrites = false;
    TxnCommitter.TxnOp op = put("a");

    committer.commit(List.of(op)).forEach(Runnable::run);

    assertThat(op.future()).isCompleted();
    assertThat(store.entries).containsOnlyKeys("a");
  }

  @Test
  void recoveryRepeatsTheFailedWriteBeforeLaterOnes() {
    List<WatchEvent> seen = new ArrayList<>();
    watches.add("", Runnable::run, listener(seen));
    store.failWrites = true;
    committer.commit(List.of(put("a"))).forEach(Runnable::run);
    committer.commit(List.of(put("rejected"))).forEach(Runnable::run);
    store.onReopen = () -> store.failWrites = false;

    committer.recover();
    committer.commit(List.of(put("b"))).forEach(Runnable::run);

    assertThat(store.entries).containsOnlyKeys("a", "b");
    assertThat(seen).extracting(WatchEvent::key).containsExactly("a", "b");
    assertThat(committer.revision()).isEqualTo(2);
  }

  @Test
  void failedWriteFailsItsGroupAndStopsTheStore() {
    List<WatchEvent> seen = new ArrayList<>();
    watches.add("", Runnable::run, listener(seen));
    committer.commit(List.of(put("a"))).forEach(Runnable::run);
    store.failWrites = true;
    List<TxnCommitter.Op> group = List.of(put("b"), put("c"));
    committer.commit(group).forEach(Runnable::run);
    store.failWrites = false;
    TxnCommitter.TxnOp later = put("d");

    committer.commit(List.of(later)).forEach(Runnable::run);

    List<TxnCommitter.Op> rejected = new ArrayList<>(group);
    rejected.add(later);
    for (TxnCommitter.Op op : rejected) {
      assertThatThrownBy(() -> op.future().join())
          .cause()
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED))
          .hasMessageContaining("No space left");
    }
    assertThat(store.entries).containsOnlyKeys("a");
    assertThat(committer.revision()).isEqualTo(1);
    assertThat(seen).hasSize(1);
  }
}
