package io.elanus.engine.log.embedded;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.WalOpenOptions;
import io.elanus.engine.log.WalReader;
import io.elanus.engine.log.WalRecord;
import io.elanus.testkit.FaultyDirectory;
import io.elanus.testkit.FaultyDirectory.Crash;
import io.elanus.testkit.TestThreads;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.Test;

/// Tests the embedded WAL against crashes, I/O errors, torn writes and corruption.
///
/// The *mark* is the [DurableMark] file, which records the last durable record; records are
/// numbered from 0.
class EmbeddedWalFaultTest {
  private static final PChannel CHANNEL = new PChannel("p");
  private static final String FIRST_SEGMENT = "p/00000000000000000000.wal";
  private static final String MARK = "p/durable.mark";

  // The layout of a slot of the mark file; see DurableMark.
  private static final int SLOT_GENERATION_OFFSET = 8;
  private static final int SLOT_LAST_DURABLE_OFFSET = 16;
  private static final int SLOT_FIRST_BASE_OFFSET = 24;
  private static final int SLOT_TERM_OFFSET = 32;
  private static final int SLOT_CRC_OFFSET = 44;
  private static final int SLOT_BYTES = 48;
  private static final int SECOND_SLOT_OFFSET = 4096;

  // The layout of a segment header; see LogSegmentHeader.
  private static final int HEADER_VERSION_OFFSET = 8;
  private static final int HEADER_LENGTH_OFFSET = 12;
  private static final int HEADER_BASE_OFFSET = 16;

  private FaultyDirectory disk = new FaultyDirectory();
  private final Rng rng = new Rng(11);
  private TestThreads threads = new TestThreads();
  private EmbeddedWal wal = open(EmbeddedWalOptions.DEFAULT);

  private EmbeddedWal open(EmbeddedWalOptions options) {
    return new EmbeddedWal(disk, threads, options);
  }

  private void crash(Crash mode) {
    disk.crash(mode, rng);
    threads = new TestThreads();
    wal = open(EmbeddedWalOptions.DEFAULT);
  }

  /// Opens the log at `term`.
  private WalLog log(long term) {
    return threads.await(wal.open(CHANNEL, term, WalOpenOptions.DEFAULT));
  }

  private CompletableFuture<List<MessageId>> append(WalLog log, String... payloads) {
    List<byte[]> records = new ArrayList<>();
    for (String text : payloads) {
      records.add(text.getBytes(StandardCharsets.UTF_8));
    }
    return log.appendBytes(records);
  }

  private MessageId appendDurably(WalLog log, String... payloads) {
    return threads.await(append(log, payloads)).getLast();
  }

  private static List<String> readAll(WalLog log) {
    List<String> payloads = new ArrayList<>();
    try (WalReader reader = log.read(MessageId.NONE)) {
      for (List<WalRecord> batch = reader.readBatch(1 << 20);
          !batch.isEmpty();
          batch = reader.readBatch(1 << 20)) {
        batch.forEach(record -> payloads.add(new String(record.payload(), StandardCharsets.UTF_8)));
      }
    }
    return payloads;
  }

  private void assertCorrupt(String file) {
    var opening = wal.open(CHANNEL, /* term= */ 9, WalOpenOptions.DEFAULT);
    assertThatThrownBy(() -> threads.await(opening))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
        .hasMessageContaining(file)
        .hasMessageContaining("offset")
        .hasMessageContaining("restore");
  }

  private void assertIoFailed(CompletableFuture<?> future) {
    assertThatThrownBy(() -> threads.await(future))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(ErrorCode.IO_FAILED);
              assertThat(e.isRetriable()).isTrue();
            });
  }

  @Test
  void acknowledgedRecordsSurvivePowerLoss() {
    WalLog log = log(1);
    appendDurably(log, "a", "b");
    appendDurably(log, "c");

    crash(Crash.LOSE_UNSYNCED);

    assertThat(readAll(log(2))).containsExactly("a", "b", "c");
  }

  /// Aborts the current operation like a process kill. As an `Error`, it bypasses the cleanup code.
  private static final class SimulatedKill extends Error {
    private static final long serialVersionUID = 1;
  }

  /// Appends records to two segments and collects the acknowledged ones, killing the writer once it
  /// has modified the disk `diskOperations` times. Returns false if it finished first.
  private boolean appendUntilKilled(int diskOperations, long term, List<String> acknowledged) {
    int[] left = {diskOperations};
    disk.beforeChange(() -> {
      if (left[0]-- == 0) {
        throw new SimulatedKill();
      }
    });
    wal = open(EmbeddedWalOptions.DEFAULT.withSegmentBytes(100));
    try {
      WalLog log = log(term);
      for (String text : List.of(term + "a", term + "b".repeat(50))) {
        appendDurably(log, text);
        acknowledged.add(text);
      }
      return false;
    } catch (SimulatedKill e) {
      return true;
    } finally {
      disk.beforeChange(() -> {});
    }
  }

  /// Recovery builds on files that a killed process left unsynced, so it must make them durable
  /// before a later power failure. Tries every pair of kill points in two successive writers.
  @Test
  void acknowledgedRecordsSurviveKillThenPowerLoss() {
    boolean firstKilled = true;
    for (int firstKillAfter = 0; firstKilled; firstKillAfter++) {
      boolean secondKilled = true;
      for (int secondKillAfter = 0; secondKilled; secondKillAfter++) {
        List<String> acknowledged = new ArrayList<>();
        disk = new FaultyDirectory();
        threads = new TestThreads();
        firstKilled = appendUntilKilled(firstKillAfter, 1, acknowledged);
        crash(Crash.PROCESS);
        secondKilled = appendUntilKilled(secondKillAfter, 2, acknowledged);
        crash(Crash.LOSE_UNSYNCED);

        assertThat(readAll(log(3)))
            .as("killed after %s and %s disk operations", firstKillAfter, secondKillAfter)
            .containsAll(acknowledged);
      }
    }
  }

  @Test
  void concurrentAppendsShareOneSync() {
    WalLog log = log(1);
    int before = disk.forceCount();
    for (int i = 0; i < 100; i++) {
      append(log, "r" + i);
    }
    threads.pump();

    assertThat(disk.forceCount() - before).isEqualTo(1);
    assertThat(readAll(log)).hasSize(100);
  }

  @Test
  void acknowledgesAppendOnlyAfterSync() {
    WalLog log = log(1);
    int before = disk.forceCount();
    var future = append(log, "a");
    int[] forcesAtAck = new int[1];
    future.thenAccept(_ -> forcesAtAck[0] = disk.forceCount() - before);

    threads.pump();

    assertThat(forcesAtAck[0]).isEqualTo(1);
  }

  @Test
  void truncatesTornTail() {
    WalLog log = log(1);
    appendDurably(log, "a", "b");
    byte[] content = disk.content(FIRST_SEGMENT);
    appendDurably(log, "this one is torn");
    byte[] longer = disk.content(FIRST_SEGMENT);
    for (int size = content.length + 1; size < longer.length; size++) {
      disk.setContent(FIRST_SEGMENT, Arrays.copyOf(longer, size));
      rewindMark(1);

      crash(Crash.PROCESS);

      WalLog reopened = log(1);
      assertThat(readAll(reopened)).containsExactly("a", "b");
      appendDurably(reopened, "after " + size);
      assertThat(readAll(reopened)).containsExactly("a", "b", "after " + size);
    }
  }

  /// Resets the mark to sequence `durable`, as if later slots had never reached the disk.
  private void rewindMark(long durable) {
    ByteBuffer slots =
        ByteBuffer.allocate(SECOND_SLOT_OFFSET + SLOT_BYTES).order(ByteOrder.LITTLE_ENDIAN);
    slots.put(0, "ELANMARK".getBytes(StandardCharsets.US_ASCII));
    slots
        .putLong(SLOT_GENERATION_OFFSET, 2)
        .putLong(SLOT_LAST_DURABLE_OFFSET, durable)
        .putLong(SLOT_FIRST_BASE_OFFSET, 0)
        .putLong(SLOT_TERM_OFFSET, 1);
    CRC32C crc = new CRC32C();
    crc.update(slots.array(), 0, SLOT_CRC_OFFSET);
    slots.putInt(SLOT_CRC_OFFSET, (int) crc.getValue());
    disk.setContent(MARK, slots.array());
  }

  @Test
  void detectsBitFlipBelowDurableMark() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int end = disk.content(FIRST_SEGMENT).length;
    appendDurably(log, "b");
    int length = disk.content(FIRST_SEGMENT).length;
    for (int offset = end; offset < length; offset++) {
      disk.flipBit(FIRST_SEGMENT, offset, offset % 8);
      crash(Crash.PROCESS);

      assertCorrupt(FIRST_SEGMENT);

      disk.flipBit(FIRST_SEGMENT, offset, offset % 8);
    }
    crash(Crash.PROCESS);
    assertThat(readAll(log(1))).containsExactly("a", "b");
  }

  @Test
  void detectsBitFlipBeforeLaterGroupWithoutMark() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int offset = disk.content(FIRST_SEGMENT).length;
    appendDurably(log, "b");
    appendDurably(log, "c");
    for (int index = offset; index < offset + RecordFrame.HEADER_BYTES + "b".length(); index++) {
      disk.flipBit(FIRST_SEGMENT, index, index % 8);
      rewindMark(0);
      crash(Crash.PROCESS);

      assertCorrupt(FIRST_SEGMENT);

      disk.flipBit(FIRST_SEGMENT, index, index % 8);
    }
  }

  @Test
  void laterRecordOfTheSameGroupDoesNotProveDurability() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int offset = disk.content(FIRST_SEGMENT).length;
    appendDurably(log, "b", "c");
    disk.flipBit(FIRST_SEGMENT, offset + RecordFrame.HEADER_BYTES, 0);
    rewindMark(0);

    crash(Crash.PROCESS);

    assertThat(readAll(log(1))).containsExactly("a");
  }

  /// Rewrites the format version in a segment header and updates the checksum.
  private void setVersion(String file, int version) {
    byte[] content = disk.content(file);
    ByteBuffer header = ByteBuffer.wrap(content).order(ByteOrder.LITTLE_ENDIAN);
    int length = header.getInt(HEADER_LENGTH_OFFSET);
    header.putInt(HEADER_VERSION_OFFSET, version);
    CRC32C crc = new CRC32C();
    crc.update(content, 0, length - Integer.BYTES);
    header.putInt(length - Integer.BYTES, (int) crc.getValue());
    disk.setContent(file, content);
  }

  private void assertRejected(ErrorCode code, String... fragments) {
    assertThatThrownBy(
            () -> threads.await(wal.open(CHANNEL, /* term= */ 9, WalOpenOptions.DEFAULT)))
        .isInstanceOfSatisfying(
            DbException.class,
            e -> {
              assertThat(e.code()).isEqualTo(code);
              assertThat(e.isRetriable()).isFalse();
              assertThat(e).hasMessageContainingAll(fragments);
              assertThat(e.getMessage()).doesNotContain("\n");
            });
  }

  @Test
  void rejectsSegmentOfNewerVersion() {
    WalLog log = log(1);
    appendDurably(log, "a");
    setVersion(FIRST_SEGMENT, 7);
    byte[] written = disk.content(FIRST_SEGMENT);

    crash(Crash.PROCESS);

    assertRejected(
        ErrorCode.OPERATION_UNSUPPORTED,
        FIRST_SEGMENT,
        "format version 7",
        "reads up to 1",
        "start it with the newer version");
    assertThat(disk.content(FIRST_SEGMENT)).isEqualTo(written);
  }

  @Test
  void rejectsAndKeepsEmptySegmentOfNewerVersion() {
    log(1);
    setVersion(FIRST_SEGMENT, 2);
    byte[] written = disk.content(FIRST_SEGMENT);

    crash(Crash.PROCESS);

    assertRejected(ErrorCode.OPERATION_UNSUPPORTED, FIRST_SEGMENT, "format version 2");
    assertThat(disk.content(FIRST_SEGMENT)).isEqualTo(written);
  }

  @Test
  void treatsInvalidVersionAsCorruption() {
    WalLog log = log(1);
    appendDurably(log, "a");
    setVersion(FIRST_SEGMENT, 0);

    crash(Crash.PROCESS);

    assertRejected(ErrorCode.DATA_INTEGRITY, FIRST_SEGMENT);
  }

  @Test
  void detectsLogEndingBeforeDurableMark() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int length = disk.content(FIRST_SEGMENT).length;
    appendDurably(log, "b");
    disk.truncate(FIRST_SEGMENT, length);

    crash(Crash.PROCESS);

    assertCorrupt(FIRST_SEGMENT);
  }

  @Test
  void callerHighWaterDetectsLossDespiteStaleMark() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int length = disk.content(FIRST_SEGMENT).length;
    MessageId last = appendDurably(log, "b");
    disk.truncate(FIRST_SEGMENT, length);
    rewindMark(0);
    crash(Crash.PROCESS);

    var opening = wal.open(CHANNEL, 2, new WalOpenOptions(last));

    assertThatThrownBy(() -> threads.await(opening))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));
  }

  @Test
  void persistedHighWaterSurvivesPowerLoss() {
    WalLog log = log(1);
    appendDurably(log, "a");
    int length = disk.content(FIRST_SEGMENT).length;
    appendDurably(log, "b");
    threads.await(log.persistHighWater());
    crash(Crash.LOSE_UNSYNCED);
    disk.truncate(FIRST_SEGMENT, length);

    assertCorrupt(FIRST_SEGMENT);
  }

  @Test
  void truncationRepeatsFailedDeletion() {
    wal = open(EmbeddedWalOptions.DEFAULT.withSegmentBytes(4096));
    WalLog log = log(1);
    appendDurably(log, "a".repeat(4096));
    MessageId last = appendDurably(log, "b");
    disk.failDeletes(1);
    assertThatThrownBy(() -> threads.await(log.truncate(last))).hasMessageContaining("injected");

    threads.await(log.truncate(last));

    assertThat(disk.paths()).doesNotContain(FIRST_SEGMENT);
  }

  @Test
  void detectsMissingMark() {
    appendDurably(log(1), "a");
    disk.remove(MARK);
    crash(Crash.PROCESS);

    assertCorrupt(MARK);
  }

  @Test
  void toleratesOneCorruptMarkSlotButNotTwo() {
    WalLog log = log(1);
    appendDurably(log, "a");
    appendDurably(log, "b");
    disk.flipBit(MARK, SLOT_LAST_DURABLE_OFFSET + 1, 3);
    crash(Crash.PROCESS);
    assertThat(readAll(log(1))).containsExactly("a", "b");
    wal.close();

    disk.flipBit(MARK, SLOT_LAST_DURABLE_OFFSET + 1, 3);
    disk.flipBit(MARK, SECOND_SLOT_OFFSET + SLOT_LAST_DURABLE_OFFSET + 1, 3);
    crash(Crash.PROCESS);
    assertCorrupt(MARK);
  }

  /// Writes `record 0` to `record 19` across at least five small segments.
  private void fillSegments() {
    wal = open(EmbeddedWalOptions.DEFAULT.withSegmentBytes(200));
    WalLog log = log(1);
    for (int i = 0; i < 20; i++) {
      appendDurably(log, "record " + i);
    }
    assertThat(disk.paths()).hasSizeGreaterThan(5);
  }

  private String segment(int index) {
    return disk.paths().stream().filter(path -> path.endsWith(".wal")).toList().get(index);
  }

  @Test
  void detectsMissingSegment() {
    fillSegments();
    int count = (int) disk.paths().stream().filter(path -> path.endsWith(".wal")).count();
    for (int index : new int[] {0, 1, 2, count - 1}) {
      String name = segment(index);
      byte[] content = disk.content(name);
      disk.remove(name);
      crash(Crash.PROCESS);

      var opening = wal.open(CHANNEL, /* term= */ 9, WalOpenOptions.DEFAULT);
      assertThatThrownBy(() -> threads.await(opening))
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY));

      create(name, content);
    }
    crash(Crash.PROCESS);
    assertThat(readAll(log(1))).hasSize(20);
  }

  private void create(String path, byte[] content) {
    try (var file = disk.create(path)) {
      assertThat(file.size()).isZero();
    } catch (IOException e) {
      throw new AssertionError(e);
    }
    disk.setContent(path, content);
  }

  @Test
  void detectsTruncatedMiddleSegment() {
    fillSegments();
    String name = segment(2);
    disk.truncate(name, disk.content(name).length - 5);
    crash(Crash.PROCESS);

    assertCorrupt(name);
  }

  @Test
  void detectsCorruptSegmentHeader() {
    fillSegments();
    String name = segment(2);
    disk.flipBit(name, HEADER_BASE_OFFSET + 4, 1);
    crash(Crash.PROCESS);

    assertCorrupt(name);
  }

  @Test
  void flippedBitInAnOldSegmentIsFoundWhenItIsRead() {
    fillSegments();
    String name = segment(1);
    disk.flipBit(name, disk.content(name).length - 3, 1);
    crash(Crash.PROCESS);
    WalLog log = log(1);

    assertThatThrownBy(() -> readAll(log))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.DATA_INTEGRITY))
        .hasMessageContaining(name);
  }

  @Test
  void fullDiskFailsTheAppendAndLaterOnesWorkAgain() {
    WalLog log = log(1);
    appendDurably(log, "a");
    disk.limitFreeSpace(30);
    assertIoFailed(append(log, "b".repeat(100)));
    assertIoFailed(append(log, "c".repeat(100)));
    assertThat(readAll(log)).containsExactly("a");

    disk.clearSpaceLimit();
    appendDurably(log, "d");

    assertThat(readAll(log)).containsExactly("a", "d");
    crash(Crash.LOSE_UNSYNCED);
    assertThat(readAll(log(1))).containsExactly("a", "d");
  }

  @Test
  void failedAppendLeavesNoRecordsAfterCrash() {
    WalLog log = log(1);
    appendDurably(log, "a");
    // Enough for the first two records, of 25 bytes each, but not for the third.
    disk.limitFreeSpace(60);
    assertIoFailed(append(log, "b", "c", "d".repeat(100)));

    crash(Crash.PROCESS);

    assertThat(readAll(log(1))).containsExactly("a");
  }

  @Test
  void failedSyncFailsTheAppendAndMovesToANewSegment() {
    WalLog log = log(1);
    appendDurably(log, "a");
    disk.failForces(1);
    assertIoFailed(append(log, "b"));

    appendDurably(log, "c");

    assertThat(disk.paths()).filteredOn(path -> path.endsWith(".wal")).hasSize(2);
    assertThat(readAll(log)).containsExactly("a", "c");
    crash(Crash.LOSE_UNSYNCED);
    assertThat(readAll(log(1))).containsExactly("a", "c");
  }

  @Test
  void failedSyncOfAnEmptySegmentIsRepairedInPlace() {
    WalLog log = log(1);
    disk.failForces(1);
    assertIoFailed(append(log, "b"));

    appendDurably(log, "c");

    assertThat(readAll(log)).containsExactly("c");
    crash(Crash.LOSE_UNSYNCED);
    assertThat(readAll(log(1))).containsExactly("c");
  }

  @Test
  void rejectsAppendsUntilRepairSucceeds() {
    WalLog log = log(1);
    appendDurably(log, "a");
    disk.limitFreeSpace(10);
    disk.failTruncates(2);
    assertIoFailed(append(log, "b"));
    disk.clearSpaceLimit();
    assertIoFailed(append(log, "c"));

    appendDurably(log, "d");

    assertThat(readAll(log)).containsExactly("a", "d");
    crash(Crash.PROCESS);
    assertThat(readAll(log(1))).containsExactly("a", "d");
  }

  @Test
  void failedSegmentCreationFailsOnlyThatAppend() {
    wal = open(EmbeddedWalOptions.DEFAULT.withSegmentBytes(100));
    WalLog log = log(1);
    appendDurably(log, "a".repeat(50));
    disk.failCreates(1);
    assertIoFailed(append(log, "b".repeat(50)));
    disk.limitFreeSpace(10);
    assertIoFailed(append(log, "c".repeat(50)));
    disk.clearSpaceLimit();

    appendDurably(log, "d");

    assertThat(readAll(log)).containsExactly("a".repeat(50), "d");
    crash(Crash.LOSE_UNSYNCED);
    assertThat(readAll(log(1))).containsExactly("a".repeat(50), "d");
  }

  @Test
  void rejectsOversizedRecord() {
    wal =
        open(
            new EmbeddedWalOptions(
                1 << 20, 1 << 20, 1 << 20, /* maxRecordBytes= */ 100, /* unsafeNoFsync= */ false));
    WalLog log = log(1);

    var future = log.appendBytes(List.of(new byte[101]));

    assertThatThrownBy(() -> threads.await(future))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.PARAMETER_TOO_LARGE));
    appendDurably(log, "a");
  }

  @Test
  void rejectsAppendsWhileQueueIsFull() {
    wal =
        open(
            new EmbeddedWalOptions(
                1 << 20, 1 << 20, /* maxQueuedBytes= */ 500, 1000, /* unsafeNoFsync= */ false));
    WalLog log = log(1);
    var first = append(log, "a".repeat(400));
    var second = append(log, "b".repeat(400));

    assertThatThrownBy(() -> threads.await(second))
        .isInstanceOfSatisfying(
            DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.TOO_MANY_REQUESTS));
    assertThat(threads.await(first)).hasSize(1);
    appendDurably(log, "c".repeat(400));
  }

  @Test
  void truncationDeletesWholeSegmentsAndSurvivesACrashInTheMiddle() {
    fillSegments();
    WalLog log = log(1);
    String first = segment(0);
    byte[] content = disk.content(first);

    threads.await(log.truncate(new MessageId(10)));

    assertThat(disk.paths()).doesNotContain(first);
    assertThat(log.firstId().value()).isBetween(5L, 10L);
    create(first, content);
    crash(Crash.PROCESS);
    WalLog reopened = log(1);
    assertThat(disk.paths()).doesNotContain(first);
    assertThat(readAll(reopened)).endsWith("record 18", "record 19").doesNotContain("record 0");
  }

  @Test
  void readerFailsWhenItsPositionIsTruncated() {
    fillSegments();
    WalLog log = log(1);
    try (WalReader reader = log.read(MessageId.NONE)) {
      threads.await(log.truncate(new MessageId(19)));

      assertThatThrownBy(
              () -> {
                List<WalRecord> batch;
                do {
                  batch = reader.readBatch(1);
                } while (!batch.isEmpty());
              })
          .isInstanceOfSatisfying(
              DbException.class, e -> assertThat(e.code()).isEqualTo(ErrorCode.IO_KEY_NOT_FOUND));
    }
  }

  @Test
  void unsafeModeAcknowledgesWithoutSync() {
    wal = open(EmbeddedWalOptions.DEFAULT.withUnsafeNoFsync(true));
    WalLog log = log(1);
    int before = disk.forceCount();

    appendDurably(log, "a");

    assertThat(disk.forceCount()).isEqualTo(before);
  }

  @Test
  void rejectsDirectoryOfAnotherChannel() {
    appendDurably(log(1), "a");
    wal.close();
    byte[] segment = disk.content(FIRST_SEGMENT);
    byte[] mark = disk.content(MARK);
    create("q/00000000000000000000.wal", segment);
    create("q/durable.mark", mark);
    threads = new TestThreads();
    wal = open(EmbeddedWalOptions.DEFAULT);

    var opening = wal.open(new PChannel("q"), 1, WalOpenOptions.DEFAULT);

    assertThatThrownBy(() -> threads.await(opening)).hasMessageContaining("belongs to p");
  }
}
