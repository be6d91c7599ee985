package io.elanus.dist.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.time.HybridTs;
import io.elanus.dist.backup.BackupHistory.Entry;
import io.elanus.wire.service.BackupManifest.Origin;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class BackupHistoryTest {
  private static final Origin FIRST = new Origin(1, null);

  private static HybridTs day(int day) {
    return HybridTs.of(day, 0);
  }

  private static Entry backup(int day, @Nullable Origin origin) {
    return new Entry("day" + day, day(day), origin, day(0));
  }

  @Test
  void restoredServersContinueTheirPredecessors() {
    BackupHistory history =
        new BackupHistory(
            List.of(
                backup(1, FIRST),
                backup(2, FIRST),
                backup(3, new Origin(2, day(2))),
                backup(4, new Origin(3, day(3)))));

    assertThat(history.endingWith("day4")).containsExactly("day4", "day3", "day2", "day1");
    assertThat(history.endingWith("day2")).containsExactly("day2", "day1");
    assertThat(history.latestSince("day1")).isEqualTo(day(4));
    assertThat(history.foreign()).isEmpty();
  }

  @Test
  void restoredServerDoesNotContinueLaterBackupsOfTheOriginal() {
    assertThat(backup(3, new Origin(2, day(1))).continues(backup(2, FIRST))).isFalse();
  }

  @Test
  void copyDoesNotContinueTheBackupsThatTheOriginalHasTakenSince() {
    Origin copied = FIRST.next(/* term= */ 7);
    Origin later = copied.next(7);

    assertThat(copied.next(8).continues(copied)).isTrue();
    assertThat(copied.next(8).continues(later)).isFalse();
    assertThat(later.next(9).continues(later)).isTrue();
    assertThat(later.next(7).continues(copied.next(8))).isFalse();
    assertThat(copied.continues(later)).as("overlapping backups").isTrue();
  }

  @Test
  void separatesInterleavedServers() {
    Origin other = new Origin(2, null);
    BackupHistory history =
        new BackupHistory(
            List.of(backup(1, FIRST), backup(2, other), backup(3, FIRST), backup(4, other)));

    assertThat(history.endingWith("day4")).containsExactly("day4", "day2");
    assertThat(history.foreign()).containsExactly("day1", "day3");
    assertThat(history.latestSince("day1")).isEqualTo(day(3));
  }

  @Test
  void identifiesBackupsWithoutAnOriginByTheFirstStartOfTheirServer() {
    Entry old = backup(1, null);

    assertThat(backup(3, FIRST).continues(old)).isTrue();
    assertThat(new Entry("day3", day(3), FIRST, day(2)).continues(old)).isFalse();
  }

  @Test
  void serverWithTheDataOfAnotherClusterDoesNotContinueItsOwnBackups() {
    assertThat(new Entry("day3", day(3), FIRST, day(2)).continues(backup(1, FIRST))).isFalse();
  }
}
