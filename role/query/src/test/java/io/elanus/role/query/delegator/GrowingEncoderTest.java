package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.memory.MemoryUse;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.segment.growing.GrowingSegment;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/// Tests the life cycle of background encoding.
class GrowingEncoderTest {
  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  @Test
  void closingFreesTheSegmentsThatWaitToBeEncoded() {
    GrowingEncoder encoder = new GrowingEncoder(threads);
    GrowingSegment segment = new GrowingSegment(TestShard.schema(), shard.memory);
    segment.append(TestShard.batch(Collections.nCopies(1024, new Row(1, 1, 0))), new HybridTs(1));
    encoder.onAppended(
        segment, ShardSchema.of(shard.collection(), TestShard.load(), List.of(), List.of()));
    segment.retire();

    encoder.close();
    threads.pump();

    assertThat(shard.memory.pool(MemoryUse.SEGMENTS).reservedBytes()).isZero();
  }
}
