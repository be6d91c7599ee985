package io.elanus.role.coord;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.DB;
import static io.elanus.role.coord.fixture.CoordinatorFixture.alias;
import static io.elanus.role.coord.fixture.CoordinatorFixture.index;
import static io.elanus.role.coord.fixture.CoordinatorFixture.load;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static io.elanus.role.coord.fixture.CoordinatorFixture.partition;
import static io.elanus.role.coord.fixture.CoordinatorFixture.rename;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.NodeId;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.Deadline;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.context.CoordConfig;
import io.elanus.role.coord.context.MetadataGuard;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.WalMessage;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.BroadcastService.AckCopy;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.ListDatabases;
import io.elanus.wire.service.DdlRequest;
import io.elanus.wire.service.TsoService.AllocTimestamp;
import io.elanus.wire.service.TsoService.ChannelTerm;
import io.elanus.wire.service.WalRetention.FindRetained;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

/// Tests startup, failover, channel assignment and DDL on a complete coordinator.
///
/// Each call of [CoordinatorFixture#start] starts a new coordinator on the same stores, as after a
/// crash. The fixture's collections have the primary key `id`, the vector field `vec` and, by
/// default, one shard.
///
/// There are 16 PChannels. A collection's DDL is appended to each shard and to the control channel,
/// so two shards give three copies.
class CoordinatorTest {
  private final CoordinatorFixture fixture = new CoordinatorFixture();

  @Test
  void recoversCatalogAfterRestart() {
    CoordinatorFixture.Instance first = fixture.start();
    first.ddl(new DdlRequest.CreateDatabase("other", Map.of("k", "v")));
    first.ddl(newCollection("c"));
    first.ddl(partition("c", "p"));
    first.ddl(alias("c", "al"));
    first.ddl(index("c", "vec", ""));
    first.ddl(load("c"));
    first.ddl(rename("c", "d"));
    CollectionMeta before = first.collection("d");
    var view = first.coordinator.catalogView();

    CoordinatorFixture.Instance second = fixture.start();

    var recovered = second.coordinator.catalogView();
    assertThat(second.collection("d")).isEqualTo(before);
    assertThat(second.collection("al")).isEqualTo(before);
    assertThat(recovered.indexes(before.id())).isEqualTo(view.indexes(before.id()));
    assertThat(recovered.load(before.id())).isEqualTo(view.load(before.id()));
    assertThat(recovered.startPositions(before.id()))
        .isEqualTo(view.startPositions(before.id()))
        .hasSize(1);
    assertThat(
            second
                .threads
                .await(second.coordinator.catalog().databases(CONTEXT, new ListDatabases()))
                .databases())
        .extracting(db -> db.name())
        .containsExactly("default", "other");
    second.ddl(newCollection("c"));
    assertThat(second.collection("c").createdTs().isAfter(before.updateTs())).isTrue();
    assertThat(second.collection("c").id().value()).isGreaterThan(before.id().value());
  }

  @Test
  void rejectsDdlDuringALastingMetadataFault() {
    CoordinatorFixture.Instance instance = fixture.start();
    fixture.meta.failNext(12, DbException.withMessageSuffix(ErrorCode.IO_FAILED, "disk full"));
    instance.threads.advance(Duration.ofSeconds(4));
    CallContext client =
        new CallContext(Deadline.after(instance.threads.clock(), Duration.ofMinutes(1)), "client");

    var rejected = instance.coordinator.catalog().ddl(client, newCollection("c"));
    assertThatThrownBy(() -> instance.threads.await(rejected, Duration.ofSeconds(2)))
        .hasMessageContaining("disk full");
    instance.threads.advance(Duration.ofSeconds(10));
    assertThat(instance.find(DB, "c")).isNull();
    instance.ddl(newCollection("c"));
  }

  @Test
  void permitsTruncationOnlyOnceTheGuardHasCheckedTheStores() {
    CompletableFuture<Void> checked = new CompletableFuture<>();
    fixture.guard =
        new MetadataGuard() {
          @Override
          public CompletableFuture<Void> beforeDelete() {
            return checked;
          }
        };
    CoordinatorFixture.Instance instance = fixture.start();

    var retained =
        instance.coordinator.retention().retained(CONTEXT, new FindRetained(PChannel.of("c", 0)));
    instance.threads.advance(Duration.ofSeconds(1));
    assertThat(retained).isNotDone();

    checked.complete(null);
    instance.threads.await(retained);
  }

  @Test
  void deletesNothingIfItIsDeposedWhileTheGuardChecksTheStores() {
    CompletableFuture<Void> asked = new CompletableFuture<>();
    CompletableFuture<Void> checked = new CompletableFuture<>();
    fixture.guard =
        new MetadataGuard() {
          @Override
          public CompletableFuture<Void> beforeDelete() {
            asked.complete(null);
            return checked;
          }
        };
    CoordinatorFixture.Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    String key = "segments/" + Objects.requireNonNull(instance.find(DB, "c")).id() + "/1/2/file";
    instance.ddl(CoordinatorFixture.drop("c"));
    instance.threads.advance(Duration.ofHours(2));
    assertThat(asked).isDone();

    instance.coordinator.close();
    instance.threads.pump();
    // A successor copies the collection from a primary.
    fixture.objects.put(key, new byte[1]);
    checked.complete(null);
    instance.threads.advance(Duration.ofSeconds(1));

    assertThat(fixture.objects.size(key)).isPresent();
  }

  @Test
  void reopensChannelsWithHigherTerm() {
    fixture.start();
    assertThat(fixture.wal.terms()).hasSize(16).allSatisfy((_, term) -> assertThat(term).isOne());

    fixture.wal.restart();
    CoordinatorFixture.Instance second = fixture.start();
    second.threads.pump();

    assertThat(fixture.wal.terms())
        .hasSize(16)
        .allSatisfy((_, term) -> assertThat(term).isEqualTo(2));
    assertThat(second.coordinator.channelOwner(PChannel.of("by-dev-rootcoord-dml", 3)))
        .isEqualTo(new NodeId(1));
  }

  @Test
  void assignsMoreChannelsThanFitInOneTransaction() {
    fixture.config =
        new CoordConfig(
            ConfigBinder.bind(
                CoordConfig.Channels.class,
                Settings.of(
                    Map.of(
                        "msgChannel.chanNamePrefix.cluster", "c",
                        "msgChannel.chanNamePrefix.rootCoordDml", "dml",
                        "rootCoord.dmlChannelNum", "300"))),
            CoordConfig.DEFAULT.limits(),
            CoordConfig.DEFAULT.broadcasts(),
            CoordConfig.DEFAULT.users(),
            CoordConfig.DEFAULT.roles(),
            CoordConfig.DEFAULT.groups(),
            CoordConfig.DEFAULT.drops(),
            CoordConfig.DEFAULT.writes(),
            CoordConfig.DEFAULT.indexes(),
            CoordConfig.DEFAULT.time());

    CoordinatorFixture.Instance instance = fixture.start();
    instance.threads.pump();

    assertThat(fixture.wal.terms()).hasSize(300);
    instance.ddl(newCollection("c"));
  }

  @Test
  void keepsChannelOwnersAcrossFailover() {
    fixture.start();
    fixture.wal.stopServing(PChannel.of("by-dev-rootcoord-dml", 5));

    CoordinatorFixture.Instance second = fixture.start();
    second.threads.pump();

    assertThat(fixture.wal.terms())
        .allSatisfy(
            (pchannel, term) -> assertThat(term).isEqualTo(pchannel.name().endsWith("_5") ? 2 : 1));
    second.ddl(newCollection("c"));
  }

  @Test
  void reopensChannelThatItsNodeStoppedServing() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.threads.pump();
    PChannel lost = PChannel.of("by-dev-rootcoord-dml", 5);

    fixture.wal.stopServing(lost);
    instance.threads.advance(Duration.ofSeconds(3));

    assertThat(fixture.wal.terms())
        .allSatisfy((pchannel, term) -> assertThat(term).isEqualTo(pchannel.equals(lost) ? 2 : 1));
    assertThat(instance.coordinator.channelOwner(lost)).isNotNull();
    instance.ddl(newCollection("c"));
  }

  @Test
  void truncateWaitsForAllConsumersAndAdvancesUpdateTs() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.ddl(newCollection(CoordinatorFixture.schema("c"), /* shards= */ 2));
    instance.ddl(alias("c", "also"));
    CollectionMeta before = instance.collection("c");

    var truncated = instance.send(new DdlRequest.TruncateCollection(DB, "also"));
    instance.threads.pump();
    List<WalMessage> copies =
        fixture.wal.log().stream()
            .filter(copy -> copy.body() instanceof Message.TruncateCollection)
            .toList();
    assertThat(copies).hasSize(3);
    for (WalMessage copy : copies) {
      assertThat(truncated).isNotDone();
      instance.threads.await(
          instance.coordinator.acks().ack(CONTEXT, new AckCopy(copy, new MessageId(1))));
    }

    HybridTs effective = instance.threads.await(truncated).effectiveTs();
    CollectionMeta after = instance.collection("c");
    assertThat(after.updateTs()).isEqualTo(effective);
    assertThat(after.schema()).isEqualTo(before.schema());
    assertThat(instance.expectFailure(new DdlRequest.TruncateCollection(DB, "none")).code())
        .isEqualTo(ErrorCode.COLLECTION_NOT_FOUND);
  }

  @Test
  void flushAllReachesEveryPChannelOnce() {
    CoordinatorFixture.Instance instance = fixture.start();

    var copies = instance.ddl(new DdlRequest.FlushAll()).copies();

    assertThat(copies)
        .extracting(copy -> copy.vchannel().pchannel())
        .containsExactlyInAnyOrderElementsOf(instance.coordinator.pchannels());
    assertThat(copies).filteredOn(copy -> copy.vchannel().isControlChannel()).hasSize(1);
    instance.ddl(newCollection("c"));
  }

  @Test
  void ddlWaitsForChannelsUntilDeadline() {
    fixture.wal.setOpenable(false);
    CoordinatorFixture.Instance instance = fixture.start();
    Deadline soon = Deadline.after(instance.threads.clock(), Duration.ofMillis(300));
    var withDeadline =
        instance.coordinator.catalog().ddl(new CallContext(soon, "impatient"), newCollection("a"));
    var withoutDeadline = instance.send(newCollection("b"));

    instance.threads.advance(Duration.ofSeconds(1));
    assertThatThrownBy(withDeadline::join)
        .cause()
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DEADLINE_EXCEEDED));
    assertThat(withoutDeadline).isNotDone();

    fixture.wal.setOpenable(true);
    instance.threads.await(withoutDeadline, Duration.ofSeconds(20));
    assertThat(instance.find(DB, "b")).isNotNull();
    assertThat(instance.find(DB, "a")).isNull();
  }

  @Test
  void reassignsChannelsOfDeadNodeWithHigherTerm() {
    fixture.wal.setNodes(List.of(new NodeId(1), new NodeId(2)));
    CoordinatorFixture.Instance instance = fixture.start();
    instance.threads.pump();
    List<NodeId> owners =
        instance.coordinator.pchannels().stream().map(instance.coordinator::channelOwner).toList();
    assertThat(owners).filteredOn(owner -> new NodeId(1).equals(owner)).hasSize(8);

    fixture.wal.setNodes(List.of(new NodeId(2)));
    instance.threads.advance(Duration.ofSeconds(3));

    assertThat(instance.coordinator.pchannels())
        .allSatisfy(p -> assertThat(instance.coordinator.channelOwner(p)).isEqualTo(new NodeId(2)));
    assertThat(fixture.wal.terms().values()).containsOnly(1L, 2L);
    instance.ddl(newCollection("c"));
  }

  @Test
  void unresponsiveProxyDelaysDdlUntilItIsEvicted() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.proxies.unresponsive = true;
    var sent = instance.send(newCollection("c"));

    instance.threads.advance(Duration.ofSeconds(8));
    assertThat(sent).isNotDone();
    instance.proxies.evicted = true;
    instance.threads.advance(Duration.ofSeconds(4));

    assertThat(sent).isCompleted();
    assertThat(instance.proxies.invalidated).isNotEmpty();
  }

  @Test
  void reportsCollectionAsChangingUntilCallbackCompletes() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    CollectionId id = instance.collection("c").id();
    assertThat(instance.coordinator.broadcaster().isChanging(id)).isFalse();

    instance.proxies.unresponsive = true;
    var renamed = instance.send(rename("c", "d"));
    while (fixture.wal.log().stream()
        .noneMatch(copy -> copy.body() instanceof Message.AlterCollection)) {
      assertThat(instance.threads.step()).isTrue();
    }
    assertThat(instance.coordinator.broadcaster().isChanging(id)).isTrue();
    instance.threads.pump();
    assertThat(instance.find(DB, "d")).isNotNull();

    instance.proxies.unresponsive = false;
    instance.threads.await(renamed, Duration.ofSeconds(10));
    assertThat(instance.coordinator.broadcaster().isChanging(id)).isFalse();
  }

  @Test
  void rejectsRequestsBeforeStartAndAfterClose() {
    CoordinatorFixture.Instance instance = fixture.new Instance();
    assertThatThrownBy(() -> instance.ddl(newCollection("c")))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_NOT_READY));
    assertNoTimestampFrom(instance);
    instance.start();
    instance.ddl(newCollection("c"));

    instance.coordinator.close();
    instance.coordinator.close();

    assertThatThrownBy(() -> instance.ddl(newCollection("d"))).isInstanceOf(DbException.class);
    assertNoTimestampFrom(instance);
  }

  /// The code must be SERVICE_NOT_READY, which makes clients wait for the next coordinator.
  private static void assertNoTimestampFrom(CoordinatorFixture.Instance instance) {
    assertThat(
            instance
                .coordinator
                .tso()
                .allocTimestamp(CONTEXT, new AllocTimestamp(1, /* tickFor= */ null)))
        .failsWithin(Duration.ZERO)
        .withThrowableOfType(ExecutionException.class)
        .havingCause()
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_NOT_READY));
  }

  @Test
  void rejectsTimeTicksOfStaleOwnersDuringStartup() {
    fixture.start();
    fixture.wal.restart();
    fixture.start().threads.pump();
    assertThat(fixture.wal.terms().values()).containsOnly(2L);
    PChannel pchannel = PChannel.of("by-dev-rootcoord-dml", 3);
    AllocTimestamp tick = new AllocTimestamp(1, new ChannelTerm(pchannel, /* term= */ 1));

    CoordinatorFixture.Instance third = fixture.new Instance();
    CompletableFuture<Void> started = third.coordinator.start();

    do {
      assertThat(third.coordinator.tso().allocTimestamp(CONTEXT, tick)).isCompletedExceptionally();
    } while (third.threads.step());
    assertThat(started).isCompleted();
  }

  @Test
  void rejectsCatalogReadsAfterLosingLeadership() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.ddl(newCollection("c"));

    instance.isLeader = false;

    assertThatThrownBy(() -> instance.view("c"))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.SERVICE_NOT_READY));
  }

  @Test
  void ddlIsAtomicUnderCrashAtAnyStep() {
    boolean finished = false;
    int runsWithCollection = 0;
    for (int steps = 0; !finished; steps += 1) {
      CoordinatorFixture fresh = new CoordinatorFixture();
      CoordinatorFixture.Instance first = fresh.start();
      first.threads.pump();
      var sent = first.send(newCollection(CoordinatorFixture.schema("c"), /* shards= */ 2));
      for (int i = 0; i < steps; i++) {
        finished = !first.threads.step();
      }

      CoordinatorFixture.Instance second = fresh.start();
      second.threads.pump();

      CollectionMeta found = second.find(DB, "c");
      int copies = fresh.wal.log().size();
      if (found == null) {
        assertThat(sent).isNotDone();
        assertThat(copies).isZero();
      } else {
        runsWithCollection++;
        assertThat(copies).isEqualTo(3);
        assertThat(second.coordinator.catalogView().startPositions(found.id())).hasSize(2);
      }
      second.ddl(newCollection(CoordinatorFixture.schema("c"), /* shards= */ 2));
      assertThat(second.coordinator.catalogView().collections()).hasSize(1);
    }
    assertThat(runsWithCollection).isPositive();
  }

  @Test
  void relocksWhenAliasMovesBeforeLockIsGranted() {
    CoordinatorFixture.Instance instance = fixture.start();
    instance.ddl(newCollection("c"));
    instance.ddl(newCollection("d"));
    instance.ddl(alias("c", "al"));

    var moved = instance.send(new DdlRequest.AlterAlias(DB, "d", "al"));
    var created = instance.send(partition("al", "p"));
    instance.threads.pump();

    assertThat(moved).isCompleted();
    assertThat(created).isCompleted();
    assertThat(instance.collection("d").partition("p")).isNotNull();
    assertThat(instance.collection("c").partition("p")).isNull();
  }
}
