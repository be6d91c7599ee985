package io.elanus.role.coord.datacoord;

import static io.elanus.role.coord.fixture.DataCoordFixture.COLLECTION_ID;
import static io.elanus.role.coord.fixture.DataCoordFixture.CONTEXT;
import static io.elanus.role.coord.fixture.DataCoordFixture.SHARD_0;
import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.role.coord.fixture.DataCoordFixture;
import io.elanus.wire.service.DataCoordService.PollScrub;
import io.elanus.wire.service.DataCoordService.RepairFile;
import io.elanus.wire.service.DataCoordService.ScrubStatus;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/// Tests how long the scrub remembers damage, and what that of a new coordinator inherits.
class ScrubTakeoverTest {
  private final DataCoordFixture fixture = new DataCoordFixture(1);
  private final Set<String> damaged = new TreeSet<>();
  private final Set<String> missing = new TreeSet<>();
  private final List<String> verified = new ArrayList<>();
  private boolean isStoreDown;
  private long fileBytes;

  @BeforeEach
  void useVerifier() {
    fixture.verifier =
        (_, path, _, onRead) -> {
          if (isStoreDown) {
            throw DbException.of(ErrorCode.IO_FAILED);
          }
          verified.add(path);
          if (missing.contains(path)) {
            throw DbException.of(ErrorCode.IO_KEY_NOT_FOUND);
          }
          onRead.accept(fileBytes);
          if (damaged.contains(path)) {
            throw DbException.corruptObject(path, "a bit has flipped");
          }
        };
    fixture.restart();
  }

  @Test
  void knownDamageSurvivesTakeoversUntilTheFileIsIntact() {
    fixture.flush(1, /* rows= */ 100);
    damaged.add(fixture.flush(2, /* rows= */ 100).path());
    ScrubStatus found = scrub();
    assertThat(found.damaged()).hasSize(1);

    isStoreDown = true;
    for (int i = 0; i < 2; i++) {
      takeOver();
      assertThat(poll(/* start= */ false).damaged()).isEqualTo(found.damaged());
      assertThat(fixture.dataCoord.scrubber().problems()).hasSize(1);
      assertThat(fixture.metrics.get("elanus_scrub_damaged_files").gauge().value()).isEqualTo(1);
    }

    isStoreDown = false;
    damaged.clear();
    takeOver();
    assertNothingKnown();
  }

  @Test
  void fileThatWasMissingOnlyBrieflyIsClearedWithinSeconds() {
    String lost = fixture.flush(1, /* rows= */ 100).path();
    String intact = fixture.flush(2, /* rows= */ 100).path();
    missing.addAll(List.of(lost, intact));
    assertThat(scrub().damaged()).hasSize(2);
    takeOver();
    fixture.threads.advance(Duration.ofSeconds(20));

    missing.remove(intact);
    fixture.threads.advance(Duration.ofSeconds(6));
    assertThat(poll(/* start= */ false).damaged()).hasSize(1);
    assertThat(fixture.dataCoord.scrubber().problems()).singleElement().asString().contains(lost);
    assertThat(storedKeys()).isEqualTo(1);

    missing.clear();
    fixture.threads.advance(Duration.ofSeconds(6));
    assertNothingKnown();
  }

  @Test
  void rechecksOfLostFilesAreBoundedAndReachEveryFile() {
    for (int id = 1; id <= 24; id++) {
      fixture.flushDeltaLog(id, SHARD_0, /* entries= */ 1, /* minTs= */ id, /* maxTs= */ id);
      missing.add("deltas/" + COLLECTION_ID + "/" + SHARD_0 + "/" + id);
    }
    scrub();
    verified.clear();
    fixture.threads.advance(Duration.ofSeconds(16));

    assertThat(verified).containsExactlyInAnyOrderElementsOf(missing);
  }

  @Test
  void damageIsForgottenWithItsFile() {
    String repaired = fixture.flush(1, /* rows= */ 100).path();
    damaged.addAll(List.of(repaired, fixture.flush(2, /* rows= */ 100).path()));
    scrub();
    takeOver();

    fixture.await(fixture.dataCoord.repair(CONTEXT, new RepairFile(repaired)));
    fixture.threads.pump();
    assertThat(storedKeys()).isEqualTo(1);

    fixture.catalog.collections.remove(COLLECTION_ID);
    takeOver();
    assertNothingKnown();
  }

  @Test
  @Tag("full")
  void storedDamageIsBounded() {
    for (int id = 1; id <= 1010; id++) {
      fixture.flushDeltaLog(id, SHARD_0, /* entries= */ 1, /* minTs= */ id, /* maxTs= */ id);
      damaged.add("deltas/" + COLLECTION_ID + "/" + SHARD_0 + "/" + id);
    }
    assertThat(scrub().damagedCount()).isEqualTo(1010);

    assertThat(storedKeys()).isEqualTo(1000);
  }

  @Test
  void frequentTakeoversDoNotKeepAPassFromFinishing() {
    List<String> paths = new ArrayList<>();
    for (int id = 1; id <= 3; id++) {
      paths.add(fixture.flush(id, /* rows= */ 100).path());
    }
    fileBytes = 16L << 30; // Takes 17 minutes at the default rate.
    fixture.threads.advance(Duration.ofMinutes(61));
    assertThat(verified).containsExactly(paths.getFirst());

    for (int i = 0; i < 4; i++) {
      takeOver();
      fixture.threads.advance(Duration.ofMinutes(2));
    }

    assertThat(verified).isEqualTo(paths);
    assertThat(storedKeys()).isZero();
  }

  private void takeOver() {
    fixture.metrics.clear();
    fixture.restart();
  }

  private void assertNothingKnown() {
    assertThat(fixture.dataCoord.scrubber().problems()).isEmpty();
    assertThat(storedKeys()).isZero();
  }

  private int storedKeys() {
    return fixture.await(fixture.meta.range(KeyRange.prefix("coord/scrub/"))).entries().size();
  }

  private ScrubStatus scrub() {
    poll(/* start= */ true);
    while (poll(/* start= */ false).running()) {
      fixture.threads.advance(Duration.ofMillis(1));
    }
    return poll(/* start= */ false);
  }

  private ScrubStatus poll(boolean start) {
    return fixture.await(fixture.dataCoord.scrub(CONTEXT, new PollScrub(start)));
  }
}
