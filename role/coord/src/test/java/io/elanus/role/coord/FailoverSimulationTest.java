package io.elanus.role.coord;

import static io.elanus.role.coord.CoordinatorWorld.DB;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.id.BroadcastId;
import io.elanus.base.id.PChannel;
import io.elanus.base.id.VChannel;
import io.elanus.base.random.Rng;
import io.elanus.base.time.Deadline;
import io.elanus.role.coord.context.CatalogView;
import io.elanus.role.coord.context.CoordConfig;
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
import io.elanus.wire.service.CatalogService.DdlReply;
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

/// DDL of every kind on a primary cluster; a sender that copies its logs to a secondary one late,
/// at a different pace for each channel, some messages twice; crashes of the secondary's
/// coordinator; and a force promote at some moment, which may crash too. Afterwards the promoted
/// cluster has the catalog that the primary had after some number of its DDL, and answers retries
/// of these as the primary did.
class FailoverSimulationTest {
  private static final int SEEDS = 30;
  private static final int CHANNELS = 3;

  @Test
  void everySeedLeavesTheCatalogOfAMomentOfThePrimary() {
    for (int seed = 0; seed < SEEDS; seed++) {
      new Run(seed).play();
    }
  }

  /// A cluster, and its coordinator of the moment.
  private static final class Side {
    final String id;
    final CoordinatorWorld world = new CoordinatorWorld();
    final Consumers consumers = new Consumers(world.wal);
    CoordinatorWorld.Life life;

    Side(String id, Rng rng) {
      this.id = id;
      world.config =
          new CoordConfig(
              new CoordConfig.Channels(id, "dml", CHANNELS),
              CoordConfig.DEFAULT.limits(),
              CoordConfig.DEFAULT.broadcasts(),
              CoordConfig.DEFAULT.users(),
              CoordConfig.DEFAULT.roles(),
              CoordConfig.DEFAULT.groups());
      life = start(rng);
    }

    private CoordinatorWorld.Life start(Rng rng) {
      return world.new Life(new TestThreads(new Rng(rng.nextLong()))).started();
    }

    void crash(Rng rng) {
      life = start(rng);
      consumers.restart(rng.nextInt(5));
    }

    PChannel pchannel(int index) {
      return PChannel.of(id + "-dml", index);
    }

    void consume(int index) {
      consumers.step(pchannel(index), life.coordinator.broadcaster());
    }

    /// Runs until `future` has ended, consumers included.
    <T> boolean finish(CompletableFuture<T> future) {
      for (int i = 0; i < 10_000 && !future.isDone(); i++) {
        life.threads.advance(Duration.ofMillis(5));
        for (int channel = 0; channel < CHANNELS; channel++) {
          consume(channel);
        }
      }
      assertThat(future).isDone();
      return !future.isCompletedExceptionally();
    }
  }

  private record Retry(DdlRequest request, CallContext context, int after) {}

  private static final class Run {
    private final int seed;
    private final Rng rng;
    private final Side primary;
    private final Side secondary;
    private final int[] sent = new int[CHANNELS];
    private final int[] pace = new int[CHANNELS];
    private final List<String> catalogs = new ArrayList<>();
    private final List<Retry> keyed = new ArrayList<>();

    Run(int seed) {
      this.seed = seed;
      this.rng = new Rng(seed);
      this.primary = new Side("p", rng);
      this.secondary = new Side("s", rng);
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

    void play() {
      for (Side side : List.of(primary, secondary)) {
        assertThat(side.finish(side.life.send(new DdlRequest.AlterReplication(config(), false))))
            .isTrue();
      }
      for (int i = 0; i < CHANNELS; i++) {
        sent[i] = primary.world.wal.on(primary.pchannel(i)).size();
      }
      catalogs.add(catalog(primary));
      failAppends(10);
      int ddl = 5 + rng.nextInt(40);
      for (int i = 0; i < ddl; i++) {
        change();
        for (int steps = rng.nextInt(40); steps > 0; steps--) {
          step();
        }
      }
      failAppends(4);
      promote();
      secondary.world.wal.failBefore(_ -> false);
      secondary.world.wal.failAfter(_ -> false);
      check();
    }

    /// One of `odds` appends to the secondary fails, and of those that don't one loses its answer.
    private void failAppends(int odds) {
      Rng faults = rng.split("faults" + odds);
      secondary.world.wal.failBefore(_ -> faults.nextInt(odds) == 0);
      secondary.world.wal.failAfter(_ -> faults.nextInt(odds) == 0);
    }

    private void step() {
      int channel = rng.nextInt(CHANNELS);
      boolean due = rng.nextInt(10) < pace[channel];
      switch (rng.nextInt(8)) {
        case 0, 1 -> {
          if (due) {
            send(channel);
          }
        }
        case 2, 3 -> {
          if (due) {
            secondary.consume(channel);
          }
        }
        case 4 -> secondary.life.threads.advance(Duration.ofMillis(rng.nextInt(20)));
        default -> secondary.life.threads.step();
      }
      if (rng.nextInt(200) == 0) {
        secondary.crash(rng);
      }
    }

    /// A DDL on the primary, run to its end.
    private void change() {
      if (rng.nextInt(8) == 0) {
        ReplicateConfig next = rng.nextInt(2) == 0 ? config() : config("t");
        primary.finish(primary.life.send(new DdlRequest.AlterReplication(next, false)));
        return;
      }
      DdlRequest request = anyRequest();
      // The key of an index belongs to its collection, which may have gone by the time of a retry.
      boolean retried = rng.nextInt(3) == 0 && !(request instanceof DdlRequest.CreateIndex);
      String key = retried ? "key-" + keyed.size() : "";
      CallContext context = new CallContext(Deadline.NONE, "sim", key);
      CompletableFuture<DdlReply> reply = primary.life.coordinator.catalog().ddl(context, request);
      boolean changed = primary.finish(reply) && ddlOf(primary).size() == catalogs.size();
      if (changed) {
        catalogs.add(catalog(primary));
        if (retried) {
          keyed.add(new Retry(request, context, catalogs.size() - 1));
        }
      }
    }

    private String name() {
      return "n" + rng.nextInt(4);
    }

    private DdlRequest anyRequest() {
      return switch (rng.nextInt(14)) {
        case 0, 1, 2, 13 ->
            CoordinatorWorld.newCollection(CoordinatorWorld.schema(name()), 1 + rng.nextInt(2));
        case 3 -> CoordinatorWorld.drop(name());
        case 4, 5 -> CoordinatorWorld.rename(name(), name());
        case 6 -> CoordinatorWorld.alias(name(), name());
        case 7 -> new DdlRequest.DropAlias(DB, name());
        case 8 -> CoordinatorWorld.partition(name(), "x");
        case 9 -> CoordinatorWorld.dropPartition(name(), "x");
        case 10 -> CoordinatorWorld.index(name(), "vec", "");
        case 11 -> CoordinatorWorld.load(name());
        default -> new DdlRequest.CreateDatabase("d" + rng.nextInt(4), Map.of());
      };
    }

    /// Copies of a cluster's DDL on its control channel, changes of the replication left out.
    private static List<WalMessage> ddlOf(Side side) {
      return side.world.wal.on(side.pchannel(0).controlChannel()).stream()
          .filter(message -> !(message.body() instanceof Message.AlterReplicateConfig))
          .toList();
    }

    /// Sends the channel's next message, or once more the one before.
    private void send(int channel) {
      List<WalMessage> log = primary.world.wal.on(primary.pchannel(channel));
      int next = sent[channel] - (sent[channel] > CHANNELS && rng.nextInt(6) == 0 ? 1 : 0);
      if (next >= log.size() || !mayGo(channel, log.get(next))) {
        return;
      }
      WalMessage copy = copied(log.get(next));
      CompletableFuture<?> appended =
          secondary.world.wal.append(
              CallContext.background("sender"),
              new AppendRequest(copy.vchannel(), List.of(copy), false));
      if (!appended.isCompletedExceptionally()) {
        sent[channel] = Math.max(sent[channel], next + 1);
      }
    }

    /// The other channels stay behind the control channel's: what is known of a DDL implies all DDL
    /// that had ended before it began.
    private boolean mayGo(int channel, WalMessage message) {
      List<WalMessage> control = primary.world.wal.on(primary.pchannel(0));
      return channel == 0
          || sent[0] == control.size()
          || control.get(sent[0]).timeTick().isAfter(message.timeTick());
    }

    private static VChannel moved(VChannel vchannel) {
      return new VChannel(vchannel.name().replaceFirst("^p-", "s-"));
    }

    private static WalMessage copied(WalMessage message) {
      MessageHeader header = message.header();
      BroadcastHeader broadcast = header.broadcast();
      if (broadcast == null) {
        throw new AssertionError("only DDL is made here: " + message);
      }
      BroadcastHeader moved =
          new BroadcastHeader(
              broadcast.id(),
              broadcast.targets().stream().map(Run::moved).toList(),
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
                new Message.CreateCollection(moved(create.collection()));
            case Message.AlterCollection alter ->
                new Message.AlterCollection(
                    moved(alter.after()), alter.nameBefore(), alter.schemaChanged());
            default -> message.body();
          };
      return new WalMessage(
          header.on(moved(message.vchannel())).withBroadcast(moved).replicatedAs(source), body);
    }

    private static CollectionMeta moved(CollectionMeta meta) {
      return new CollectionMeta(
          meta.owner(),
          meta.schema(),
          meta.vchannels().stream().map(Run::moved).toList(),
          meta.partitions(),
          meta.options(),
          meta.createdTs(),
          meta.updateTs());
    }

    private void promote() {
      DdlRequest promotion =
          new DdlRequest.AlterReplication(
              new ReplicateConfig(List.of(cluster("s")), List.of()), true);
      CompletableFuture<DdlReply> reply = secondary.life.send(promotion);
      for (int crashes = rng.nextInt(4); crashes > 0; crashes--) {
        for (int steps = rng.nextInt(200); steps > 0; steps--) {
          step();
        }
        secondary.crash(rng);
        reply = secondary.life.send(promotion);
      }
      assertThat(secondary.finish(reply)).as("promoted, seed %d", seed).isTrue();
    }

    private void check() {
      Map<BroadcastId, Integer> copies = new TreeMap<>();
      Map<BroadcastId, Integer> targets = new HashMap<>();
      for (WalMessage message : secondary.world.wal.log()) {
        BroadcastHeader header = message.header().broadcast();
        if (header != null && !(message.body() instanceof Message.AlterReplicateConfig)) {
          copies.merge(header.id(), 1, Integer::sum);
          targets.put(header.id(), header.targets().size());
        }
      }
      copies.forEach((id, count) ->
          assertThat(count).as("copies of %s, seed %d", id, seed).isEqualTo(targets.get(id)));
      assertThat(secondary.life.threads.await(secondary.life.coordinator.broadcaster().tasks()))
          .as("unfinished, seed %d", seed)
          .isEmpty();
      assertThat(secondary.life.coordinator.lost()).isNotDone();
      int reached = ddlOf(secondary).size();
      assertThat(catalog(secondary))
          .as("catalog after %d of %d DDL, seed %d", reached, catalogs.size() - 1, seed)
          .isEqualTo(catalogs.get(reached));
      for (Retry retry : keyed) {
        if (retry.after() <= reached) {
          assertThat(
                  secondary.finish(
                      secondary.life.coordinator.catalog().ddl(retry.context(), retry.request())))
              .as("retry of %s, seed %d", retry.request(), seed)
              .isTrue();
        }
      }
      assertThat(ddlOf(secondary)).as("nothing ran twice, seed %d", seed).hasSize(reached);
      // Every channel takes this cluster's own messages again.
      secondary.life.ddl(
          CoordinatorWorld.newCollection(CoordinatorWorld.schema("after"), CHANNELS));
    }

    /// Everything but times and places.
    private static String catalog(Side side) {
      CatalogView view = side.life.coordinator.catalogView();
      StringBuilder text = new StringBuilder();
      for (int i = 0; i < 4; i++) {
        try {
          side.life.threads.await(
              side.life
                  .coordinator
                  .catalog()
                  .aliases(
                      CoordinatorWorld.CONTEXT,
                      new io.elanus.wire.service.CatalogService.ListAliases("d" + i, null)));
          text.append("database d").append(i).append('\n');
        } catch (DbException e) {
          text.append("no database d").append(i).append('\n');
        }
      }
      for (CollectionMeta meta : view.collections()) {
        text.append(meta.owner()).append(meta.schema()).append(meta.options());
        meta.partitions().forEach(part -> text.append(part.id()).append(part.name()).append(' '));
        text.append(side.life.view(meta.name()).aliases());
        view.indexes(meta.id())
            .forEach(index -> text.append(index.id()).append(index.name()).append(' '));
        LoadMeta load = view.load(meta.id());
        text.append(load == null ? "not loaded" : "loaded " + load.partitions()).append('\n');
      }
      return text.toString();
    }
  }
}
