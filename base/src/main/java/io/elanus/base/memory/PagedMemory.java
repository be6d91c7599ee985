package io.elanus.base.memory;

import io.elanus.base.memory.PageReader.Batch;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/// A part of an immutable file whose ranges are made readable on demand. To *load* a range is to
/// wait until it is in memory, as a [DiskWait], and to verify the checksums of its blocks unless
/// that has been done before. A reader loads every range before it accesses it.
///
/// Loading does not pin anything: a page that is evicted afterwards is read again by a page fault.
/// All methods that verify throw a `DATA_INTEGRITY` error for a corrupt block, on every attempt.
///
/// Thread-safe.
public final class PagedMemory {
  /// Smaller files are left to the read-ahead of the operating system.
  private static final int MIN_PAGED_BYTES = 128 << 10;

  private final MemorySegment bytes;

  /// The offset of `bytes` in the file, to which `reader` and `checksums` refer.
  private final long base;

  private final @Nullable PageReader reader;

  /// Null once all of `bytes` is verified. A stale read only takes the slower path.
  private @Nullable BlockChecksums checksums;

  PagedMemory(
      MemorySegment bytes,
      long base,
      @Nullable PageReader reader,
      @Nullable BlockChecksums checksums) {
    this.bytes = bytes;
    this.base = base;
    this.reader = reader;
    this.checksums = checksums;
  }

  /// Wraps memory that needs no verification. Unless it is mapped, loading does nothing.
  public static PagedMemory of(MemorySegment bytes) {
    return new PagedMemory(bytes, 0, readerOf(bytes), null);
  }

  /// Wraps the file that `checksums` covers.
  public static PagedMemory of(BlockChecksums checksums) {
    return new PagedMemory(checksums.bytes(), 0, readerOf(checksums.bytes()), checksums);
  }

  private static @Nullable PageReader readerOf(MemorySegment bytes) {
    return bytes.isMapped() && bytes.byteSize() >= MIN_PAGED_BYTES
        ? new PageReader(PageAdvice.SYSTEM, bytes.address(), bytes.byteSize())
        : null;
  }

  /// Returns a part that shares what is known about the file.
  public PagedMemory slice(long offset, long length) {
    return new PagedMemory(bytes.asSlice(offset, length), base + offset, reader, checksums);
  }

  /// Returns the memory without verifying it. Only loaded or verified ranges may be accessed.
  public MemorySegment unverified() {
    return bytes;
  }

  /// Verifies all blocks, which reads those that are not yet verified, and returns the memory.
  public MemorySegment verifyAll() {
    if (checksums != null) {
      for (long done = 0; done < bytes.byteSize(); done += PageReader.MAX_WINDOW_BYTES) {
        verify(done, Math.min(PageReader.MAX_WINDOW_BYTES, bytes.byteSize() - done));
      }
      checksums = null;
    }
    return bytes;
  }

  /// Loads a range unless it is verified. This is the cheapest way to make one value readable, but
  /// leaves evicted pages to page faults.
  public void verify(long offset, long length) {
    BlockChecksums pending = checksums;
    if (pending != null && !pending.isVerified(base + offset, base + offset + length)) {
      loadFirst(pending, offset, length);
    }
  }

  /// Loads a range. Calls for consecutive ranges read ahead.
  public void load(long offset, long length) {
    BlockChecksums pending = checksums;
    if (pending != null && !pending.isVerified(base + offset, base + offset + length)) {
      loadFirst(pending, offset, length);
    } else if (reader != null && length > 0) {
      reader.load(base + offset, base + offset + length, /* isFirstUse= */ false);
    }
  }

  private void loadFirst(BlockChecksums pending, long offset, long length) {
    long from = base + Objects.checkFromToIndex(offset, offset + length, bytes.byteSize());
    if (reader != null) {
      reader.load(pending.roundDown(from), pending.roundUp(from + length), /* isFirstUse= */ true);
    }
    verifyBlocks(pending, from, from + length);
  }

  private void verifyBlocks(BlockChecksums pending, long from, long to) {
    pending.verify(from, to);
    if (pending.isVerified(base, base + bytes.byteSize())) {
      checksums = null;
    }
  }

  /// Loads the first `count` rows in `ids` with one batch of parallel reads. Row `i` is the
  /// `rowBytes` at `i × rowBytes`.
  public void loadRows(int[] ids, int count, long rowBytes) {
    if (count > 0 && reader != null && reader.wantsBatch(ids[0], count, Batch.ROWS)) {
      readRows(ids, count, rowBytes, Batch.ROWS);
    }
    BlockChecksums pending = checksums;
    for (int i = 0; pending != null && i < count; i++) {
      long from = base + ids[i] * rowBytes;
      if (!pending.isVerified(from, from + rowBytes)) {
        verifyBlocks(pending, from, from + rowBytes);
      }
    }
  }

  /// Starts the reads of a later [#loadRows] without waiting for them.
  public void prefetchRows(int[] ids, int count, long rowBytes) {
    if (count > 0 && reader != null && reader.wantsBatch(ids[0], count, Batch.PREFETCH)) {
      readRows(ids, count, rowBytes, Batch.PREFETCH);
    }
  }

  private void readRows(int[] ids, int count, long rowBytes, Batch kind) {
    read(count, i -> ids[i] * rowBytes, i -> (ids[i] + 1L) * rowBytes, kind);
  }

  /// Starts reading the ranges `[from(i), to(i))` for all `i < count` without waiting for them.
  /// They must still be loaded.
  public void prefetch(int count, IntToLongFunction from, IntToLongFunction to) {
    if (count > 0
        && reader != null
        && reader.wantsBatch(from.applyAsLong(0), count, Batch.PREFETCH)) {
      read(count, from, to, Batch.PREFETCH);
    }
  }

  /// Loads the ranges `[from(i), to(i))` for all `i < count` with one batch of parallel reads.
  public void loadRanges(int count, IntToLongFunction from, IntToLongFunction to) {
    if (count > 0
        && reader != null
        && reader.wantsBatch(from.applyAsLong(0), count, Batch.RANGES)) {
      read(count, from, to, Batch.RANGES);
    }
    for (int i = 0; checksums != null && i < count; i++) {
      verify(from.applyAsLong(i), to.applyAsLong(i) - from.applyAsLong(i));
    }
  }

  /// Extends the ranges that are not verified to whole blocks, which their verification reads.
  private void read(int count, IntToLongFunction from, IntToLongFunction to, Batch kind) {
    BlockChecksums pending = checksums;
    IntToLongFunction start = i -> base + from.applyAsLong(i);
    IntToLongFunction end = i -> base + to.applyAsLong(i);
    Objects.requireNonNull(reader)
        .readAll(
            count,
            i ->
                pending == null || pending.isVerified(start.applyAsLong(i), end.applyAsLong(i))
                    ? start.applyAsLong(i)
                    : pending.roundDown(start.applyAsLong(i)),
            i ->
                pending == null || pending.isVerified(start.applyAsLong(i), end.applyAsLong(i))
                    ? end.applyAsLong(i)
                    : pending.roundUp(end.applyAsLong(i)),
            kind);
  }
}
