package io.elanus.role.coord.load;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.PARTITION_2;
import static io.elanus.role.coord.fixture.DataCoordFixture.QUERY_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_1;
import static io.elanus.role.coord.fixture.DataCoordFixture.STREAMING_NODE;
import static io.elanus.role.coord.fixture.DataCoordFixture.VECTOR_FIELD;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PartitionId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.role.coord.fixture.FakeDataNode;
import io.elanus.role.coord.fixture.FakeQueryNode;
import io.elanus.testkit.Seeds;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.DataCoordService.ChannelCheckpoint;
import io.elanus.wire.service.DataCoordService.CompactCollection;
import io.elanus.wire.service.DataCoordService.CompactionOptions;
import io.elanus.wire.service.DelegatorService;
import io.elanus.wire.service.Done;
import io.elanus.wire.service.QueryCoordService;
import io.elanus.wire.service.QueryCoordService.FindShards;
import io.elanus.wire.service.QueryCoordService.LoadState;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Simulates random flushes, compactions, loads, releases, failures, changes of replicas, segment
/// moves and their warm-ups, the loss, draining and rejoining of nodes, and coordinator restarts.
///
/// After every view change, each flushed row of a served partition must be present exactly once in
/// each replica: in its own segment, in a compaction output, or in a growing copy. Once faults
/// stop, the nodes must converge to the load in the catalog.
///
/// A *growing copy* is the growing segment from which the delegator serves flushed rows until a
/// query view replaces it.
@Tag("full")
class LoadSimulationTest {
  private static final int STEPS = 250;
  private static final int INDEX_FINISHED = 3;

  /// The number of slices per segment, which compactions may move to different outputs.
  private static final int SLICES = 8;

  @Test
  void servesEveryRowExactlyOnceUnderRandomFaults() {
    Seeds.forEach("load simulation", 40, rng -> new Run(rng).run());
  }

  /// A flushed segment before any compaction.
  private record Original(SegmentMeta meta) {
    VChannel vchannel() {
      return meta.location().vchannel();
    }
  }

  /// A subset of a flushed segment's rows that is never split.
  private record RowSlice(SegmentId original, int number) implements Comparable<RowSlice> {
    @Override
    public int compareTo(RowSlice other) {
      return Comparator.comparingInt(RowSlice::number)
          .thenComparing(RowSlice::original)
          .compare(this, other);
    }

    static List<RowSlice> of(SegmentId original) {
      return IntStream.range(0, SLICES).mapToObj(i -> new RowSlice(original, i)).toList();
    }
  }

  /// The deletes of one flush, which a match later merges into other delta logs.
  private record Deletes(
      VChannel vchannel, HybridTs maxTs, Set<DelegatorService.ViewSegment> receivers) {
    boolean areIn(DeltaLogMeta log) {
      return log.vchannel().equals(vchannel)
          && maxTs.isAtLeast(log.minTs())
          && log.maxTs().isAtLeast(maxTs);
    }
  }

  private static final class Run {
    private final Rng rng;
    private final DataCoordFixture fixture;
    private final SimDelegator delegator = new SimDelegator();
    private final TreeMap<SegmentId, Original> originals = new TreeMap<>();

    /// The segments whose flush report the coordinator has acknowledged.
    private final TreeSet<SegmentId> acked = new TreeSet<>();

    /// The contents of each compaction output.
    private final TreeMap<SegmentId, List<RowSlice>> compacted = new TreeMap<>();

    /// The nodes by every id that they have had. The first one never leaves.
    private final TreeMap<NodeId, FakeQueryNode> nodesById = new TreeMap<>();

    /// The current or last id of each of the three nodes.
    private final List<NodeId> ids = new ArrayList<>();

    /// The replica of each of the three nodes, or -1 for none.
    private final int[] replicaOfNode = new int[3];

    private int replicas = 1;

    /// The next segment id, which is also the clock: segment `id` has the ticks `10 * id` to `10 *
    /// id + 9`.
    private long nextId = 1;

    private long nextDelta = 1;
    private boolean faultsDisabled;

    Run(Rng rng) {
      this.rng = rng;
      this.fixture = new DataCoordFixture(/* shards= */ 2, new TestThreads(rng.split("threads")));
      fixture.delegators.add(STREAMING_NODE, delegator);
      fixture.dataNode.autoComplete = false;
      ids.addAll(List.of(QUERY_NODE, new NodeId(9), new NodeId(10)));
      nodesById.put(QUERY_NODE, fixture.queryNode);
      ids.subList(1, 3).forEach(id -> nodesById.put(id, fixture.addQueryNode(id.value())));
      fixture.allQueryNodes.forEach(node -> node.autoComplete = false);
      fixture.allQueryNodes.forEach(node -> node.autoWarm = false);
      fixture.queryNodes.isRemote = true;
      fixture.createIndex(1, VECTOR_FIELD, "HNSW");
      fixture.clusterBy(/* rows= */ 3000);
    }

    void run() {
      for (int i = 0; i < STEPS; i++) {
        applyRandomAction();
        for (int s = rng.nextInt(12); s > 0; s--) {
          fixture.threads.step();
        }
      }
      settle();
    }

    private void applyRandomAction() {
      switch (rng.nextInt(33)) {
        case 0, 1, 2 -> flush();
        case 3, 4, 5, 6, 27, 28, 29 -> finishLoad();
        case 7, 8 -> finishBuild();
        case 9, 10 -> finishCompaction();
        case 11 -> checkpoint(rng.nextInt(2) == 0 ? SHARD_0 : SHARD_1);
        case 12 -> flushDeltaLog(rng.nextInt(2) == 0 ? SHARD_0 : SHARD_1);
        case 13, 14 -> load();
        case 15 -> {
          if (Seeds.oneIn(rng, 3)) {
            fixture.release();
          }
        }
        case 16 -> report();
        case 17 -> fixture.threads.advance(Duration.ofMillis(rng.nextInt(8000)));
        case 18 -> fixture.threads.advance(Duration.ofSeconds(rng.nextInt(90)));
        case 19 -> restart();
        case 20 -> toggleNode(1 + rng.nextInt(2));
        case 21 -> delegator.shards.keySet().removeIf(_ -> Seeds.oneIn(rng, 2));
        case 22 -> {
          if (Seeds.oneIn(rng, 3)) {
            truncate(rng.nextInt(2) == 0 ? SHARD_0 : SHARD_1);
          }
        }
        case 23 -> {
          var _ =
              fixture.dataCoord.compact(
                  CONTEXT, new CompactCollection(COLLECTION_ID, CompactionOptions.CLUSTERING));
        }
        case 24 -> reassignReplicas();
        case 25 -> fixture.queryNodes.stop(ids.get(1 + rng.nextInt(2)));
        case 26 -> {
          var _ =
              fixture.queryCoord.balance(
                  CONTEXT,
                  new QueryCoordService.BalanceSegments(
                      COLLECTION_ID, ids.get(rng.nextInt(3)), List.of(), List.of()));
        }
        case 30, 31, 32 ->
            fixture.allQueryNodes.get(rng.nextInt(3)).answerWarmups(!Seeds.oneIn(rng, 4));
        default -> throw new AssertionError();
      }
    }

    /// Deals the nodes, which may be down, out among one to three replicas.
    private void reassignReplicas() {
      replicas = 1 + rng.nextInt(3);
      Arrays.setAll(replicaOfNode, _ -> Seeds.oneIn(rng, 5) ? -1 : rng.nextInt(replicas));
      publishReplicas();
    }

    private void publishReplicas() {
      fixture.assignReplicas(
          IntStream.range(0, replicas)
              .mapToObj(replica ->
                  IntStream.range(0, 3)
                      .filter(i -> replicaOfNode[i] == replica)
                      .mapToObj(ids::get)
                      .toList())
              .toList());
    }

    private void flush() {
      long id = nextId++;
      PartitionId partition = rng.nextInt(2) == 0 ? PARTITION_1 : PARTITION_2;
      VChannel vchannel = rng.nextInt(2) == 0 ? SHARD_0 : SHARD_1;
      String path = "segments/" + COLLECTION_ID + "/" + partition + "/" + id;
      fixture.objects.put(path + "/manifest", new byte[] {1});
      int rows = rng.nextInt(2) == 0 ? 100 : 2000;
      SegmentMeta meta =
          SegmentMeta.flushed(
              new SegmentId(id),
              new SegmentMeta.Location(COLLECTION_ID, partition, vchannel),
              path,
              DataCoordFixture.stats(id, rows));
      originals.put(meta.id(), new Original(meta));
      delegator.addGrowingCopy(meta);
      report(meta);
    }

    private void report(SegmentMeta meta) {
      fixture.dataCoord.reportFlushed(CONTEXT, meta).thenAccept(_ -> acked.add(meta.id()));
    }

    private void report() {
      for (Original original : originals.values()) {
        if (!acked.contains(original.meta().id())) {
          report(original.meta());
        }
      }
    }

    private void finishLoad() {
      FakeQueryNode node = fixture.allQueryNodes.get(rng.nextInt(3));
      if (!node.pendingLoads.isEmpty()) {
        FakeQueryNode.PendingLoad load =
            node.pendingLoads.get(rng.nextInt(node.pendingLoads.size()));
        if (!faultsDisabled && Seeds.oneIn(rng, 4)) {
          node.fail(load);
        } else {
          node.finish(load);
        }
      }
    }

    private void finishBuild() {
      List<FakeDataNode.Build> builds = fixture.dataNode.builds;
      if (!builds.isEmpty()) {
        maybeInjectFailure(/* oneIn= */ 4);
        fixture.dataNode.finish(builds.get(rng.nextInt(builds.size())));
        fixture.dataNode.failure = null;
      }
    }

    private void maybeInjectFailure(int oneIn) {
      if (!faultsDisabled && Seeds.oneIn(rng, oneIn)) {
        fixture.dataNode.failure = DbException.of(ErrorCode.IO_FAILED);
      }
    }

    private void finishCompaction() {
      List<FakeDataNode.Compaction> compactions = fixture.dataNode.compactions;
      if (!compactions.isEmpty()) {
        maybeInjectFailure(/* oneIn= */ 4);
        FakeDataNode.Compaction compaction = compactions.get(rng.nextInt(compactions.size()));
        List<RowSlice> rows =
            compaction.request().inputs().stream()
                .flatMap(input -> slicesOf(input.id()).stream())
                .sorted()
                .toList();
        int outputs = compaction.request().outputs().size();
        for (int i = 0; i < outputs; i++) {
          compacted.put(
              compaction.request().outputs().get(i).id(),
              rows.subList(rows.size() * i / outputs, rows.size() * (i + 1) / outputs));
        }
        fixture.dataNode.finish(compaction);
        fixture.dataNode.failure = null;
      }
    }

    /// Reports a checkpoint just before the shard's first unacknowledged segment, or at the current
    /// time if there is none.
    private void checkpoint(VChannel vchannel) {
      long tick = nextId * 10 - 1;
      for (Original original : originals.values()) {
        if (original.vchannel().equals(vchannel) && !acked.contains(original.meta().id())) {
          tick = original.meta().stats().minTs().value() - 1;
          break;
        }
      }
      var _ =
          fixture.dataCoord.reportCheckpoint(
              CONTEXT, new ChannelCheckpoint(vchannel, new MessageId(tick), new HybridTs(tick)));
    }

    private void flushDeltaLog(VChannel vchannel) {
      long id = 100_000 + nextDelta++;
      delegator.onDeltaPersisted(vchannel, new HybridTs(nextId * 10 + 5));
      fixture.flushDeltaLog(id, vchannel, /* entries= */ 200, nextId * 10, nextId * 10 + 5);
      nextId++;
    }

    /// Discards all rows of the shard. Its growing segments are never flushed.
    private void truncate(VChannel vchannel) {
      long tick = nextId++ * 10;
      delegator.truncate(vchannel, new HybridTs(tick));
      originals.values().removeIf(original -> original.vchannel().equals(vchannel));
      fixture.truncate(vchannel, tick);
    }

    private void load() {
      List<PartitionId> partitions =
          switch (rng.nextInt(4)) {
            case 0 -> List.of(PARTITION_1);
            case 1 -> List.of(PARTITION_1, PARTITION_2);
            case 2 -> List.of(PARTITION_2);
            default -> List.of();
          };
      LoadMeta load =
          new LoadMeta(
              COLLECTION_ID,
              partitions.isEmpty(),
              partitions,
              List.of(),
              replicas,
              new HybridTs(1));
      fixture.catalog.loads.put(COLLECTION_ID, load);
      fixture.queryCoord.loadChanged(load);
    }

    private void restart() {
      if (Seeds.oneIn(rng, 2)) {
        // These tasks are lost. Compactions finish, but their responses are ignored.
        fixture.dataNode.builds.clear();
        fixture.allQueryNodes.forEach(node -> node.pendingLoads.clear());
        fixture.restart();
      }
    }

    /// Removes a node, or lets it join under a new id, with or without its segments.
    private void toggleNode(int index) {
      FakeQueryNode node = fixture.allQueryNodes.get(index);
      if (fixture.queryNodes.nodes().contains(ids.get(index))) {
        fixture.queryNodes.remove(ids.get(index));
        List.copyOf(node.pendingLoads)
            .forEach(load -> node.fail(load, ErrorCode.NODE_NOT_AVAILABLE));
        return;
      }
      if (Seeds.oneIn(rng, 2)) {
        node.loaded.clear();
      }
      NodeId id = new NodeId(nodesById.lastKey().value() + 1);
      nodesById.put(id, node);
      ids.set(index, id);
      publishReplicas();
      fixture.queryNodes.add(id, node);
    }

    /// Stops the faults, requests a load, lets all pending work finish and checks convergence.
    private void settle() {
      faultsDisabled = true;
      fixture.allQueryNodes.forEach(node -> node.autoComplete = true);
      fixture.allQueryNodes.forEach(node -> node.autoWarm = true);
      reassignReplicas();
      replicaOfNode[0] = rng.nextInt(replicas);
      publishReplicas();
      load();
      for (int i = 0; i < 40; i++) {
        report();
        checkpoint(SHARD_0);
        checkpoint(SHARD_1);
        while (fixture.allQueryNodes.stream().anyMatch(node -> !node.pendingLoads.isEmpty())) {
          finishLoad();
        }
        while (!fixture.dataNode.builds.isEmpty()) {
          finishBuild();
        }
        while (!fixture.dataNode.compactions.isEmpty()) {
          finishCompaction();
        }
        fixture.threads.advance(Duration.ofSeconds(30));
      }
      fixture.threads.advance(Duration.ofMinutes(5));
      var queryCoord = fixture.queryCoord;
      if (fixture.loadStatus().state() == LoadState.LOADED) {
        fixture.await(queryCoord.shards(CONTEXT, new FindShards(COLLECTION_ID)));
        fixture.threads.advance(Duration.ofMinutes(1)); // Lets the probe detect a lost watch.
      }
      assertConverged();
    }

    private void assertConverged() {
      assertThat(fixture.loadStatus().state()).isEqualTo(LoadState.LOADED);
      LoadMeta load = Objects.requireNonNull(fixture.catalog.loads.get(COLLECTION_ID));
      TreeSet<SegmentId> expected = new TreeSet<>();
      long rows = 0;
      for (SegmentMeta segment : fixture.liveSegments()) {
        rows += segment.stats().rows();
        if (load.wholeCollection()
            || load.partitions().contains(segment.location().partitionId())) {
          expected.add(segment.id());
        }
      }
      assertOnlyDeletedRowsAreGone(rows);
      for (int replica = 0; replica < 3; replica++) {
        assertReplica(replica, expected);
      }
      for (NodeId node : fixture.queryNodes.nodes()) {
        assertThat(nodeOf(node).loaded.keySet())
            .as("segments of %s", node)
            .isEqualTo(viewedOn(node));
      }
      delegator.shards.values().forEach(shard -> assertThat(servedGrowing(shard)).isEmpty());
      assertThat(fixture.indexStatus().state()).isEqualTo(INDEX_FINISHED);
    }

    private void assertOnlyDeletedRowsAreGone(long liveRows) {
      Set<RowSlice> gone = new TreeSet<>();
      originals.keySet().forEach(id -> gone.addAll(RowSlice.of(id)));
      fixture.liveSegments().forEach(segment -> slicesOf(segment.id()).forEach(gone::remove));
      if (gone.isEmpty()) {
        assertThat(liveRows)
            .isEqualTo(originals.values().stream().mapToLong(o -> o.meta().stats().rows()).sum());
      }
      fixture.dataNode.emptied.forEach(segment -> slicesOf(segment).forEach(gone::remove));
      assertThat(gone).isEmpty();
    }

    /// Returns the segments that the views expect on a node.
    private Set<SegmentId> viewedOn(NodeId node) {
      return delegator.shards.values().stream()
          .flatMap(shard -> shard.view().segments().stream())
          .filter(copy -> copy.node().equals(node))
          .map(DelegatorService.ViewSegment::segment)
          .collect(Collectors.toCollection(TreeSet::new));
    }

    private FakeQueryNode nodeOf(NodeId id) {
      return Objects.requireNonNull(nodesById.get(id));
    }

    /// Asserts that a replica reads all segments from its own nodes, or has no delegators if it has
    /// no nodes.
    private void assertReplica(int replica, Set<SegmentId> expected) {
      List<NodeId> nodes = new ArrayList<>(fixture.nodesOf(replica, replicas));
      nodes.retainAll(fixture.queryNodes.nodes());
      nodes.removeIf(fixture.queryNodes::isStopping);
      List<Shard> shards =
          Stream.of(SHARD_0, SHARD_1)
              .map(vchannel -> delegator.shards.get(new Key(vchannel, replica)))
              .filter(Objects::nonNull)
              .toList();
      assertThat(shards).as("shards of replica %s", replica).hasSize(nodes.isEmpty() ? 0 : 2);
      if (!nodes.isEmpty()) {
        assertThat(shards.stream().flatMap(shard -> shard.view().segments().stream()))
            .allMatch(copy -> nodes.contains(copy.node()))
            .extracting(DelegatorService.ViewSegment::segment)
            .containsExactlyInAnyOrderElementsOf(expected);
      }
    }

    private List<SegmentId> servedGrowing(Shard shard) {
      return shard.growing().stream()
          .filter(id -> {
            Original original = originals.get(id);
            return original == null
                || shard.load().wholeCollection()
                || shard.load().partitions().contains(original.meta().location().partitionId());
          })
          .toList();
    }

    private List<RowSlice> slicesOf(SegmentId segment) {
      return compacted.getOrDefault(segment, RowSlice.of(segment));
    }

    private record Key(VChannel vchannel, int replica) {
      static final Comparator<Key> ORDER =
          Comparator.comparing(Key::vchannel).thenComparingInt(Key::replica);
    }

    private record Shard(
        DelegatorService.QueryView view, LoadMeta load, TreeSet<SegmentId> growing) {
      List<SegmentId> viewed() {
        return view.segments().stream()
            .map(DelegatorService.ViewSegment::segment)
            .distinct()
            .toList();
      }
    }

    /// A delegator that models growing copies, loses responses, and checks every view it receives.
    private final class SimDelegator implements DelegatorService {
      final TreeMap<Key, Shard> shards = new TreeMap<>(Key.ORDER);
      private final TreeMap<SegmentId, HybridTs> truncated = new TreeMap<>();

      /// The highest legal delta tick per shard: the reported ServiceTime or the watch checkpoint.
      final TreeMap<Key, HybridTs> deltaLimits = new TreeMap<>(Key.ORDER);

      private final List<Deletes> deletes = new ArrayList<>();

      /// Returns the shard's delegators from `firstReplica` on.
      private SortedMap<Key, Shard> replicasOf(VChannel vchannel, int firstReplica) {
        return shards.subMap(new Key(vchannel, firstReplica), new Key(vchannel, Integer.MAX_VALUE));
      }

      void addGrowingCopy(SegmentMeta meta) {
        replicasOf(meta.location().vchannel(), 0)
            .values()
            .forEach(shard -> shard.growing().add(meta.id()));
      }

      /// Marks growing copies as truncated. They are kept until a view excludes older reads.
      void truncate(VChannel vchannel, HybridTs tick) {
        for (Shard shard : replicasOf(vchannel, 0).values()) {
          shard.growing().forEach(segment -> truncated.put(segment, tick));
        }
      }

      private CompletableFuture<Done> maybeLoseResponse() {
        return !faultsDisabled && Seeds.oneIn(rng, 5)
            ? CompletableFuture.failedFuture(DbException.of(ErrorCode.DEADLINE_EXCEEDED))
            : CompletableFuture.completedFuture(Done.INSTANCE);
      }

      @Override
      public CompletableFuture<Done> watch(CallContext context, WatchShard request) {
        ChannelCheckpoint from = request.recovery().checkpoint();
        if (!faultsDisabled && Seeds.oneIn(rng, 6)) {
          return CompletableFuture.failedFuture(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));
        }
        replicasOf(from.vchannel(), request.load().replicas()).clear();
        Key key = new Key(from.vchannel(), request.replica());
        deltaLimits.merge(key, from.tick(), HybridTs::max);
        if (!shards.containsKey(key)) {
          TreeSet<SegmentId> growing = new TreeSet<>();
          for (Original original : originals.values()) {
            if (original.vchannel().equals(from.vchannel())
                && original.meta().stats().maxTs().isAfter(from.tick())) {
              growing.add(original.meta().id());
            }
          }
          request.recovery().segments().forEach(segment -> growing.remove(segment.id()));
          shards.put(key, new Shard(request.view(), request.load(), growing));
          assertEachRowServedOnce(key);
        }
        return maybeLoseResponse();
      }

      @Override
      public CompletableFuture<Done> unwatch(CallContext context, UnwatchShard request) {
        if (request.replica() == ALL_REPLICAS) {
          replicasOf(request.vchannel(), 0).clear();
        } else {
          shards.remove(new Key(request.vchannel(), request.replica()));
        }
        return maybeLoseResponse();
      }

      @Override
      public CompletableFuture<Done> updateView(CallContext context, UpdateView request) {
        Key key = new Key(request.vchannel(), request.replica());
        Shard shard = shards.get(key);
        if (shard == null) {
          return CompletableFuture.failedFuture(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE));
        }
        assertThat(request.view().version()).isGreaterThan(shard.view().version());
        assertThat(request.view().deltaTick().isAtLeast(shard.view().deltaTick())).isTrue();
        HybridTs limit = deltaLimits.getOrDefault(key, HybridTs.ZERO);
        assertThat(
                HybridTs.max(shard.view().deltaTick(), limit).isAtLeast(request.view().deltaTick()))
            .isTrue();
        checkDeletes(shard.view(), request.view());
        Shard next = new Shard(request.view(), request.load(), shard.growing());
        next.viewed().forEach(shard.growing()::remove);
        request.view().replaced().forEach(shard.growing()::remove);
        shard
            .growing()
            .removeIf(id ->
                truncated.containsKey(id)
                    && request.view().readableFrom().isAtLeast(truncated.get(id)));
        shards.put(key, next);
        assertEachRowServedOnce(key);
        return maybeLoseResponse();
      }

      /// Asserts that a joining copy has the deletes that the delegator has evicted: it either
      /// loaded their delta log or was in the view when they arrived.
      private void checkDeletes(
          DelegatorService.QueryView before, DelegatorService.QueryView next) {
        for (DelegatorService.ViewSegment copy : next.segments()) {
          if (!fixture.queryNodes.nodes().contains(copy.node())) {
            continue;
          }
          var loaded =
              Objects.requireNonNull(
                  nodeOf(copy.node()).loaded.get(copy.segment()), "copy in view");
          if (before.segments().contains(copy)) {
            continue;
          }
          for (DeltaLogMeta delta :
              fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).deltasFor(loaded.segment())) {
            assertThat(deletes)
                .filteredOn(each -> each.areIn(delta))
                .as("%s, loaded with %s, has %s", copy, loaded.deltas(), delta)
                .isNotEmpty()
                .allMatch(each ->
                    loaded.deltas().stream().anyMatch(each::areIn)
                        || each.maxTs().isAfter(before.deltaTick())
                        || each.receivers().contains(copy));
          }
        }
      }

      /// Records that the deletes of a new delta log have reached every copy in a view.
      void onDeltaPersisted(VChannel vchannel, HybridTs maxTs) {
        Set<DelegatorService.ViewSegment> copies = new HashSet<>();
        shards.values().forEach(shard -> copies.addAll(shard.view().segments()));
        deletes.add(new Deletes(vchannel, maxTs, copies));
      }

      private void assertEachRowServedOnce(Key key) {
        VChannel vchannel = key.vchannel();
        Shard shard = shards.get(key);
        if (shard == null) {
          return;
        }
        TreeMap<RowSlice, Integer> copies = new TreeMap<>();
        for (SegmentId segment : shard.viewed()) {
          slicesOf(segment).forEach(slice -> copies.merge(slice, 1, Integer::sum));
        }
        shard.growing().stream()
            .flatMap(segment -> RowSlice.of(segment).stream())
            .forEach(slice -> copies.merge(slice, 1, Integer::sum));
        // The rows of a segment that was found wholly deleted may be dropped with it.
        for (SegmentId segment : fixture.dataNode.emptied) {
          var record = fixture.dataCoord.segmentCatalog().of(COLLECTION_ID).record(segment);
          if (record == null || !record.isLive()) {
            slicesOf(segment).forEach(slice -> copies.putIfAbsent(slice, 1));
          }
        }
        for (Original original : originals.values()) {
          boolean served =
              shard.load().wholeCollection()
                  || shard.load().partitions().contains(original.meta().location().partitionId());
          if (original.vchannel().equals(vchannel) && served) {
            assertThat(RowSlice.of(original.meta().id()))
                .as("copies of %s in %s", original.meta().id(), shard)
                .allMatch(slice -> copies.getOrDefault(slice, 0) == 1);
          }
        }
      }

      @Override
      public CompletableFuture<ReadResponse> read(CallContext context, ReadRequest request) {
        return CompletableFuture.failedFuture(DbException.of(ErrorCode.UNIMPLEMENTED));
      }

      @Override
      public CompletableFuture<ShardStatus> status(CallContext context, FindShardStatus request) {
        Key key = new Key(request.vchannel(), request.replica());
        Shard shard = shards.get(key);
        HybridTs serviceTime = new HybridTs(nextId * 10 - (faultsDisabled ? 0 : rng.nextInt(100)));
        if (shard != null) {
          deltaLimits.merge(key, serviceTime, HybridTs::max);
        }
        return shard == null
            ? CompletableFuture.failedFuture(DbException.of(ErrorCode.CHANNEL_NOT_AVAILABLE))
            : CompletableFuture.completedFuture(
                new ShardStatus(
                    request.vchannel(),
                    serviceTime,
                    shard.view().version(),
                    List.of(),
                    Seeds.oneIn(rng, 4),
                    new Serving(
                        shard.load(),
                        shard.view().segments().stream().map(ViewSegment::node).toList(),
                        /* catchingUp= */ false),
                    /* waiting= */ null,
                    /* idleMs= */ 0));
      }
    }
  }
}
