package io.elanus.role.query.delegator;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.MessageId;
import io.elanus.base.time.HybridTs;
import io.elanus.role.query.delegator.TestShard.Row;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests reads of a closed shard, whose keys 1 and 2 are flushed. Results are written as `key:tag`.
class ParkedShardsTest {
  private final TestThreads threads = new TestThreads();
  private final TestShard shard = new TestShard(threads);

  @BeforeEach
  void park() {
    shard.insert(1, new Row(1, 1, 1), new Row(2, 1, 2));
    threads.await(shard.park(shard.flush(1)));
  }

  private List<String> rows(boolean latest) {
    var guarantee =
        new ReadRequest.Guarantee(
            new HybridTs(1), /* readTs= */ null, /* iterating= */ false, latest);
    var outputs = List.of(TestShard.KEY, TestShard.TAG);
    var query = new ReadRequest.Query(TestShard.scope(), guarantee, "", outputs, /* limit= */ -1);
    return TestShard.rowsOf(
        threads.await(shard.delegators.read(CallContext.background("query"), query)));
  }

  private void assertRejected(boolean latest) {
    assertThatThrownBy(() -> rows(latest)).hasMessageContaining("channel not available");
  }

  @Test
  void replaysTheLogWithoutACoordinator() {
    shard.append(List.of(1L), 2, new Row(3, 1, 3));
    shard.hasCoordinator = false;

    assertThat(rows(/* latest= */ false)).containsExactly("2:1", "3:1");
  }

  /// Only a rejected read makes its proxy ask the coordinator to reopen the collection.
  @Test
  void leavesAReadWithAClientTimestampToTheCoordinator() {
    assertRejected(/* latest= */ true);
    assertRejected(/* latest= */ true);

    threads.await(shard.watch(new MessageId(0)));
    assertThat(rows(/* latest= */ true)).containsExactly("1:1", "2:1");
  }

  @Test
  void opensBeforeTheLeaseOfASilentCoordinatorHasExpired() {
    assertRejected(/* latest= */ true);
    threads.advance(Duration.ofSeconds(1));

    assertRejected(/* latest= */ false);
    assertThat(rows(/* latest= */ true)).containsExactly("1:1", "2:1");
  }

  @Test
  void ignoresADescriptionFromAnotherTerm() {
    shard.term++;
    shard.hasCoordinator = false;

    assertRejected(/* latest= */ true);
  }
}
