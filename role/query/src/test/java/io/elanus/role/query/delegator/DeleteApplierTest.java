package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.Loop;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.Segment;
import io.elanus.testkit.TestThreads;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

final class DeleteApplierTest {
  private final TestThreads threads = new TestThreads();
  private final List<String> calls = new ArrayList<>();
  private boolean isDamaged = true;

  private Segment cachedSegment() {
    return (Segment)
        Proxy.newProxyInstance(
            Segment.class.getClassLoader(),
            new Class<?>[] {Segment.class},
            (_, method, _) -> {
              if (isDamaged && method.getName().equals("applyDeletes")) {
                throw DbException.of(ErrorCode.IO_FAILED).asRetriable();
              }
              calls.add(method.getName());
              return true;
            });
  }

  @Test
  void repeatsADeleteOffTheLoopUntilTheCacheIsRepaired() {
    TestShard shard = new TestShard(threads);
    shard.isInCluster = true;
    Loop loop = threads.loop("delegator", 16);
    var forwarder = new DeleteForwarder(loop, shard.deps, (_, _) -> true, _ -> {}, _ -> {});
    var applier = new DeleteApplier(loop, shard.deps, threads.pool("deletes", 1, 16), forwarder);
    var deletes =
        List.of(new DeleteBuffer.Entry(TestShard.PARTITION, PrimaryKeys.of(1L), new HybridTs(1)));
    var segments =
        List.of(
            new ShardSegment(
                new SegmentId(1), TestShard.PARTITION, cachedSegment(), /* isGrowing= */ false));

    assertThat(applier.tryApplyNow(deletes, segments)).isFalse();
    applier.applyInBackground(deletes, segments, () -> calls.add("done"), _ -> calls.add("failed"));
    threads.advance(Duration.ofSeconds(1));
    assertThat(calls).containsExactly("retain");

    isDamaged = false;
    threads.advance(Duration.ofSeconds(1));
    assertThat(calls).containsExactly("retain", "applyDeletes", "release", "done");
  }
}
