package io.elanus.engine.log.embedded;

import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.base.random.Rng;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeSet;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// Verifies every record of a closed log without changing it, and copies its *intact suffix*: the
/// records after the last gap, with their positions.
///
/// As in recovery, an interrupted append, roll or truncation is not damage.
///
/// Not thread-safe. Methods block, and hold one segment file in memory.
public final class LogSalvage {
  /// Where the end of a log is lost, its successor skips this many positions, so that none that a
  /// checkpoint or a secondary may know is used again.
  private static final long LOST_END_GAP = 1L << 32;

  private final Path directory;
  private final PChannel pchannel;
  private final List<String> problems = new ArrayList<>();
  private final NavigableSet<Long> bases = new TreeSet<>();

  /// The byte range of the intact suffix in each file, in log order.
  private final List<Extent> suffix = new ArrayList<>();

  /// The sequences of the intact suffix are `[first, next)`.
  private long first;

  private long next;
  private long lastDurable;

  private record Extent(Path file, int salt, int from, int to) {}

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
      log.restartAt(log.lastDurable + LOST_END_GAP);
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

  private static @Nullable DurableMark openMark(FileDirectory files) throws IOException {
    try {
      return DurableMark.open(files);
    } catch (IOException e) {
      if (LocalDirectory.isMediumError(e)) {
        return null;
      }
      throw e;
    }
  }

  private void scanFiles(FileDirectory files) throws IOException {
    List<String> names = files.listFiles();
    names.stream().map(LogSegment::baseOf).filter(base -> base >= 0).forEach(bases::add);
    DurableMark mark = names.contains(DurableMark.NAME) ? openMark(files) : null;
    if (mark == null) {
      problems.add(files.pathOf(DurableMark.NAME) + " is missing or corrupt");
      restartAt(bases.isEmpty() ? lastDurable + LOST_END_GAP : bases.first());
    } else {
      mark.close();
      lastDurable = Math.max(lastDurable, mark.state().lastDurable());
      restartAt(mark.state().firstBase());
      bases.headSet(first).clear();
    }
    for (long base : List.copyOf(bases)) {
      try {
        scanFile(files, base);
      } catch (IOException e) {
        if (!LocalDirectory.isMediumError(e)) {
          throw e;
        }
        skipFile(base, " is unreadable");
      }
    }
    // Even a log without records has a file, once it has had any.
    if (next <= lastDurable || (mark != null && bases.isEmpty() && first > 0)) {
      reportGap(lastDurable + 1);
      restartAt(lastDurable + LOST_END_GAP);
    }
  }

  private void scanFile(FileDirectory files, long base) throws IOException {
    Path path = pathOf(base);
    LogSegmentHeader header;
    try (FileHandle file = files.open(LogSegment.nameOf(base))) {
      header = LogSegmentHeader.read(file, path.toString());
    }
    if (header == null && base == bases.last() && base > lastDurable && base == next) {
      bases.remove(base); // An unfinished roll.
      return;
    }
    if (header == null || header.base() != base || !header.pchannel().equals(pchannel.name())) {
      skipFile(base, " has a corrupt header");
      return;
    }
    if (base != next) {
      reportGap(base);
      restartAt(base);
    } else if (!suffix.isEmpty() && Files.size(suffix.getLast().file()) != header.previousBytes()) {
      problems.add(suffix.getLast().file() + " has bytes after its last record");
    }
    scanRecords(path, header);
  }

  private void skipFile(long base, String problem) {
    problems.add(pathOf(base) + problem);
    restartAt(
        Objects.requireNonNullElse(bases.higher(base), Math.max(base, lastDurable) + LOST_END_GAP));
  }

  private void scanRecords(Path path, LogSegmentHeader header) throws IOException {
    byte[] bytes = Files.readAllBytes(path);
    ByteBuffer in = RecordFrame.littleEndian(bytes);
    CRC32C crc = new CRC32C();
    int from = header.bytes();
    int to = from;
    // Record boundaries are unknown after an invalid record, so every byte offset is tried.
    for (int offset = from; offset <= bytes.length - RecordFrame.HEADER_BYTES; ) {
      long sequence = RecordFrame.sequence(in, offset);
      int length = RecordFrame.length(in, offset);
      boolean isNext = sequence == next && offset == to;
      boolean followsGap =
          sequence > next
              && sequence <= next + (offset - to) / RecordFrame.HEADER_BYTES
              && (next <= lastDurable || RecordFrame.groupStart(in, offset) > next);
      if (!(isNext || followsGap)
          || length < 0
          || length > bytes.length - offset - RecordFrame.HEADER_BYTES
          || !RecordFrame.isIntact(bytes, offset, header.salt(), crc)) {
        offset++;
        continue;
      }
      if (followsGap) {
        problems.add("%s is corrupt at offset %d: %s".formatted(path, to, lostUpTo(sequence)));
        restartAt(sequence);
        from = offset;
      }
      next++;
      offset += RecordFrame.HEADER_BYTES + length;
      to = offset;
    }
    suffix.add(new Extent(path, header.salt(), from, to));
  }

  /// Reports that the records from [#next] to `end`, exclusive, are in no file.
  private void reportGap(long end) throws IOException {
    String cause = pathOf(next) + " is missing";
    if (!suffix.isEmpty()) {
      Extent last = suffix.getLast();
      String damaged = last.file() + " is corrupt or truncated at offset " + last.to();
      cause = Files.size(last.file()) > last.to() ? damaged : cause + ", or " + damaged;
    }
    problems.add(cause + ": " + lostUpTo(end));
  }

  private String lostUpTo(long end) {
    return (end - next) + " of the log's records cannot be read";
  }

  private void restartAt(long sequence) {
    suffix.clear();
    first = sequence;
    next = sequence;
  }

  private Path pathOf(long base) {
    return directory.resolve(LogSegment.nameOf(base));
  }

  /// Writes the intact suffix durably as a new log in the WAL directory `root`, which has none of
  /// this PChannel.
  public void copyTo(Path root, Rng salts) throws IOException {
    FileDirectory target =
        LocalDirectory.openOrCreate(root.resolve(EmbeddedWal.directoryName(pchannel)));
    SegmentedLog log =
        SegmentedLog.createAt(
            new SegmentedLog.Deps(
                pchannel, target, EmbeddedWalOptions.DEFAULT, () -> (int) salts.nextLong() | 1),
            first);
    try {
      for (Extent extent : suffix) {
        byte[] bytes = Files.readAllBytes(extent.file());
        ByteBuffer in = RecordFrame.littleEndian(bytes);
        List<ByteBuffer> records = new ArrayList<>();
        CRC32C crc = new CRC32C();
        for (int offset = extent.from(); offset < extent.to(); ) {
          // The copy gets new checksums, which must not cover up a read that differs from the
          // first.
          if (!RecordFrame.isIntact(bytes, offset, extent.salt(), crc)) {
            throw new IOException(extent.file() + " has changed since it was verified");
          }
          int length = RecordFrame.length(in, offset);
          records.add(in.slice(offset + RecordFrame.HEADER_BYTES, length));
          offset += RecordFrame.HEADER_BYTES + length;
        }
        log.append(records);
      }
    } finally {
      log.close();
    }
  }
}
