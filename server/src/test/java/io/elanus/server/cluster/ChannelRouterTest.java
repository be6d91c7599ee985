package io.elanus.server.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.role.coord.balance.ChannelAssignment;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests when an append to a channel whose owner has left reports its failure.
final class ChannelRouterTest {
  private static final PChannel CHANNEL = PChannel.of("c", 0);

  private final TestThreads threads = new TestThreads();
  private final MetaStore meta = new MemoryMetaStore(threads.clock(), threads.timers());
  private final ChannelRouter router =
      new ChannelRouter(meta, threads, threads.loop("cluster", 1_000), new NoNodes());

  private static final class NoNodes implements ServiceRegistry<StreamingService> {
    @Override
    public List<NodeId> nodes() {
      return List.of();
    }

    @Override
    public StreamingService node(NodeId id) {
      throw DbException.withFields(ErrorCode.NODE_NOT_FOUND, "node", id);
    }
  }

  @BeforeEach
  void start() {
    assign(CHANNEL, 1);
    threads.await(router.start());
  }

  private void assign(PChannel pchannel, long term) {
    byte[] assignment = WireJson.write(new ChannelAssignment(pchannel, new NodeId(term), term));
    threads.await(
        meta.txn(Txn.builder().put(ChannelAssignment.PREFIX + pchannel, assignment).build()));
    threads.pump();
  }

  private CompletableFuture<?> append(Deadline deadline) {
    VChannel vchannel = VChannel.of(CHANNEL, new CollectionId(1), 0);
    return router.append(
        new CallContext(deadline, "test"),
        new AppendRequest(vchannel, List.of(), /* atomic= */ false));
  }

  @Test
  void holdsTheFailureUntilTheChannelIsReassigned() {
    CompletableFuture<?> append = append(Deadline.NONE);

    assign(PChannel.of("c", 1), 1);
    assertThat(append).isNotDone();

    assign(CHANNEL, 2);
    assertThat(append.exceptionNow())
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.NODE_NOT_FOUND));
  }

  @Test
  void holdsTheFailureForABoundedTime() {
    CompletableFuture<?> patient = append(Deadline.NONE);
    CompletableFuture<?> hurried = append(Deadline.after(threads.clock(), Duration.ofMillis(200)));

    threads.advance(Duration.ofMillis(150));
    assertThat(hurried).isCompletedExceptionally();
    assertThat(patient).isNotDone();

    threads.advance(Duration.ofSeconds(1));
    assertThat(patient).isCompletedExceptionally();
  }
}
