package io.elanus.it.replication;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.id.PChannel;
import io.elanus.wire.message.Message;
import io.elanus.wire.proto.milvus.GetReplicateInfoRequest;
import io.elanus.wire.proto.milvus.GetReplicateInfoResponse;
import io.elanus.wire.service.ReplicationRequest.Resync;
import io.elanus.wire.service.ReplicationResponse.LinkState;
import io.elanus.wire.service.ReplicationResponse.ResyncPlan;
import io.elanus.wire.service.ReplicationResponse.Unreplicated;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests outages, force promotion and resync. `east` starts as the primary, and both clusters have
/// the keys 1 and 2 in the collection `a`.
@Timeout(value = 300, unit = TimeUnit.SECONDS)
@Tag("full")
class FailoverIT {
  private final Site east;
  private final Site west;
  private final Path eastSegments;

  FailoverIT(@TempDir Path directory) {
    eastSegments = directory.resolve("east/objects/segments");
    east =
        new Site(
            "east", directory.resolve("east"), Map.of("elanus.replication.maxRetainedSize", "1"));
    west = new Site("west", directory.resolve("west"), Map.of());
  }

  @BeforeEach
  void link() {
    east.add(west);
    east.create("a", 2);
    east.insert("a", 1, 2);
    east.assertAgreesWith(west);
  }

  @AfterEach
  void close() {
    east.close();
    west.close();
  }

  /// Lets `east` insert 3 to 5, delete 1 and create `lost` during an outage of `west`, which is
  /// then promoted. Both clusters are running on return.
  private void promoteAfterUnreplicatedWrites() {
    west.stop();
    east.insert("a", 3, 4, 5);
    east.delete("a", 1);
    east.create("lost", 2);
    east.stop();
    west.restart();
    assertThat(west.admin(admin -> admin.promote(/* confirmed= */ false))).isFalse();
    assertThat(west.output()).contains("LOSES the writes");
    west.assertRejectsWrites("a");
    west.promote();
    east.restart();
  }

  @Test
  void stalledLinkIsReportedAndResumesAfterRestartsOfBothSides() {
    west.stop();
    east.insert("a", 3);
    east.delete("a", 1);

    assertThat(east.awaitLink(west, LinkState.STALLED).detail()).isNotEmpty();
    Site.await(() -> east.status().links().getFirst().lagBytes() > 0);
    assertThat(east.admin(admin -> admin.status(/* json= */ false))).isFalse();
    east.restart();
    west.restart();

    east.assertAgreesWith(west);
    assertThat(west.keys("a")).containsExactly(2L, 3L);
  }

  @Test
  void secondaryBeyondTheRetentionLimitNeedsAResyncWhileThePrimaryGoesOn() {
    west.stop();
    east.createWithRandomRows("big", /* dim= */ 4096, /* count= */ 100);

    assertThat(east.awaitLink(west, LinkState.NEEDS_RESYNC).detail())
        .contains("elanus.replication.maxRetainedSize");
    east.insert("a", 3);
    west.restart();
    assertThat(west.keys("a")).containsExactly(1L, 2L);
    assertThat(east.status().links().getFirst().state()).isEqualTo(LinkState.NEEDS_RESYNC);

    east.resync(west);

    assertThat(east.assertAgreesWith(west).rows()).isEqualTo(103);
    assertThat(west.keys("a")).containsExactly(1L, 2L, 3L);
  }

  @Test
  void formerPrimaryIsRejectedAndRejoinsByAResyncThatListsItsLostWrites() {
    promoteAfterUnreplicatedWrites();
    west.insert("a", 6);

    assertThat(east.awaitLink(west, LinkState.NEEDS_RESYNC).detail()).contains("force promoted");
    assertThatThrownBy(() -> east.resync(west)).hasMessageContaining("probably has the newer data");
    assertThat(west.keys("a")).containsExactly(1L, 2L, 6L);

    ResyncPlan plan =
        (ResyncPlan)
            west.call(
                new Resync(
                    west.topologyWith(east.cluster()),
                    "east",
                    /* apply= */ false,
                    /* force= */ false));
    Unreplicated lost = requireNonNull(plan.unreplicated());
    assertThat(lost.complete()).isTrue();
    assertThat(lost.changes())
        .contains(
            "rows inserted into default.a: 3",
            "keys deleted from default.a: 1",
            "create collection default.lost: 1");
    assertThat(east.keys("a")).containsExactly(2L, 3L, 4L, 5L);

    west.resync(east);
    west.insert("a", 7);
    west.delete("a", 2);

    west.assertAgreesWith(east);
    assertThat(east.collections()).containsExactly("a");
    assertThat(east.keys("a")).containsExactly(1L, 6L, 7L);
    east.restart();
    assertThat(east.keys("a")).containsExactly(1L, 6L, 7L);
    east.assertRejectsWrites("a");
    west.insert("a", 8);
    assertThat(west.assertAgreesWith(east).rows()).isEqualTo(4);
  }

  @Test
  void formerPrimaryRejectsWritesUntilThePromotedClusterIsRemoved() {
    west.promote();
    east.awaitLink(west, LinkState.NEEDS_RESYNC);

    east.assertRejectsWrites("a");
    assertThatThrownBy(() -> east.delete("a", 1)).hasMessageContaining("west was force promoted");
    assertThatThrownBy(() -> east.create("b", 2)).hasMessageContaining("west was force promoted");
    west.stop();
    east.restart();
    east.assertRejectsWrites("a");
    assertThat(east.keys("a")).containsExactly(1L, 2L);

    assertThat(east.admin(admin -> admin.remove("west"))).isTrue();
    east.insert("a", 3);
    assertThat(east.keys("a")).containsExactly(1L, 2L, 3L);
  }

  @Test
  void resyncFromADamagedPrimaryDiscardsNothing() throws IOException {
    east.flush("a");
    east.assertAgreesWith(west);
    east.stop();
    try (Stream<Path> files = Files.walk(eastSegments)) {
      Files.writeString(
          files.filter(file -> file.endsWith("compound")).findAny().orElseThrow(),
          "x",
          StandardOpenOption.WRITE);
    }
    east.restart();

    assertThatThrownBy(() -> east.resync(west)).hasMessageContaining("failed verification");

    assertThat(west.keys("a")).containsExactly(1L, 2L);
  }

  @Test
  void formerPrimaryIsFencedAlthoughItsLinkHasEnded() {
    west.stop();
    east.createWithRandomRows("big", /* dim= */ 4096, /* count= */ 100);
    east.awaitLink(west, LinkState.NEEDS_RESYNC);
    west.restart();
    west.promote();
    east.restart();

    String delete = "{'collectionName':'a','filter':'id < 0'}";
    Site.await(
        () -> east.rest().post("entities/delete", delete).toString().contains("force promoted"));
  }

  @Test
  void primaryThatLostItsDataDoesNotOverwriteTheSecondary(@TempDir Path empty) {
    east.stop();
    try (Site wiped = new Site("east", empty, Map.of())) {
      assertThatThrownBy(() -> wiped.add(west)).hasMessageContaining("cluster west");
      assertThatThrownBy(() -> wiped.resync(west))
          .hasMessageContaining("west has data, but east is empty");
    }

    assertThat(west.keys("a")).containsExactly(1L, 2L);
  }

  @Test
  void dumpFromTheSalvageCheckpointReturnsExactlyTheLostRows() {
    promoteAfterUnreplicatedWrites();

    List<Message> lost = new ArrayList<>();
    for (PChannel pchannel : west.cluster().pchannels()) {
      GetReplicateInfoResponse info =
          west.stub("")
              .getReplicateInfo(
                  GetReplicateInfoRequest.newBuilder()
                      .setSourceClusterId("east")
                      .setTargetPchannel(pchannel.name())
                      .build());
      assertThat(info.hasCheckpoint()).isFalse();
      east.dump(
              new PChannel(info.getSalvageCheckpoint().getPchannel()),
              info.getSalvageCheckpoint().getMessageId())
          .forEach(message -> lost.add(message.body()));
    }

    assertThat(
            lost.stream()
                .mapToInt(body -> body instanceof Message.Insert insert ? insert.rows().rows() : 0)
                .sum())
        .isEqualTo(3);
    // Each of the two inserts deletes its keys first.
    assertThat(lost).filteredOn(Message.Delete.class::isInstance).hasSize(1 + 2);
  }
}
