package io.elanus.engine.log.embedded;

import io.elanus.base.error.DbException;
import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.FileHandle;
import io.elanus.base.id.MessageId;
import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalErrors;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.IntSupplier;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// The segment files and [DurableMark] of one PChannel's log. Implements recovery, appending,
/// rolling and truncation. Records become visible to readers through [LogSegment#durableEnd] and
/// [#lastSequence].
///
/// A record's *sequence* is its message id, counted from 0. The *base* of a [LogSegment] is the
/// sequence of its first record.
///
/// Confined to the log's writer, except for [#segments], [#lastSequence] and [#openForRead], which
/// readers call from any thread.
final class SegmentedLog {
  private static final int BUFFER_BYTES = 256 << 10;

  private final PChannel pchannel;
  private final FileDirectory directory;
  private final EmbeddedWalOptions options;
  private final IntSupplier salts;
  private final ConcurrentSkipListMap<Long, LogSegment> segments = new ConcurrentSkipListMap<>();
  private final CRC32C crc = new CRC32C();
  private final DurableMark mark;
  private LogSegment active;
  private FileHandle activeFile;
  private @Nullable ByteBuffer buffer;
  private boolean needsRepair;
  private boolean needsRoll;
  private volatile long lastSequence;

  private SegmentedLog(Deps deps, DurableMark mark, LogSegment active, FileHandle activeFile) {
    this.pchannel = deps.pchannel;
    this.directory = deps.directory;
    this.options = deps.options;
    this.salts = deps.salts;
    this.mark = mark;
    this.active = active;
    this.activeFile = activeFile;
  }

  /// The dependencies of a log; `salts` supplies the checksum salt of each new segment.
  record Deps(
      PChannel pchannel, FileDirectory directory, EmbeddedWalOptions options, IntSupplier salts) {}

  /// Recovers the log, or creates it if the directory has none.
  ///
  /// @param highWater the last sequence that the caller knows to be durable, or -1
  /// @throws DbException DATA_INTEGRITY if an acknowledged record is lost, OPERATION_UNSUPPORTED if
  ///   a newer version wrote a segment; both messages name the file
  static SegmentedLog open(Deps deps, long highWater) throws IOException {
    List<String> names = deps.directory.listFiles();
    TreeSet<Long> bases = new TreeSet<>();
    for (String name : names) {
      long base = LogSegment.baseOf(name);
      if (base >= 0) {
        bases.add(base);
      }
    }
    DurableMark mark;
    if (names.contains(DurableMark.NAME)) {
      mark = openMark(deps, bases);
    } else if (bases.isEmpty()) {
      mark = DurableMark.create(deps.directory, /* firstBase= */ 0);
    } else {
      throw WalErrors.corrupt(
          deps.directory.pathOf(DurableMark.NAME),
          0,
          "the file is missing although log segments exist");
    }
    try {
      return recover(deps, mark, bases, highWater);
    } catch (IOException | RuntimeException e) {
      mark.close();
      throw e;
    }
  }

  private static DurableMark openMark(Deps deps, SortedSet<Long> bases) throws IOException {
    DurableMark mark = DurableMark.open(deps.directory);
    if (mark != null) {
      return mark;
    }
    if (!bases.isEmpty()) {
      throw WalErrors.corrupt(
          deps.directory.pathOf(DurableMark.NAME), 0, "neither slot has a valid checksum");
    }
    // The process crashed before the mark was first synced, so no log existed yet.
    deps.directory.delete(DurableMark.NAME);
    return DurableMark.create(deps.directory, /* firstBase= */ 0);
  }

  /// Reconciles the segment files with the [DurableMark], cleaning up after an interrupted
  /// truncation or roll.
  private static SegmentedLog recover(
      Deps deps, DurableMark mark, SortedSet<Long> bases, long highWater) throws IOException {
    // A killed process may have left the mark and directory entries unsynced. Losing an entry in a
    // power failure would also lose every record appended to its file from now on.
    mark.force();
    deps.directory.sync();
    DurableMark.State state = mark.state();
    while (!bases.isEmpty() && bases.first() < state.firstBase()) {
      deps.directory.delete(LogSegment.nameOf(bases.removeFirst())); // Finish the truncation.
    }
    dropUnfinishedRoll(deps, state, bases);
    if (bases.isEmpty()) {
      if (state.lastDurable() >= 0 || state.firstBase() > 0) {
        throw missingSegment(deps, state.firstBase());
      }
      if (highWater >= 0) {
        throw missingSegment(deps, 0);
      }
      return createEmpty(deps, mark, /* base= */ 0);
    }
    if (bases.first() != state.firstBase()) {
      throw missingSegment(deps, state.firstBase());
    }
    return recoverSegments(deps, mark, bases, highWater);
  }

  private static DbException missingSegment(Deps deps, long base) {
    return WalErrors.corrupt(
        deps.directory.pathOf(LogSegment.nameOf(base)), 0, "the segment file is missing");
  }

  /// Deletes the newest segment if a crash interrupted its creation: its header is incomplete and
  /// none of its records can have been durable.
  private static void dropUnfinishedRoll(Deps deps, DurableMark.State state, SortedSet<Long> bases)
      throws IOException {
    if (bases.isEmpty() || bases.last() <= state.lastDurable()) {
      return;
    }
    String name = LogSegment.nameOf(bases.last());
    LogSegmentHeader header;
    try (FileHandle file = deps.directory.open(name)) {
      header = LogSegmentHeader.read(file, deps.directory.pathOf(name));
    }
    if (header == null) {
      deps.directory.delete(name);
      deps.directory.sync();
      bases.removeLast();
    }
  }

  /// Creates a log in an empty directory, whose first record gets the sequence `base`.
  static SegmentedLog createAt(Deps deps, long base) throws IOException {
    return createEmpty(deps, DurableMark.create(deps.directory, base), base);
  }

  private static SegmentedLog createEmpty(Deps deps, DurableMark mark, long base)
      throws IOException {
    LogSegmentHeader header =
        new LogSegmentHeader(
            base,
            /* previousBase= */ -1,
            /* previousBytes= */ 0,
            deps.salts.getAsInt(),
            deps.pchannel.name());
    LogSegment segment = new LogSegment(header, header.bytes());
    FileHandle file = createSegment(deps.directory, segment);
    SegmentedLog log = new SegmentedLog(deps, mark, segment, file);
    log.segments.put(base, segment);
    log.lastSequence = base - 1;
    return log;
  }

  private static FileHandle createSegment(FileDirectory directory, LogSegment segment)
      throws IOException {
    FileHandle file = directory.create(segment.name());
    try {
      file.write(segment.header().encode(), 0);
      file.force();
      directory.sync();
      return file;
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  /// Verifies the chain of segment headers and makes the newest segment the active one.
  private static SegmentedLog recoverSegments(
      Deps deps, DurableMark mark, SortedSet<Long> bases, long highWater) throws IOException {
    ConcurrentSkipListMap<Long, LogSegment> found = new ConcurrentSkipListMap<>();
    long previousSize = 0;
    for (long base : bases) {
      try (FileHandle file = deps.directory.open(LogSegment.nameOf(base))) {
        LogSegment segment = openSegment(deps, file, base);
        checkPredecessor(deps, found, segment, previousSize);
        previousSize = file.size();
        segment.advance(previousSize);
        segment.markClosed();
        found.put(base, segment);
      }
    }
    LogSegment last = new LogSegment(found.lastEntry().getValue().header(), 0);
    found.put(last.base(), last);
    FileHandle file = deps.directory.open(last.name());
    try {
      SegmentedLog log = new SegmentedLog(deps, mark, last, file);
      log.segments.putAll(found);
      log.recoverTail(highWater);
      return log;
    } catch (IOException | RuntimeException e) {
      file.close();
      throw e;
    }
  }

  private static LogSegment openSegment(Deps deps, FileHandle file, long base) throws IOException {
    String name = deps.directory.pathOf(LogSegment.nameOf(base));
    LogSegmentHeader header = LogSegmentHeader.read(file, name);
    if (header == null) {
      throw WalErrors.corrupt(name, 0, "the segment header is corrupt");
    }
    if (header.base() != base || !header.pchannel().equals(deps.pchannel.name())) {
      throw WalErrors.corrupt(
          name, 0, "the file belongs to " + header.pchannel() + " from " + header.base());
    }
    return new LogSegment(header, header.bytes());
  }

  /// Verifies the predecessor's base and size recorded in the header, which detects missing and
  /// truncated files.
  private static void checkPredecessor(
      Deps deps,
      ConcurrentSkipListMap<Long, LogSegment> before,
      LogSegment segment,
      long previousSize) {
    if (before.isEmpty()) {
      return;
    }
    LogSegment previous = before.lastEntry().getValue();
    if (segment.header().previousBase() != previous.base()) {
      throw missingSegment(deps, segment.header().previousBase());
    }
    if (segment.header().previousBytes() != previousSize) {
      throw WalErrors.corrupt(
          deps.directory.pathOf(previous.name()),
          Math.min(previousSize, segment.header().previousBytes()),
          "the file has "
              + previousSize
              + " bytes, but the next segment's header expects "
              + segment.header().previousBytes());
    }
  }

  /// Scans the active segment and truncates a torn tail.
  private void recoverTail(long highWater) throws IOException {
    DurableMark.State state = mark.state();
    long lastDurable = Math.max(Math.max(state.lastDurable(), highWater), active.base() - 1);
    String name = directory.pathOf(active.name());
    RecordScanner end = RecordScanner.recover(activeFile, name, active, lastDurable);
    if (end.offset() < activeFile.size()) {
      activeFile.truncate(end.offset());
    }
    activeFile.force(); // Also persists intact records of an unacknowledged append.
    long last = end.sequence() - 1;
    active.advance(end.offset());
    lastSequence = last;
    mark.write(last, state.firstBase(), state.term());
  }

  /// Returns the highest term that has opened this log.
  long term() {
    return mark.state().term();
  }

  void setTerm(long term) throws IOException {
    if (term != mark.state().term()) {
      mark.write(lastSequence, mark.state().firstBase(), term);
      mark.force();
    }
  }

  long lastSequence() {
    return lastSequence;
  }

  long firstBase() {
    return segments.firstKey();
  }

  PChannel pchannel() {
    return pchannel;
  }

  ConcurrentSkipListMap<Long, LogSegment> segments() {
    return segments;
  }

  FileHandle openForRead(LogSegment segment) throws IOException {
    return directory.open(segment.name());
  }

  String pathOf(LogSegment segment) {
    return directory.pathOf(segment.name());
  }

  /// Appends `records` with a single fsync and returns the sequence of the first. On failure none
  /// of them is in the log, and later appends succeed once the disk recovers.
  long append(List<ByteBuffer> records) throws IOException {
    if (needsRepair) {
      repair();
    }
    long bytes = 0;
    for (ByteBuffer record : records) {
      bytes += RecordFrame.bytesOf(record);
    }
    boolean full = active.durableEnd() + bytes > options.segmentBytes();
    if (needsRoll || (full && lastSequence >= active.base())) {
      roll();
    }
    long start = active.durableEnd();
    long firstSequence = lastSequence + 1;
    boolean written = false;
    try {
      long end = write(records, start, firstSequence);
      written = true;
      if (!options.unsafeNoFsync()) {
        activeFile.force();
      }
      publish(records, start, end, firstSequence);
    } catch (IOException | RuntimeException e) {
      needsRepair = true;
      needsRoll |= written; // After a failed fsync the file's cached pages are unreliable.
      repairQuietly(e);
      throw e;
    }
    return firstSequence;
  }

  private void publish(List<ByteBuffer> records, long start, long end, long firstSequence) {
    long offset = start;
    long sequence = firstSequence;
    for (ByteBuffer record : records) {
      active.maybeIndex(sequence++, offset);
      offset += RecordFrame.bytesOf(record);
    }
    active.advance(end);
    lastSequence = sequence - 1;
  }

  /// Records the last durable sequence in the mark without syncing it.
  void refreshMark() throws IOException {
    mark.write(lastSequence, mark.state().firstBase(), mark.state().term());
  }

  /// Writes framed records at the file offset `start`, without fsync, and returns the offset after
  /// them.
  private long write(List<ByteBuffer> records, long start, long firstSequence) throws IOException {
    ByteBuffer out = buffer;
    if (out == null) {
      out = ByteBuffer.allocateDirect(BUFFER_BYTES).order(ByteOrder.LITTLE_ENDIAN);
      buffer = out;
    }
    out.clear();
    long offset = start;
    int index = 0;
    for (ByteBuffer record : records) {
      if (out.remaining() < RecordFrame.HEADER_BYTES) {
        offset = flush(out, offset);
      }
      RecordFrame.putHeader(
          out, offset, active.header().salt(), firstSequence + index, index, record, crc);
      index++;
      offset = copy(record.duplicate(), out, offset);
    }
    return flush(out, offset);
  }

  /// Buffers `payload` in `out`, or writes it directly if it is large and off-heap. Returns the
  /// file offset at which the content of `out` belongs.
  private long copy(ByteBuffer payload, ByteBuffer out, long start) throws IOException {
    long offset = start;
    if (payload.isDirect() && payload.remaining() > out.remaining()) {
      offset = flush(out, offset);
      int length = payload.remaining();
      activeFile.write(payload, offset);
      return offset + length;
    }
    while (payload.hasRemaining()) {
      int count = Math.min(payload.remaining(), out.remaining());
      out.put(out.position(), payload, payload.position(), count);
      out.position(out.position() + count);
      payload.position(payload.position() + count);
      if (!out.hasRemaining()) {
        offset = flush(out, offset);
      }
    }
    return offset;
  }

  private long flush(ByteBuffer out, long offset) throws IOException {
    out.flip();
    int count = out.remaining();
    if (count > 0) {
      activeFile.write(out, offset);
    }
    out.clear();
    return offset + count;
  }

  private void repairQuietly(Exception cause) {
    try {
      repair();
    } catch (IOException | RuntimeException e) {
      cause.addSuppressed(e); // Retried before the next append.
    }
  }

  /// Truncates the bytes that a failed append left after the durable end.
  private void repair() throws IOException {
    activeFile.truncate(active.durableEnd());
    activeFile.force();
    needsRepair = false;
  }

  private void roll() throws IOException {
    if (options.unsafeNoFsync()) {
      activeFile.force(); // Limits data loss to the newest segment.
    }
    refreshMark();
    mark.force();
    long base = lastSequence + 1;
    if (base == active.base()) {
      replaceEmptyActive();
      return;
    }
    LogSegmentHeader header =
        new LogSegmentHeader(
            base, active.base(), active.durableEnd(), salts.getAsInt(), pchannel.name());
    LogSegment next = new LogSegment(header, header.bytes());
    FileHandle nextFile = createSegmentOrDelete(next);
    activeFile.close();
    active.markClosed();
    segments.put(base, next);
    active = next;
    activeFile = nextFile;
    needsRoll = false;
  }

  /// Rewrites an empty segment in place, since a new segment would have the same name.
  private void replaceEmptyActive() throws IOException {
    activeFile.truncate(0);
    activeFile.write(active.header().encode(), 0);
    activeFile.force();
    needsRoll = false;
  }

  private FileHandle createSegmentOrDelete(LogSegment next) throws IOException {
    try {
      return createSegment(directory, next);
    } catch (IOException | RuntimeException e) {
      try {
        directory.delete(next.name());
      } catch (IOException cleanupFailure) {
        e.addSuppressed(cleanupFailure);
      }
      throw e;
    }
  }

  /// Deletes the segments whose records all precede sequence `before`.
  void truncate(long before) throws IOException {
    long first = segments.firstKey();
    for (Map.Entry<Long, LogSegment> segment : segments.entrySet()) {
      if (segment.getKey() <= before) {
        first = segment.getKey();
      }
    }
    if (first == segments.firstKey()) {
      return;
    }
    // Persist the mark first; otherwise recovery would report the deleted segments as missing.
    mark.write(lastSequence, first, mark.state().term());
    mark.force();
    for (LogSegment obsolete : List.copyOf(segments.headMap(first).values())) {
      segments.remove(obsolete.base());
      try {
        directory.delete(obsolete.name());
      } catch (IOException e) {
        segments.put(obsolete.base(), obsolete); // The next truncation must try it again.
        throw e;
      }
    }
    directory.sync();
  }

  void persistMark() throws IOException {
    refreshMark();
    mark.force();
  }

  void checkReaches(long highWater) {
    if (highWater > lastSequence) {
      throw WalErrors.endsBeforeHighWater(pchannel, lastSequence, new MessageId(highWater));
    }
  }

  void close() throws IOException {
    try {
      persistMark();
    } finally {
      mark.close();
      activeFile.close();
    }
  }
}
