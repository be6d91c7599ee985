package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.fixture.CoordinatorFixture;
import io.elanus.role.coord.fixture.FakeWalConsumers;
import io.elanus.wire.meta.ReplicateConfig;
import io.elanus.wire.meta.ReplicateConfig.Cluster;
import io.elanus.wire.meta.ReplicateConfig.Connection;
import io.elanus.wire.meta.ReplicateConfig.Link;
import io.elanus.wire.service.CatalogService.DdlResponse;
import io.elanus.wire.service.CatalogService.FindReplication;
import io.elanus.wire.service.DdlRequest.AlterReplication;
import io.elanus.wire.service.TsoService.AllocId;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/// Tests topology validation, the secondary role and force promotion.
class ReplicationDdlTest {
  /// The cluster that [CoordinatorFixture] runs, with the default id and number of PChannels.
  private static final Cluster LOCAL = cluster("by-dev", /* channels= */ 16);

  private static final Cluster OTHER = cluster("other", /* channels= */ 16);
  private static final ReplicateConfig SECONDARY =
      new ReplicateConfig(List.of(OTHER, LOCAL), List.of(new Link("other", "by-dev")));
  private static final ReplicateConfig LOCAL_ONLY = new ReplicateConfig(List.of(LOCAL), List.of());

  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final FakeWalConsumers consumers = new FakeWalConsumers(fixture.wal);
  private CoordinatorFixture.Instance instance = fixture.start();

  private static Cluster cluster(String id, int channels) {
    return new Cluster(
        id,
        new Connection("http://" + id + ":19530", "root:secret"),
        IntStream.range(0, channels).mapToObj(i -> PChannel.of(id + "-rootcoord-dml", i)).toList());
  }

  /// Sends a topology and drives the WAL consumers, whose acknowledgments the change waits for.
  private CompletableFuture<DdlResponse> alter(ReplicateConfig config, boolean forcePromote) {
    CompletableFuture<DdlResponse> response =
        instance.send(new AlterReplication(config, forcePromote));
    for (int i = 0; i < 10 && !response.isDone(); i++) {
      instance.threads.pump();
      LOCAL
          .pchannels()
          .forEach(pchannel -> consumers.step(pchannel, instance.coordinator.broadcaster()));
    }
    return response;
  }

  private void assertRejected(ReplicateConfig config, ErrorCode code, String reason) {
    CompletableFuture<DdlResponse> response = alter(config, /* forcePromote= */ false);
    assertThat(response).isCompletedExceptionally();
    assertThat(response.exceptionNow())
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code))
        .hasMessageContaining(reason);
  }

  private ReplicateConfig stored() {
    return instance.threads.await(
        instance.coordinator.catalog().replication(CONTEXT, new FindReplication()));
  }

  @Test
  void secondaryRejectsDdlAcrossRestart() {
    assertThat(alter(SECONDARY, /* forcePromote= */ false)).isCompleted();

    assertThat(instance.expectFailure(newCollection("a")).getMessage())
        .contains("cluster is not primary");
    instance = fixture.start();
    assertThat(instance.expectFailure(newCollection("a")).getMessage())
        .contains("cluster is not primary");
    assertThat(stored()).isEqualTo(SECONDARY.withoutTokens()).hasToString(SECONDARY.toString());
    assertThat(stored().toString()).doesNotContain("secret");
  }

  @Test
  void unchangedConfigSucceedsOnSecondary() {
    assertThat(alter(SECONDARY, /* forcePromote= */ false)).isCompleted();
    int before = fixture.wal.log().size();

    assertThat(alter(SECONDARY, /* forcePromote= */ false)).isCompleted();

    assertThat(fixture.wal.log()).hasSize(before);
  }

  @Test
  void secondaryWaitsForANewTopologyAndRejectsOneThatNeverArrives() {
    alter(SECONDARY, /* forcePromote= */ false);

    CompletableFuture<DdlResponse> response = alter(LOCAL_ONLY, /* forcePromote= */ false);
    assertThat(response).isNotDone();
    instance.threads.advance(Duration.ofMinutes(3));

    assertThatThrownBy(() -> instance.threads.await(response))
        .hasMessageContaining("cluster is not primary");
    assertThat(stored()).isEqualTo(SECONDARY.withoutTokens());
  }

  @Test
  void clusterWithDataCannotBecomeASecondary() {
    instance.ddl(newCollection("a"));

    assertRejected(SECONDARY, ErrorCode.PARAMETER_INVALID, "it has 1 collection (default.a)");
  }

  @Test
  void unreachableTargetIsRejectedWithoutAChange() {
    int before = fixture.wal.log().size();

    assertRejected(
        config(List.of(LOCAL, OTHER), new Link("by-dev", "other")),
        ErrorCode.PARAMETER_INVALID,
        "cannot replicate to cluster other");

    assertThat(fixture.wal.log()).hasSize(before);
    assertThat(stored()).isEqualTo(ReplicateConfig.NONE);
  }

  @Test
  void topologyWithoutTokensMatchesTheStoredOne() {
    alter(SECONDARY, /* forcePromote= */ false);

    assertThat(alter(SECONDARY.withoutTokens(), /* forcePromote= */ false)).isCompleted();
  }

  @Test
  void forcePromoteIsIdempotent() {
    CompletableFuture<DdlResponse> early = alter(LOCAL_ONLY, /* forcePromote= */ true);
    assertThat(early.exceptionNow()).hasMessageContaining("cluster is not secondary");
    alter(SECONDARY, /* forcePromote= */ false);
    CompletableFuture<DdlResponse> notAlone = alter(SECONDARY, /* forcePromote= */ true);
    assertThat(notAlone.exceptionNow()).hasMessageContaining("only the local cluster");

    assertThat(alter(LOCAL_ONLY, /* forcePromote= */ true)).isCompleted();
    int before = fixture.wal.log().size();
    assertThat(alter(LOCAL_ONLY, /* forcePromote= */ true)).isCompleted();

    assertThat(fixture.wal.log()).hasSize(before);
    assertThat(stored()).isEqualTo(LOCAL_ONLY.withoutTokens());
    instance.ddl(newCollection("a"));
  }

  @Test
  void promotionAdvancesIdsPastFormerPrimary() {
    alter(SECONDARY, /* forcePromote= */ false);
    instance.threads.clock().advance(Duration.ofHours(1));
    long now = instance.threads.clock().wallMs() << HybridTs.LOGICAL_BITS;

    alter(LOCAL_ONLY, /* forcePromote= */ true);

    assertThat(
            instance
                .threads
                .await(instance.coordinator.tso().allocId(CONTEXT, new AllocId(1)))
                .first())
        .isGreaterThanOrEqualTo(now);
  }

  private static ReplicateConfig config(List<Cluster> clusters, Link... links) {
    return new ReplicateConfig(clusters, List.of(links));
  }

  @Test
  void rejectsInvalidTopologies() {
    Cluster third = cluster("third", /* channels= */ 16);
    Link toOther = new Link("by-dev", "other");
    Cluster noUri = new Cluster("other", new Connection("", ""), OTHER.pchannels());
    Cluster sameUri = new Cluster("other", LOCAL.connection(), OTHER.pchannels());
    Cluster sameChannels = new Cluster("other", OTHER.connection(), LOCAL.pchannels());

    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    assertRejected(config(List.of(OTHER)), invalid, "does not include the local cluster");
    assertRejected(
        config(List.of(cluster("by-dev", /* channels= */ 8))), invalid, "pchannels of by-dev");
    assertRejected(
        config(List.of(LOCAL, cluster(/* id= */ "", /* channels= */ 16))),
        invalid,
        "cluster id is empty");
    assertRejected(
        config(List.of(LOCAL, cluster("a b", /* channels= */ 16))), invalid, "whitespace");
    assertRejected(config(List.of(LOCAL, LOCAL)), invalid, "duplicate cluster id");
    assertRejected(config(List.of(LOCAL, noUri)), invalid, "no valid URI");
    assertRejected(config(List.of(LOCAL, sameUri)), invalid, "duplicate URI");
    assertRejected(config(List.of(LOCAL, sameChannels)), invalid, "duplicate pchannel");
    assertRejected(
        config(List.of(LOCAL, cluster("other", /* channels= */ 0))), invalid, "no pchannels");
    assertRejected(
        config(List.of(LOCAL, cluster("other", /* channels= */ 8))),
        invalid,
        "same number of pchannels");
    assertRejected(config(List.of(LOCAL), toOther), invalid, "unknown cluster");
    assertRejected(
        config(List.of(LOCAL, OTHER), toOther, toOther), invalid, "duplicate replication target");
    assertRejected(
        config(List.of(LOCAL, OTHER, third), toOther),
        invalid,
        "all other clusters must replicate");
    assertRejected(
        config(List.of(LOCAL, OTHER, third), toOther, new Link("other", "third")),
        invalid,
        "single source cluster");

    assertRejected(config(List.of()), ErrorCode.PARAMETER_MISSING, "no clusters");
    assertThat(alter(SECONDARY, /* forcePromote= */ false)).isCompleted();
    Cluster renamed = new Cluster("other", OTHER.connection(), third.pchannels());
    assertRejected(config(List.of(LOCAL, renamed), toOther), invalid, "can only be appended");
  }
}
