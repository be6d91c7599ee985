package io.elanus.role.coord;

import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.FakeWalConsumers;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.message.BroadcastHeader;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.ReplicateHeader;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.StreamingService.AppendRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/// Simulates a failover between clusters. Random DDL runs on the primary and is replicated with
/// per-channel lag and duplicates, while the secondary's coordinator crashes, also during its force
/// promotion. The promoted catalog must equal a prefix of the primary's history, and retries of
/// that prefix must be deduplicated.
///
/// The primary is the cluster `p`, and the secondary is `s`. PChannel 0 of each carries the control
/// channel.
class FailoverSimulationTest {
  private static final int SEEDS = 30;
  private static final int CHANNELS = 3;

  @Test
  void promotedCatalogMatchesPrefixOfPrimaryHistory() {
    for (int seed = 0; seed < SEEDS; seed++) {
      new Run(seed).run();
    }
  }

  /// A cluster and its current coordinator.
  private static final class TestCluster {
    final String id;
    final CoordinatorFixture fixture = new CoordinatorFixture();
    final FakeWalConsumers consumers = new FakeWalConsumers(fixture.wal);
    CoordinatorFixture.Instance instance;

    TestCluster(String id, Rng rng) {
      this.id = id;
      fixture.config =
          new CoordConfig(
              new CoordConfig.Channels(id, "dml", CHANNELS),
              CoordConfig.DEFAULT.limits(),
              CoordConfig.DEFAULT.broadcasts(),
              CoordConfig.DEFAULT.users(),
              CoordConfig.DEFAULT.roles(),
              CoordConfig.DEFAULT.groups());
      instance = start(rng);
    }

    private CoordinatorFixture.Instance start(Rng rng) {
      return fixture.new Instance(new TestThreads(new Rng(rng.nextLong()))).start();
    }

    void crash(Rng rng) {
      instance = start(rng);
      consumers.restart(rng.nextInt(5));
    }

    PChannel pchannel(int index) {
      return PChannel.of(id + "-dml", index);
    }

    void consume(int index) {
      consumers.step(pchannel(index), instance.coordinator.broadcaster());
    }

    /// Drives the coordinator and the consumers until `future` completes. Returns whether it
    /// succeeded.
    <T> boolean runUntilDone(CompletableFuture<T> future) {
      for (int i = 0; i < 10_000 && !future.isDone(); i++) {
        instance.threads.advance(Duration.ofMillis(5));
        for (int channel = 0; channel < CHANNELS; channel++) {
          consume(channel);
        }
      }
      assertThat(future).isDone();
      return !future.isCompletedExceptionally();
    }
  }

  /// A request with an idempotency key, and the index of the catalog state that it produced.
  private record Retry(DdlRequest request, CallContext context, int catalogVersion) {}

  private static final class Run {
    private final int seed;
    private final Rng rng;
    private final TestCluster primary;
    private final TestCluster secondary;

    /// The number of messages replicated so far, by channel.
    private final int[] sent = new int[CHANNELS];

    /// The chance, in tenths, that a step advances each channel.
    private final int[] pace = new int[CHANNELS];

    /// The primary's catalog before the first DDL and after each one.
    private final List<String> catalogs = new ArrayList<>();

    private final List<Retry> keyed = new ArrayList<>();

    Run(int seed) {
      this.seed = seed;
      this.rng = new Rng(seed);
      this.primary = new TestCluster("p", rng);
      this.secondary = new TestCluster("s", rng);
      for (int i = 0; i < CHANNELS; i++) {
        pace[i] = 1 + rng.nextInt(10);
      }
    }

    private ReplicateConfig config(String... others) {
      List<Cluster> clusters = new ArrayList<>();
      List<Link> links = new ArrayList<>();
      clusters.add(cluster("p"));
      clusters.add(cluster("s"));
      links.add(new Link("p", "s"));
      for (String other : others) {
        clusters.add(cluster(other));
        links.add(new Link("p", other));
      }
      return new ReplicateConfig(clusters, links);
    }

    private static Cluster cluster(String id) {
      List<PChannel> pchannels = new ArrayList<>();
      for (int i = 0; i < CHANNELS; i++) {
        pchannels.add(PChannel.of(id + "-dml", i));
      }
      return new Cluster(id, new Connection("http://" + id + ":19530", "secret"), pchannels);
    }

    void run() {
      for (TestCluster cluster : List.of(primary, secondary)) {
        assertThat(
                cluster.runUntilDone(
                    cluster.instance.send(
                        new DdlRequest.AlterReplication(config(), /* forcePromote= */ false))))
            .isTrue();
      }
      for (int i = 0; i < CHANNELS; i++) {
        sent[i] = primary.fixture.wal.messagesOn(primary.pchannel(i)).size();
      }
      catalogs.add(describeCatalog(primary));
      failAppends(/* odds= */ 10);
      int ddl = 5 + rng.nextInt(40);
      for (int i = 0; i < ddl; i++) {
        runRandomDdl();
        for (int steps = rng.nextInt(40); steps > 0; steps--) {
          step();
        }
      }
      failAppends(/* odds= */ 4);
      promote();
      secondary.fixture.wal.failBefore(_ -> false);
      secondary.fixture.wal.failAfter(_ -> false);
      check();
    }

    /// Fails one in `odds` appends to the secondary, and loses the response of one in `odds`
    /// others.
    private void failAppends(int odds) {
      Rng faults = rng.split("faults" + odds);
      secondary.fixture.wal.failBefore(_ -> faults.nextInt(odds) == 0);
      secondary.fixture.wal.failAfter(_ -> faults.nextInt(odds) == 0);
    }

    /// Takes one random step on the secondary: replicates or consumes a message, advances time or
    /// runs a task. One step in 200 also crashes its coordinator.
    private void step() {
      int channel = rng.nextInt(CHANNELS);
      boolean due = rng.nextInt(10) < pace[channel];
      switch (rng.nextInt(8)) {
        case 0, 1 -> {
          if (due) {
            replicateNext(channel);
          }
        }
        case 2, 3 -> {
          if (due) {
            secondary.consume(channel);
          }
        }
        case 4 -> secondary.instance.threads.advance(Duration.ofMillis(rng.nextInt(20)));
        default -> secondary.instance.threads.step();
      }
      if (rng.nextInt(200) == 0) {
        secondary.crash(rng);
      }
    }

    /// Runs one DDL request to completion on the primary.
    private void runRandomDdl() {
      if (rng.nextInt(8) == 0) {
        ReplicateConfig next = rng.nextInt(2) == 0 ? config() : config("t");
        primary.runUntilDone(
            primary.instance.send(
                new DdlRequest.AlterReplication(next, /* forcePromote= */ false)));
        return;
      }
      DdlRequest request = randomRequest();
      // CreateIndex keys are scoped to a collection, which may be dropped before the retry.
      boolean retried = rng.nextInt(3) == 0 && !(request instanceof DdlRequest.CreateIndex);
      String key = retried ? "key-" + keyed.size() : "";
      CallContext context = new CallContext(Deadline.NONE, "sim", key);
      CompletableFuture<DdlResponse> response =
          primary.instance.coordinator.catalog().ddl(context, request);
      // catalogs also holds the initial state, so equal sizes mean that one more DDL was logged.
      boolean changed = primary.runUntilDone(response) && ddlOf(primary).size() == catalogs.size();
      if (changed) {
        catalogs.add(describeCatalog(primary));
        if (retried) {
          keyed.add(new Retry(request, context, catalogs.size() - 1));
        }
      }
    }

    private String name() {
      return "n" + rng.nextInt(4);
    }

    private DdlRequest randomRequest() {
      return switch (rng.nextInt(14)) {
        case 0, 1, 2, 13 ->
            CoordinatorFixture.newCollection(CoordinatorFixture.schema(name()), 1 + rng.nextInt(2));
        case 3 -> CoordinatorFixture.drop(name());
        case 4, 5 -> CoordinatorFixture.rename(name(), name());
        case 6 -> CoordinatorFixture.alias(name(), name());
        case 7 -> new DdlRequest.DropAlias(DB, name());
        case 8 -> CoordinatorFixture.partition(name(), "x");
        case 9 -> CoordinatorFixture.dropPartition(name(), "x");
        case 10 -> CoordinatorFixture.index(name(), "vec", "");
        case 11 -> CoordinatorFixture.load(name());
        default -> new DdlRequest.CreateDatabase("d" + rng.nextInt(4), Map.of());
      };
    }

    /// Returns the DDL on a cluster's control channel, excluding topology changes.
    private static List<WalMessage> ddlOf(TestCluster cluster) {
      return cluster.fixture.wal.messagesOn(cluster.pchannel(0).controlChannel()).stream()
          .filter(message -> !(message.body() instanceof Message.AlterReplicateConfig))
          .toList();
    }

    /// Replicates the channel's next message, or occasionally the previous one again.
    private void replicateNext(int channel) {
      List<WalMessage> log = primary.fixture.wal.messagesOn(primary.pchannel(channel));
      int next = sent[channel] - (sent[channel] > CHANNELS && rng.nextInt(6) == 0 ? 1 : 0);
      if (next >= log.size() || !mayReplicate(channel, log.get(next))) {
        return;
      }
      WalMessage copy = toReplicated(log.get(next));
      CompletableFuture<?> appended =
          secondary.fixture.wal.append(
              CallContext.background("sender"),
              new AppendRequest(copy.vchannel(), List.of(copy), /* atomic= */ false));
      if (!appended.isCompletedExceptionally()) {
        sent[channel] = Math.max(sent[channel], next + 1);
      }
    }

    /// Keeps other channels behind the control channel, so that any copy of a DDL implies that all
    /// earlier DDL has arrived there.
    private boolean mayReplicate(int channel, WalMessage message) {
      List<WalMessage> control = primary.fixture.wal.messagesOn(primary.pchannel(0));
      return channel == 0
          || sent[0] == control.size()
          || control.get(sent[0]).timeTick().isAfter(message.timeTick());
    }

    private static VChannel toSecondary(VChannel vchannel) {
      return new VChannel(vchannel.name().replaceFirst("^p-", "s-"));
    }

    /// Rewrites a message of the primary for the secondary's channels and adds the replicate
    /// header.
    private static WalMessage toReplicated(WalMessage message) {
      MessageHeader header = message.header();
      BroadcastHeader broadcast = header.broadcast();
      if (broadcast == null) {
        throw new AssertionError("expected a broadcast: " + message);
      }
      BroadcastHeader retargeted =
          new BroadcastHeader(
              broadcast.id(),
              broadcast.targets().stream().map(Run::toSecondary).toList(),
              broadcast.keys(),
              broadcast.ackSyncUp());
      ReplicateHeader source =
          new ReplicateHeader(
              "p",
              message.vchannel(),
              header.lastConfirmed(),
              header.lastConfirmed(),
              message.timeTick());
      Message body =
          switch (message.body()) {
            case Message.CreateCollection create ->
                new Message.CreateCollection(toSecondary(create.collection()));
            case Message.AlterCollection alter ->
                new Message.AlterCollection(
                    toSecondary(alter.after()), alter.nameBefore(), alter.schemaChanged());
            default -> message.body();
          };
      return new WalMessage(
          header
              .withVChannel(toSecondary(message.vchannel()))
              .withBroadcast(retargeted)
              .withReplicate(source),
          body);
    }

    private static CollectionMeta toSecondary(CollectionMeta meta) {
      return new CollectionMeta(
          meta.owner(),
          meta.schema(),
          meta.vchannels().stream().map(Run::toSecondary).toList(),
          meta.partitions(),
          meta.options(),
          meta.createdTs(),
          meta.updateTs());
    }

    private void promote() {
      DdlRequest promotion =
          new DdlRequest.AlterReplication(
              new ReplicateConfig(List.of(cluster("s")), List.of()), /* forcePromote= */ true);
      CompletableFuture<DdlResponse> response = secondary.instance.send(promotion);
      for (int crashes = rng.nextInt(4); crashes > 0; crashes--) {
        for (int steps = rng.nextInt(200); steps > 0; steps--) {
          step();
        }
        secondary.crash(rng);
        response = secondary.instance.send(promotion);
      }
      assertThat(secondary.runUntilDone(response)).as("promoted, seed %d", seed).isTrue();
    }

    private void check() {
      Map<BroadcastId, Integer> copies = new TreeMap<>();
      Map<BroadcastId, Integer> targets = new HashMap<>();
      for (WalMessage message : secondary.fixture.wal.log()) {
        BroadcastHeader header = message.header().broadcast();
        if (header != null && !(message.body() instanceof Message.AlterReplicateConfig)) {
          copies.merge(header.id(), 1, Integer::sum);
          targets.put(header.id(), header.targets().size());
        }
      }
      copies.forEach((id, count) ->
          assertThat(count).as("copies of %s, seed %d", id, seed).isEqualTo(targets.get(id)));
      assertThat(
              secondary.instance.threads.await(
                  secondary.instance.coordinator.broadcaster().tasks()))
          .as("unfinished, seed %d", seed)
          .isEmpty();
      assertThat(secondary.instance.coordinator.lost()).isNotDone();
      int reached = ddlOf(secondary).size();
      assertThat(describeCatalog(secondary))
          .as("catalog after %d of %d DDL, seed %d", reached, catalogs.size() - 1, seed)
          .isEqualTo(catalogs.get(reached));
      for (Retry retry : keyed) {
        if (retry.catalogVersion() <= reached) {
          assertThat(
                  secondary.runUntilDone(
                      secondary
                          .instance
                          .coordinator
                          .catalog()
                          .ddl(retry.context(), retry.request())))
              .as("retry of %s, seed %d", retry.request(), seed)
              .isTrue();
        }
      }
      assertThat(ddlOf(secondary)).as("nothing ran twice, seed %d", seed).hasSize(reached);
      // Every channel must accept local messages again.
      secondary.instance.ddl(
          CoordinatorFixture.newCollection(CoordinatorFixture.schema("after"), CHANNELS));
    }

    /// Describes the catalog without timestamps and channel names, which differ between clusters.
    private static String describeCatalog(TestCluster cluster) {
      CatalogView view = cluster.instance.coordinator.catalogView();
      StringBuilder text = new StringBuilder();
      for (int i = 0; i < 4; i++) {
        try {
          cluster.instance.threads.await(
              cluster
                  .instance
                  .coordinator
                  .catalog()
                  .aliases(
                      CoordinatorFixture.CONTEXT, new CatalogService.ListAliases("d" + i, null)));
          text.append("database d").append(i).append('\n');
        } catch (DbException e) {
          text.append("no database d").append(i).append('\n');
        }
      }
      for (CollectionMeta meta : view.collections()) {
        text.append(meta.owner()).append(meta.schema()).append(meta.options());
        meta.partitions()
            .forEach(partition -> text.append(partition.id()).append(partition.name()).append(' '));
        text.append(cluster.instance.view(meta.name()).aliases());
        view.indexes(meta.id())
            .forEach(index -> text.append(index.id()).append(index.name()).append(' '));
        LoadMeta load = view.load(meta.id());
        text.append(load == null ? "not loaded" : "loaded " + load.partitions()).append('\n');
      }
      return text.toString();
    }
  }
}
