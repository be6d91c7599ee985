package io.elanus.role.coord.balance;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.base.trace.Tracer;
import io.elanus.engine.storage.meta.FaultyMetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.context.ClusterVersionStore;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.CoordinatorDeps;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.context.Leadership;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.fixture.FakeServiceRegistry;
import io.elanus.role.coord.fixture.FakeStreamingNodes;
import io.elanus.role.coord.tso.ChannelTerms;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.ReplicationConnector;
import io.elanus.wire.service.ServiceRegistry;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.AppendRequest;
import io.elanus.wire.service.StreamingService.AppendResponse;
import io.elanus.wire.service.StreamingService.ChannelOpened;
import io.elanus.wire.service.StreamingService.CloseChannel;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.ForgetBroadcast;
import io.elanus.wire.service.StreamingService.LogBatch;
import io.elanus.wire.service.StreamingService.LogState;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.OpenChannels;
import io.elanus.wire.service.StreamingService.PollLog;
import io.elanus.wire.service.StreamingService.ReadLog;
import io.elanus.wire.service.StreamingService.ReplicateEntries;
import io.elanus.wire.service.StreamingService.ServedChannel;
import io.elanus.wire.service.StreamingService.UnlockKeys;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests assignment, handover and adoption of 16 channels against scripted nodes. `threads.pump()`
/// does not advance time, so what happens in it is driven by events rather than timers.
class ChannelAssignerTest {
  private static final Duration BALANCE_WAIT = Duration.ofSeconds(30);

  private final TestThreads threads = new TestThreads();
  private final FaultyMetaStore meta =
      new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
  private final FakeServiceRegistry<StreamingService> registry = new FakeServiceRegistry<>();
  private final List<Node> nodes = new ArrayList<>();
  private final Map<PChannel, Long> bytesPerSecond = new HashMap<>();
  private final Map<String, String> settings = new HashMap<>();
  private final List<PChannel> servedTwice = new ArrayList<>();
  private int opens;
  private int polls;

  /// A StreamingNode. While it is frozen, calls queue up.
  private final class Node implements StreamingService {
    @Override
    public CompletableFuture<LogState> pollLog(CallContext context, PollLog request) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<LogBatch> readLog(CallContext context, ReadLog request) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Done> replicate(CallContext context, ReplicateEntries request) {
      throw new UnsupportedOperationException();
    }

    final NodeId id = new NodeId(nodes.size() + 1);
    final Map<PChannel, Long> served = new TreeMap<>();
    final List<Runnable> queued = new ArrayList<>();
    boolean frozen;
    CompletableFuture<Done> flushed = CompletableFuture.completedFuture(Done.INSTANCE);
    boolean reachesWal = true;

    private <T> CompletableFuture<T> respond(boolean needsWal, Supplier<T> call) {
      CompletableFuture<Boolean> turn = new CompletableFuture<>();
      queued.add(() -> turn.complete(true));
      if (!frozen) {
        thaw();
      }
      return turn.thenApply(_ -> {
        if (needsWal && !reachesWal) {
          throw DbException.of(ErrorCode.IO_FAILED);
        }
        return call.get();
      });
    }

    void thaw() {
      frozen = false;
      while (!queued.isEmpty()) {
        queued.removeFirst().run();
      }
    }

    @Override
    public CompletableFuture<ChannelOpened> open(CallContext context, OpenChannel request) {
      return respond(
          /* needsWal= */ true,
          () -> {
            opens++;
            for (Node other : nodes) {
              if (registry.nodes().contains(other.id)
                  && other.served.containsKey(request.pchannel())) {
                servedTwice.add(request.pchannel());
              }
            }
            served.put(request.pchannel(), request.term());
            return new ChannelOpened(request.pchannel(), HybridTs.ZERO);
          });
    }

    @Override
    public CompletableFuture<Done> prepareHandover(CallContext context, PrepareHandover request) {
      return flushed;
    }

    @Override
    public CompletableFuture<Done> close(CallContext context, CloseChannel request) {
      return respond(
          /* needsWal= */ false,
          () -> {
            served.remove(request.pchannel(), request.term());
            return Done.INSTANCE;
          });
    }

    @Override
    public CompletableFuture<OpenChannels> openChannels(
        CallContext context, FindOpenChannels request) {
      polls++;
      return respond(request.checkWal(), this::report);
    }

    private OpenChannels report() {
      long seconds = Duration.ofNanos(threads.clock().nanoTime()).toSeconds();
      List<ServedChannel> channels = new ArrayList<>();
      served.forEach((pchannel, term) ->
          channels.add(
              new ServedChannel(
                  new OpenChannel(pchannel, term),
                  HybridTs.ZERO,
                  /* vchannels= */ 1,
                  seconds * bytesPerSecond.getOrDefault(pchannel, 0L),
                  /* flushing= */ false,
                  /* damaged= */ false)));
      return new OpenChannels(channels);
    }

    @Override
    public CompletableFuture<AppendResponse> append(CallContext context, AppendRequest request) {
      throw new AssertionError();
    }

    @Override
    public CompletableFuture<UnflushedSegments> unflushedSegments(
        CallContext context, FindUnflushedSegments request) {
      throw new AssertionError();
    }

    @Override
    public CompletableFuture<Receipts> receipts(CallContext context, FindReceipts request) {
      throw new UnsupportedOperationException();
    }

    @Override
    public CompletableFuture<Done> unlockKeys(CallContext context, UnlockKeys request) {
      throw new AssertionError();
    }

    @Override
    public CompletableFuture<Done> forgetBroadcast(CallContext context, ForgetBroadcast request) {
      throw new AssertionError();
    }
  }

  @AfterEach
  void noChannelWasServedTwice() {
    assertThat(servedTwice).isEmpty();
  }

  private Node join() {
    Node node = new Node();
    nodes.add(node);
    registry.add(node.id, node);
    return node;
  }

  private ChannelAssigner start() {
    return start(registry);
  }

  private ChannelAssigner start(ServiceRegistry<StreamingService> members) {
    FencedStore store = new FencedStore(meta);
    threads.await(store.acquireTerm());
    ChannelAssigner assigner =
        new ChannelAssigner(
            new CoordinatorDeps(
                new CoordinatorDeps.Environment(
                    threads, threads.clock(), new Rng(1), new SimpleMeterRegistry(), Tracer.NONE),
                new CoordinatorDeps.Stores(
                    meta,
                    new MemoryObjectStore(),
                    MetadataGuard.NONE,
                    ClusterVersionStore.LATEST,
                    ObjectVerifier.NONE),
                new CoordinatorDeps.Nodes(
                    members,
                    new FakeServiceRegistry<>(),
                    new FakeServiceRegistry<>(),
                    new FakeServiceRegistry<>(),
                    new FakeServiceRegistry<>()),
                new FakeStreamingNodes(),
                Leadership.SOLE,
                ConfigBinder.bind(CoordConfig.class, Settings.of(settings)),
                ReplicationConnector.NONE),
            store,
            new ChannelTerms());
    threads.await(assigner.load().thenCompose(_ -> assigner.start()));
    threads.pump();
    return assigner;
  }

  @Test
  void givesHalfOfTheChannelsToAJoiningNodeAndThenRests() {
    Node first = join();
    ChannelAssigner assigner = start();

    Node second = join();
    threads.advance(BALANCE_WAIT);

    assertThat(first.served).hasSize(8);
    assertThat(second.served.keySet())
        .hasSize(8)
        .allMatch(pchannel -> second.id.equals(assigner.owner(pchannel)));
    threads.advance(Duration.ofMinutes(10));
    assertThat(opens).isEqualTo(16 + 8);
  }

  @Test
  void closesNoChannelWhileTheMetadataStoreIsUnavailable() {
    Node first = join();
    start();
    meta.hold();

    join();
    threads.advance(BALANCE_WAIT);
    assertThat(first.served).hasSize(16);

    meta.release();
    threads.advance(BALANCE_WAIT);
    assertThat(first.served).hasSize(8);
  }

  @Test
  void ownerServesWhileItFlushesForAMoveThatProceedsEvenIfThatFails() {
    Node first = join();
    ChannelAssigner assigner = start();
    first.flushed = new CompletableFuture<>();
    Node second = join();
    registry.stop(first.id);

    threads.advance(Duration.ofSeconds(3));
    assertThat(assigner.pchannels()).allMatch(each -> first.id.equals(assigner.owner(each)));
    assertThat(first.served).hasSize(16);

    first.flushed.completeExceptionally(DbException.of(ErrorCode.UNIMPLEMENTED));
    threads.advance(Duration.ofSeconds(3));
    assertThat(second.served).hasSize(16);
  }

  @Test
  void movesNothingIfRebalancingIsOff() {
    settings.put("streaming.walBalancer.balancePolicy.allowRebalance", "false");
    Node first = join();
    start();

    join();
    threads.advance(BALANCE_WAIT);

    assertThat(first.served).hasSize(16);
  }

  @Test
  void separatesBusyChannelsAtMostOncePerCooldown() {
    settings.put("streaming.walBalancer.balancePolicy.minRebalanceIntervalThreshold", "1h");
    Node first = join();
    Node second = join();
    start();
    List<PChannel> busy = List.copyOf(first.served.keySet()).subList(0, 2);

    busy.forEach(pchannel -> bytesPerSecond.put(pchannel, 1L << 20));
    threads.advance(Duration.ofSeconds(15));
    assertThat(opens).as("a new coordinator only measures").isEqualTo(16);
    threads.advance(BALANCE_WAIT);

    assertThat(first.served).hasSize(8).containsKey(busy.get(1));
    assertThat(second.served).hasSize(8).containsKey(busy.get(0));

    List<PChannel> neighbors = new ArrayList<>(second.served.keySet());
    neighbors.remove(busy.get(0));
    bytesPerSecond.remove(busy.get(1));
    bytesPerSecond.put(neighbors.getLast(), 1L << 20);
    threads.advance(Duration.ofMinutes(2));

    assertThat(second.served).containsKey(busy.get(0));
    assertThat(first.served).containsKey(neighbors.getLast());
  }

  @Test
  void keepsChannelsAwayFromANodeThatCannotReachTheWal() {
    Node first = join();
    start();

    Node broken = join();
    broken.reachesWal = false;
    Node third = join();
    threads.advance(BALANCE_WAIT);

    assertThat(first.served).hasSize(8);
    assertThat(third.served).hasSize(8);
    assertThat(opens).isEqualTo(16 + 8);

    broken.reachesWal = true;
    threads.advance(Duration.ofMinutes(3));
    assertThat(broken.served).hasSize(5);
  }

  @Test
  void triesAnotherNodeIfOpeningFails() {
    join().reachesWal = false;
    Node second = join();

    ChannelAssigner assigner = start();
    threads.advance(Duration.ofSeconds(1));

    assertThat(second.served).hasSize(16);
    assertThat(assigner.whenReady()).isCompleted();
  }

  @Test
  void reassignsAndNotifiesAsSoonAsANodeLeaves() {
    Node first = join();
    Node second = join();
    ChannelAssigner assigner = start();
    List<Boolean> readyWhenNotified = new ArrayList<>();
    assigner.onOwnersChanged(() -> readyWhenNotified.add(assigner.whenReady().isDone()));

    registry.remove(first.id);
    threads.pump();

    assertThat(second.served).hasSize(16);
    assertThat(readyWhenNotified).startsWith(false).endsWith(true);
  }

  @Test
  void abandonsOpensInFlightToANodeThatLeaves() {
    Node frozen = join();
    frozen.frozen = true;
    Node second = join();
    start();

    registry.remove(frozen.id);
    threads.pump();

    assertThat(second.served).hasSize(16);
  }

  @Test
  void repeatsAFailedPersistWithTheSameTerm() {
    ChannelAssigner assigner = start();
    meta.failNextAfterApply(2, DbException.of(ErrorCode.IO_FAILED));

    Node node = join();
    threads.advance(Duration.ofMillis(100));

    assertThat(assigner.whenReady()).isCompleted();
    assertThat(node.served.values()).containsOnly(1L);
  }

  @Test
  void drainsAStoppingNodeAFewChannelsAtATime() {
    Node first = join();
    ChannelAssigner assigner = start();
    Node second = join();
    first.frozen = true;

    registry.stop(first.id);
    threads.pump();
    assertThat(first.queued).hasSize(2);
    assertThat(assigner.whenReady()).isCompleted();
    assertThat(second.served).isEmpty();

    first.thaw();
    threads.pump();
    assertThat(first.served).isEmpty();
    assertThat(second.served).hasSize(16);
    assertThat(assigner.whenReady()).isCompleted();
  }

  @Test
  void waitsForTheSessionOfAFrozenOwnerToEnd() {
    Node first = join();
    Node second = join();
    start();
    first.frozen = true;

    registry.stop(first.id);
    threads.advance(Duration.ofSeconds(9));
    assertThat(second.served).hasSize(8);

    registry.remove(first.id);
    threads.pump();
    assertThat(second.served).hasSize(16);
  }

  @Test
  void stoppingNodesKeepServingUntilAnotherJoins() {
    Node first = join();
    Node second = join();
    start();

    registry.stop(first.id);
    registry.stop(second.id);
    threads.advance(BALANCE_WAIT);
    assertThat(opens).isEqualTo(16);

    registry.remove(first.id);
    threads.pump();
    assertThat(second.served).hasSize(16);

    Node third = join();
    threads.pump();
    assertThat(third.served).hasSize(16);
  }

  @Test
  void successorFinishesAnInterruptedHandover() {
    Node first = join();
    ChannelAssigner deposed = start();
    Node second = join();
    first.frozen = true;
    registry.stop(first.id);
    threads.pump();
    deposed.close();
    first.queued.removeLast(); // One of the calls is lost.
    first.thaw();

    ChannelAssigner successor = start();

    assertThat(second.served).hasSize(16);
    assertThat(successor.whenReady()).isCompleted();
  }

  @Test
  void adoptsTheChannelsOfASilentNodeWithoutReopeningThem() {
    Node slow = join();
    Node fast = join();
    start().close();
    slow.frozen = true;

    ChannelAssigner successor = start();
    assertThat(fast.served.keySet()).allMatch(each -> fast.id.equals(successor.owner(each)));

    threads.advance(BALANCE_WAIT);
    assertThat(slow.served.keySet()).allMatch(each -> slow.id.equals(successor.owner(each)));
    assertThat(successor.whenReady()).isCompleted();
    assertThat(opens).isEqualTo(16);

    slow.served.remove(slow.served.keySet().iterator().next());
    slow.thaw();
    threads.advance(BALANCE_WAIT);
    assertThat(slow.served).hasSize(8);
    assertThat(opens).as("the lost channel moves, and one returns").isEqualTo(16 + 2);
  }

  @Test
  void adoptsFromAnOwnerThatItsMembershipDoesNotShowYet() {
    Node owner = join();
    start().close();
    FakeServiceRegistry<StreamingService> stale = new FakeServiceRegistry<>();
    stale.addAfterRefresh(owner.id, owner);
    Node other = join();
    stale.add(other.id, other);

    start(stale);

    assertThat(other.served).isEmpty();
  }

  @Test
  void pollsOnlyNodesThatOwnChannels() {
    for (int i = 0; i < 500; i++) {
      join();
    }
    start();
    polls = 0;

    threads.advance(Duration.ofSeconds(10));

    assertThat(polls).isEqualTo(16 * 10);
    assertThat(opens).isEqualTo(16);
  }

  @Test
  void movesChannelsWhoseLogHasFailedWithoutTryingTheirOwnerAgain() {
    Node first = join();
    Node second = join();
    start();

    first.served.clear();
    threads.advance(Duration.ofSeconds(2));
    assertThat(second.served).hasSize(16);

    threads.advance(BALANCE_WAIT);
    assertThat(first.served).hasSize(8);
  }

  @Test
  void reopensFailedChannelsOnTheOnlyNode() {
    Node only = join();
    start();

    only.served.clear();
    threads.advance(Duration.ofSeconds(2));

    assertThat(only.served).hasSize(16);
  }
}
