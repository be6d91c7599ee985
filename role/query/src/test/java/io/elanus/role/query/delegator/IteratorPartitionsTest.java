package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.MessageId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.time.HybridTs;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.Message;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DelegatorService.UpdateView;
import io.elanus.wire.service.ReadRequest;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests that an iterator fails instead of continuing after a partition of its snapshot is removed.
///
/// All rows are in the default partition of a [TestShard]; the other partition is empty.
class IteratorPartitionsTest {
  private static final PartitionId OTHER_PARTITION = new PartitionId(71);

  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  @BeforeEach
  void watch() {
    threads.await(shard.watch(new MessageId(0)));
  }

  private HybridTs insert(long key) {
    HybridTs tick = shard.insert(1, new TestShard.Row(key, 0, 0));
    threads.pump();
    return tick;
  }

  /// Makes exactly these partitions loaded, releasing any others.
  private void load(PartitionId... partitions) {
    shard.version++;
    var load = TestShard.load().withPartitions(false, List.of(partitions));
    threads.await(
        shard.delegators.updateView(
            CallContext.background("load"),
            new UpdateView(TestShard.VCHANNEL, load, List.of(), shard.view(), /* replica= */ 0)));
  }

  private List<String> read(HybridTs readTs, boolean iterating, PartitionId... partitions) {
    var scope =
        new ReadRequest.Scope(
            TestShard.VCHANNEL,
            TestShard.COLLECTION,
            List.of(partitions),
            /* ignoreGrowing= */ false);
    var query =
        new ReadRequest.Query(
            scope,
            new ReadRequest.Guarantee(readTs, readTs, iterating),
            /* filter= */ "",
            List.of(TestShard.TAG),
            /* limit= */ -1);
    return TestShard.rowsOf(
        threads.await(shard.delegators.read(CallContext.background("read"), query)));
  }

  @Test
  void releaseInvalidatesOnlyOlderCollectionWideIterators() {
    load(TestShard.PARTITION, OTHER_PARTITION);
    HybridTs snapshot = insert(1);
    assertThat(read(snapshot, /* iterating= */ true)).hasSize(1);
    load(TestShard.PARTITION);

    assertThatThrownBy(() -> read(snapshot, /* iterating= */ true))
        .hasMessageContaining("released or dropped");
    assertThat(read(snapshot, /* iterating= */ true, TestShard.PARTITION)).hasSize(1);
    assertThat(read(snapshot, /* iterating= */ false)).hasSize(1);
    assertThat(read(insert(2), /* iterating= */ true)).hasSize(2);
  }

  @Test
  void rejectsAReadThatArrivesAfterTheReleaseOfItsPartition() {
    HybridTs snapshot = insert(1);
    load(OTHER_PARTITION);

    assertThatThrownBy(() -> read(snapshot, /* iterating= */ false, TestShard.PARTITION))
        .hasMessageContaining("not available");
  }

  @Test
  void dropInvalidatesIteratorOnlyIfPartitionIsLoaded() {
    load(TestShard.PARTITION);
    HybridTs snapshot = insert(1);
    shard.tail.append(new Message.DropPartition(TestShard.COLLECTION, OTHER_PARTITION));
    load(TestShard.PARTITION);
    assertThat(read(snapshot, /* iterating= */ true)).hasSize(1);

    shard.tail.append(new Message.DropPartition(TestShard.COLLECTION, TestShard.PARTITION));
    threads.pump();
    assertThatThrownBy(() -> read(snapshot, /* iterating= */ true))
        .hasMessageContaining("released or dropped");
  }
}
