package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.fs.OsError;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import io.elanus.engine.log.Gap;
import io.elanus.engine.log.WalRecord;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Verifies every record of a closed log without changing it, and builds a new log from the intact
/// ones.
///
/// As in recovery, an interrupted append, roll or truncation is not damage. Only an intact
/// [DurableMark] can show that it was one.
///
/// Not thread-safe. Methods block, and hold one segment file in memory.
public final class LogSalvage {
  /// The successor of a log without files skips this many positions, so that none that a checkpoint
  /// or a secondary may know is used again.
  private static final long LOST_LOG_GAP = 1L << 32;

  /// The records before a longer gap are given up, because a new log would have to fill it.
  private static final long MAX_GAP = 1 << 22;

  /// The unit in which a disk fails.
  private static final int SECTOR_BYTES = 4096;

  private final Path directory;
  private final PChannel pchannel;
  private final List<String> problems = new ArrayList<>();
  private final NavigableSet<Long> bases = new TreeSet<>();

  private final List<Gap> gaps = new ArrayList<>();

  /// The byte ranges of the intact records, in log order.
  private final List<Extent> extents = new ArrayList<>();

  /// The sequences of the intact records and of the gaps are `[first, next)`.
  private long first;

  private long next;
  private long lastDurable;
  private boolean isEndUnknown;

  /// Derives the records of a new log. Both methods return the payloads of its next positions.
  public interface Editor {
    /// Receives the next intact records, which are consecutive.
    List<ByteBuffer> edit(List<WalRecord> records);

    List<ByteBuffer> finish();
  }

  private record Extent(Path file, int salt, long firstSequence, long from, long to) {}

  private LogSalvage(Path directory, PChannel pchannel, long highWater) {
    this.directory = directory;
    this.pchannel = pchannel;
    this.lastDurable = highWater;
  }

  /// Scans the log of `pchannel` in the WAL directory `root`.
  ///
  /// @param highWater the last position that a checkpoint refers to, or [MessageId#NONE]
  /// @throws IOException if a file is inaccessible for a reason other than damage
  /// @throws io.elanus.base.error.DbException OPERATION_UNSUPPORTED if a newer version wrote a file
  public static LogSalvage scan(Path root, PChannel pchannel, MessageId highWater)
      throws IOException {
    LogSalvage log =
        new LogSalvage(
            root.resolve(EmbeddedWal.directoryName(pchannel)), pchannel, highWater.value());
    if (Files.notExists(log.directory)) {
      log.problems.add(log.directory + " is missing");
      log.restartAt(log.lastDurable + LOST_LOG_GAP);
    } else {
      log.scanFiles(LocalDirectory.openOrCreate(log.directory));
    }
    return log;
  }

  /// Describes each corrupt or missing file; empty if the log is intact.
  public List<String> problems() {
    return List.copyOf(problems);
  }

  /// Returns whether there is no trace of any record, as before a log is first opened.
  public boolean isAbsent() {
    return bases.isEmpty() && lastDurable < 0;
  }

  /// Returns the first position that is intact or in a [gap][#gaps]. Earlier ones are gone.
  public long first() {
    return first;
  }

  /// Returns the position after the last record that is known to have existed.
  public long end() {
    return next;
  }

  /// Returns whether records after [#end] may have existed, because the durable mark is damaged.
  public boolean isEndUnknown() {
    return isEndUnknown;
  }

  /// Returns the gaps in log order.
  public List<Gap> gaps() {
    return List.copyOf(gaps);
  }

  private static @Nullable DurableMark openMark(FileDirectory files) throws IOException {
    try {
      return DurableMark.open(files);
    } catch (IOException e) {
      rethrowUnlessMediumError(e);
      return null;
    }
  }

  private void scanFiles(FileDirectory files) throws IOException {
    List<String> names = files.listFiles();
    names.stream().map(LogSegment::baseOf).filter(base -> base >= 0).forEach(bases::add);
    DurableMark mark = names.contains(DurableMark.NAME) ? openMark(files) : null;
    isEndUnknown = mark == null || mark.hadInvalidSlot();
    if (mark == null) {
      problems.add(files.pathOf(DurableMark.NAME) + " is missing or corrupt");
      restartAt(bases.isEmpty() ? lastDurable + LOST_LOG_GAP : bases.first());
    } else {
      mark.close();
      lastDurable = Math.max(lastDurable, mark.state().lastDurable());
      restartAt(mark.state().firstBase());
      bases.headSet(first).clear();
    }
    for (long base : List.copyOf(bases)) {
      scanFile(base);
    }
    if (isEndUnknown
        && !extents.isEmpty()
        && Files.size(extents.getLast().file()) > extents.getLast().to()) {
      // The unreadable tail may have acknowledged records that no checkpoint knows.
      lastDurable = Math.max(lastDurable + 1, next);
    }
    // Even a log without records has a file, once it has had any.
    if (next <= lastDurable || (mark != null && bases.isEmpty() && first > 0)) {
      reportGap(lastDurable + 1);
      skipTo(lastDurable + (bases.isEmpty() ? LOST_LOG_GAP : 1));
    }
  }

  private void scanFile(long base) throws IOException {
    Path path = pathOf(base);
    int knownProblems = problems.size();
    byte[] bytes = read(path, () -> problems.add(path + " is unreadable"));
    LogSegmentHeader header = LogSegmentHeader.parse(bytes, bytes.length, path.toString());
    if (problems.size() == knownProblems
        && !isEndUnknown
        && header == null
        && base == bases.last()
        && base > lastDurable
        && base == next) {
      bases.remove(base); // An unfinished roll.
      return;
    }
    if (base != next) {
      reportGap(base);
      skipTo(base);
    } else if (header != null
        && !extents.isEmpty()
        && Files.size(extents.getLast().file()) != header.previousBytes()) {
      problems.add(extents.getLast().file() + " has bytes after its last record");
    }
    if (header != null && header.base() == base && header.pchannel().equals(pchannel.name())) {
      scanRecords(path, bytes, header);
      return;
    }
    problems.add(path + " has a corrupt header");
    LogSegmentHeader guess = LogSegmentHeader.guess(bytes, base, pchannel.name());
    if (bytes.length > guess.bytes()) {
      lastDurable = Math.max(lastDurable, base);
    }
    if (header == null && !guess.isSaltErased()) { // A valid header would belong to another log.
      scanRecords(path, bytes, guess);
    }
  }

  /// Returns the contents of a file, with zeros in the place of bad sectors.
  private static byte[] read(Path path, Runnable onBadSectors) throws IOException {
    try {
      return Files.readAllBytes(path);
    } catch (IOException e) {
      rethrowUnlessMediumError(e);
    }
    onBadSectors.run();
    byte[] bytes = new byte[Math.toIntExact(Files.size(path))];
    for (int offset = 0; offset < bytes.length; offset += SECTOR_BYTES) {
      try (FileChannel file = FileChannel.open(path)) {
        file.read(
            ByteBuffer.wrap(bytes, offset, Math.min(SECTOR_BYTES, bytes.length - offset)), offset);
      } catch (IOException e) {
        rethrowUnlessMediumError(e);
      }
    }
    return bytes;
  }

  private static void rethrowUnlessMediumError(IOException error) throws IOException {
    if (!OsError.EIO.isCauseOf(error)) {
      throw error;
    }
  }

  private void scanRecords(Path path, byte[] bytes, LogSegmentHeader header) {
    RecordScanner scanner = new RecordScanner(header.salt(), header.bytes(), next);
    while (true) {
      long from = scanner.offset();
      scanner.scan(bytes, /* origin= */ 0, bytes.length);
      long to = scanner.offset();
      extents.add(new Extent(path, header.salt(), next, from, to));
      next = scanner.sequence();
      // A record of a later fsync proves that the whole group of the invalid record was durable, so
      // the scan continues within that group instead of at the proof.
      boolean isDurable =
          isEndUnknown
              || next <= lastDurable
              || new RecordScanner(header.salt(), to, next)
                  .skipDamage(bytes, /* origin= */ 0, /* isDurable= */ false);
      if (!isDurable || !scanner.skipDamage(bytes, /* origin= */ 0, /* isDurable= */ true)) {
        return;
      }
      problems.add(
          "%s is corrupt at offset %d: %s".formatted(path, to, lostUpTo(scanner.sequence())));
      skipTo(scanner.sequence());
    }
  }

  /// Reports that the records from [#next] to `end`, exclusive, are in no file.
  private void reportGap(long end) throws IOException {
    String cause = pathOf(next) + " is missing";
    if (!extents.isEmpty()) {
      Extent last = extents.getLast();
      String damaged = last.file() + " is corrupt or truncated at offset " + last.to();
      cause = Files.size(last.file()) > last.to() ? damaged : cause + ", or " + damaged;
    }
    problems.add(cause + ": " + lostUpTo(end));
  }

  private String lostUpTo(long end) {
    return (end - next) + " of the log's records cannot be read";
  }

  private void skipTo(long sequence) {
    if (sequence < next || sequence - next > MAX_GAP) {
      restartAt(sequence);
    } else {
      gaps.add(new Gap(next, sequence));
      next = sequence;
    }
  }

  private void restartAt(long sequence) {
    extents.clear();
    gaps.clear();
    first = sequence;
    next = sequence;
  }

  private Path pathOf(long base) {
    return directory.resolve(LogSegment.nameOf(base));
  }

  /// Durably writes a new log that starts at the position `origin` to the WAL directory `root`,
  /// which has none of this PChannel. `editor` receives the intact records from that position on.
  public void rewrite(Path root, long origin, Rng salts, Editor editor) throws IOException {
    FileDirectory target =
        LocalDirectory.openOrCreate(root.resolve(EmbeddedWal.directoryName(pchannel)));
    SegmentedLog log =
        SegmentedLog.createAt(
            new SegmentedLog.Deps(
                pchannel, target, EmbeddedWalOptions.DEFAULT, () -> (int) salts.nextLong() | 1),
            origin);
    try {
      for (Extent extent : extents) {
        RecordScanner scanner =
            new RecordScanner(extent.salt(), extent.from(), extent.firstSequence());
        List<WalRecord> records =
            scanner.scan(read(extent.file(), () -> {}), /* origin= */ 0, extent.to());
        // The copy gets new checksums, which must not cover up a read that differs from the first.
        if (scanner.offset() != extent.to()) {
          throw new IOException(extent.file() + " has changed since it was verified");
        }
        records.removeIf(record -> record.id().value() < origin);
        log.append(editor.edit(records));
      }
      log.append(editor.finish());
    } finally {
      log.close();
    }
  }
}
