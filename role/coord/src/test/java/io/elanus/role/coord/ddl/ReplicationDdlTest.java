package io.elanus.role.coord.ddl;

import static io.elanus.role.coord.fixture.CoordinatorFixture.CONTEXT;
import static io.elanus.role.coord.fixture.CoordinatorFixture.newCollection;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.PChannel;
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
  private static final Cluster OWN = cluster("by-dev", 16);
  private static final Cluster OTHER = cluster("other", 16);
  private static final ReplicateConfig SECONDARY =
      new ReplicateConfig(List.of(OTHER, OWN), List.of(new Link("other", "by-dev")));
  private static final ReplicateConfig ALONE = new ReplicateConfig(List.of(OWN), List.of());

  private final CoordinatorFixture fixture = new CoordinatorFixture();
  private final FakeWalConsumers consumers = new FakeWalConsumers(fixture.wal);
  private CoordinatorFixture.Instance instance = fixture.start();

  private static Cluster cluster(String id, int channels) {
    return new Cluster(
        id,
        new Connection("http://" + id + ":19530", "root:secret"),
        IntStream.range(0, channels).mapToObj(i -> PChannel.of(id + "-rootcoord-dml", i)).toList());
  }

  private CompletableFuture<DdlResponse> alter(ReplicateConfig config, boolean forcePromote) {
    CompletableFuture<DdlResponse> reply =
        instance.send(new AlterReplication(config, forcePromote));
    for (int i = 0; i < 10 && !reply.isDone(); i++) {
      instance.threads.pump();
      OWN.pchannels()
          .forEach(pchannel -> consumers.step(pchannel, instance.coordinator.broadcaster()));
    }
    return reply;
  }

  private void assertRejected(ReplicateConfig config, ErrorCode code, String reason) {
    CompletableFuture<DdlResponse> reply = alter(config, false);
    assertThat(reply).isCompletedExceptionally();
    assertThat(reply.exceptionNow())
        .isInstanceOfSatisfying(DbException.class, e -> assertThat(e.code()).isEqualTo(code))
        .hasMessageContaining(reason);
  }

  private ReplicateConfig stored() {
    return instance.threads.await(
        instance.coordinator.catalog().replication(CONTEXT, new FindReplication()));
  }

  @Test
  void secondaryRejectsDdlAcrossRestart() {
    assertThat(alter(SECONDARY, false)).isCompleted();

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
    assertThat(alter(SECONDARY, false)).isCompleted();
    int before = fixture.wal.log().size();

    assertThat(alter(SECONDARY, false)).isCompleted();

    assertThat(fixture.wal.log()).hasSize(before);
    assertRejected(ALONE, ErrorCode.UNEXPECTED, "cluster is not primary");
  }

  @Test
  void forcePromoteIsIdempotent() {
    CompletableFuture<DdlResponse> early = alter(ALONE, true);
    assertThat(early.exceptionNow()).hasMessageContaining("cluster is not secondary");
    alter(SECONDARY, false);
    CompletableFuture<DdlResponse> notAlone = alter(SECONDARY, true);
    assertThat(notAlone.exceptionNow()).hasMessageContaining("only the local cluster");

    assertThat(alter(ALONE, true)).isCompleted();
    int before = fixture.wal.log().size();
    assertThat(alter(ALONE, true)).isCompleted();

    assertThat(fixture.wal.log()).hasSize(before);
    assertThat(stored()).isEqualTo(ALONE.withoutTokens());
    instance.ddl(newCollection("a"));
  }

  @Test
  void promotionAdvancesIdsPastFormerPrimary() {
    alter(SECONDARY, false);
    instance.threads.clock().advance(Duration.ofHours(1));
    long now = instance.threads.clock().wallMs() << 18;

    alter(ALONE, true);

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
    Cluster third = cluster("third", 16);
    Link out = new Link("by-dev", "other");
    Cluster noUri = new Cluster("other", new Connection("", ""), OTHER.pchannels());
    Cluster sameUri = new Cluster("other", OWN.connection(), OTHER.pchannels());
    Cluster sameChannels = new Cluster("other", OTHER.connection(), OWN.pchannels());

    ErrorCode invalid = ErrorCode.PARAMETER_INVALID;
    assertRejected(config(List.of(OTHER)), invalid, "does not include the local cluster");
    assertRejected(config(List.of(cluster("by-dev", 8))), invalid, "pchannels of by-dev");
    assertRejected(config(List.of(OWN, cluster("", 16))), invalid, "cluster id is empty");
    assertRejected(config(List.of(OWN, cluster("a b", 16))), invalid, "whitespace");
    assertRejected(config(List.of(OWN, OWN)), invalid, "duplicate cluster id");
    assertRejected(config(List.of(OWN, noUri)), invalid, "no valid URI");
    assertRejected(config(List.of(OWN, sameUri)), invalid, "duplicate URI");
    assertRejected(config(List.of(OWN, sameChannels)), invalid, "duplicate pchannel");
    assertRejected(config(List.of(OWN, cluster("other", 0))), invalid, "no pchannels");
    assertRejected(config(List.of(OWN, cluster("other", 8))), invalid, "same number of pchannels");
    assertRejected(config(List.of(OWN), out), invalid, "unknown cluster");
    assertRejected(config(List.of(OWN, OTHER), out, out), invalid, "duplicate replication target");
    assertRejected(
        config(List.of(OWN, OTHER, third), out), invalid, "all other clusters must replicate");
    assertRejected(
        config(List.of(OWN, OTHER, third), out, new Link("other", "third")),
        invalid,
        "single source cluster");

    assertThat(alter(config(List.of(OWN, OTHER), out), false)).isCompleted();
    assertRejected(config(List.of()), ErrorCode.PARAMETER_MISSING, "no clusters");
    Cluster moved = new Cluster("other", new Connection("http://new", ""), OTHER.pchannels());
    assertRejected(config(List.of(OWN, moved), out), invalid, "connection of a cluster");
    Cluster renamed = new Cluster("other", OTHER.connection(), third.pchannels());
    assertRejected(config(List.of(OWN, renamed), out), invalid, "can only be appended");
  }
}
