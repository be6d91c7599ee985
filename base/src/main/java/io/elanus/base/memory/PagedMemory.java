package io.elanus.base.memory;

import io.elanus.base.memory.PageReader.Batch;
import io.elanus.base.memory.RemoteMemory.Use;
import java.lang.foreign.MemorySegment;
import java.util.Objects;
import java.util.function.IntToLongFunction;
import org.jspecify.annotations.Nullable;

/// A part of an immutable file whose ranges are made readable on demand. To *load* a range is to
/// wait until it is in memory, as a [DiskWait], and to verify the checksums of its blocks unless
/// that has been done before. A reader loads every range before it accesses it.
///
/// A page of a local file that is evicted afterwards is read again by a page fault. If the file is
/// a [RemoteMemory], loading also fetches the range, which then stays readable only until the
/// current read ends, unless a method promises more. It can fail with a retriable `IO_FAILED`.
///
/// All methods that verify throw a `DATA_INTEGRITY` error for a corrupt block, on every attempt.
///
/// Thread-safe.
public final class PagedMemory {
  /// Smaller files are left to the read-ahead of the operating system.
  private static final int MIN_PAGED_BYTES = 128 << 10;

  private static final int WINDOW_BYTES = PageReader.MAX_WINDOW_BYTES;

  /// Memory turns [cold][#isCold] or back when the samples of one kind lead by this many. The gap
  /// keeps it from changing often if about half of the rows are resident.
  static final int MAX_MISS_LEAD = 32;

  private final MemorySegment bytes;

  /// The offset of `bytes` in the file, to which `reader` and `checksums` refer.
  private final long base;

  private final @Nullable PageReader reader;
  private final @Nullable RemoteReader remote;

  /// Null once all of `bytes` is verified. A stale read only takes the slower path.
  private @Nullable BlockChecksums checksums;

  /// Equal to `remote` until all of `bytes` is retained. A stale read is as harmless.
  private @Nullable RemoteReader unretained;

  /// The sampled misses less the sampled hits, from 0 to [#MAX_MISS_LEAD]. Like `isCold`, it is
  /// only a hint, and is updated without synchronization.
  private int missLead;

  private boolean isCold;

  PagedMemory(
      MemorySegment bytes,
      long base,
      @Nullable PageReader reader,
      @Nullable BlockChecksums checksums) {
    this(bytes, base, reader, checksums, RemoteReader.of(bytes));
  }

  private PagedMemory(
      MemorySegment bytes,
      long base,
      @Nullable PageReader reader,
      @Nullable BlockChecksums checksums,
      @Nullable RemoteReader remote) {
    this.bytes = bytes;
    this.base = base;
    this.reader = reader;
    this.checksums = checksums;
    this.remote = remote;
    this.unretained = remote;
    isCold = remote != null;
    missLead = isCold ? MAX_MISS_LEAD : 0;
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
    MemorySegment part = bytes.asSlice(offset, length);
    RemoteReader source = remote == null ? null : remote.slice(offset, length);
    PagedMemory slice = new PagedMemory(part, base + offset, reader, checksums, source);
    if (unretained == null) {
      slice.unretained = null;
    }
    return slice;
  }

  /// Returns the memory without verifying it. Only loaded or verified ranges may be accessed.
  public MemorySegment unverified() {
    return bytes;
  }

  /// Returns whether loading can wait for a remote store.
  public boolean isRemote() {
    return unretained != null;
  }

  /// Returns whether scattered reads are likely to find their pages in memory, judging by the
  /// recent ones.
  public boolean isWarm() {
    return !isRemote() && (reader == null || reader.isWarm());
  }

  /// Returns whether most rows of the recent [prefetches][#prefetchRows] had to be read from a disk
  /// or a remote store. Remote memory starts cold. A few misses suffice to end [#isWarm], so memory
  /// can be neither.
  public boolean isCold() {
    return isCold;
  }

  /// Returns whether loading a range would start a request to a remote store.
  public boolean needsFetch(long offset, long length) {
    RemoteReader source = unretained;
    return source != null && !source.isRequested(offset, offset + length);
  }

  /// Verifies all blocks, which reads those that are not yet verified, and returns the memory. It
  /// is readable in this and all later reads.
  public MemorySegment verifyAll() {
    if (checksums != null || unretained != null) {
      loadAll(unretained, Use.RETAIN);
      unretained = null;
    }
    return bytes;
  }

  /// Like [#verifyAll], but the memory is also readable outside of reads, and is never evicted from
  /// the local disk. Meant for metadata.
  public MemorySegment hold() {
    loadAll(remote, Use.HOLD);
    unretained = null;
    return bytes;
  }

  /// Like [#verifyAll], but makes nothing readable, so the file can be larger than the cache.
  public void warmUp() {
    loadAll(unretained, Use.BORROW);
  }

  private void loadAll(@Nullable RemoteReader source, Use use) {
    for (long done = 0; done < bytes.byteSize(); done += WINDOW_BYTES) {
      long length = Math.min(WINDOW_BYTES, bytes.byteSize() - done);
      loadRange(source, done, length, use, /* isProbed= */ false);
    }
    checksums = null;
  }

  /// Copies all bytes to the start of `target`.
  public void copyTo(MemorySegment target) {
    for (long done = 0; done < bytes.byteSize(); done += WINDOW_BYTES) {
      long length = Math.min(WINDOW_BYTES, bytes.byteSize() - done);
      long stamp;
      do {
        stamp = borrow(done, length);
        MemorySegment.copy(bytes, done, target, done, length);
      } while (!isIntact(stamp));
    }
  }

  /// Makes the next load fetch the memory again if it is remote, and returns whether it is.
  public boolean invalidate() {
    if (remote != null) {
      remote.invalidate(0, bytes.byteSize());
    }
    return remote != null;
  }

  /// Loads a range unless it is verified. This is the cheapest way to make one value readable, but
  /// leaves evicted pages to page faults.
  public void verify(long offset, long length) {
    RemoteReader source = unretained;
    if (checksums != null
        || (source != null && !source.isLoaded(offset, offset + length, Use.READ))) {
      loadRange(source, offset, length, Use.READ, /* isProbed= */ false);
    }
  }

  /// Loads a range. Calls for consecutive ranges read ahead.
  public void load(long offset, long length) {
    loadRange(unretained, offset, length, Use.READ, /* isProbed= */ true);
  }

  /// Like [#load] for a step of a scan, but the range can be evicted at any time, so that a scan
  /// can be larger than the cache. The caller must tolerate arbitrary bytes, and repeat the step
  /// unless the result [is intact][#isIntact] afterwards.
  public long borrow(long offset, long length) {
    return loadRange(remote, offset, length, Use.BORROW, /* isProbed= */ true);
  }

  /// Returns whether nothing has been evicted since a method that borrows returned `stamp`.
  public boolean isIntact(long stamp) {
    return remote == null || remote.isIntact(stamp);
  }

  private long loadRange(
      @Nullable RemoteReader source, long offset, long length, Use use, boolean isProbed) {
    BlockChecksums pending = checksums;
    long from = base + offset;
    long to = from + length;
    if (pending != null && !pending.isVerified(from, to)) {
      return loadFirst(pending, source, offset, length, use);
    }
    if (isProbed && reader != null && length > 0) {
      reader.load(from, to, /* isFirstUse= */ false);
    }
    return source == null ? 0 : source.load(offset, offset + length, use, use != Use.READ);
  }

  private long loadFirst(
      BlockChecksums pending, @Nullable RemoteReader source, long offset, long length, Use use) {
    long from = base + Objects.checkFromToIndex(offset, offset + length, bytes.byteSize());
    long start = pending.roundDown(from);
    long end = pending.roundUp(from + length);
    if (reader != null) {
      reader.load(start, end, /* isFirstUse= */ true);
    }
    long stamp = source == null ? 0 : source.load(start - base, end - base, use, use != Use.READ);
    verifyBlocks(pending, from, from + length);
    return stamp;
  }

  private void verifyBlocks(BlockChecksums pending, long from, long to) {
    // A borrowed block may have been evicted, and a fetched one damaged on its way.
    for (int attempt = 0; remote != null && attempt < 2 && !pending.matches(from, to); attempt++) {
      long start = pending.roundDown(from) - base;
      long end = pending.roundUp(to) - base;
      if (attempt > 0) {
        remote.invalidate(start, end);
      }
      remote.load(start, end, Use.READ, /* isScan= */ false);
    }
    pending.verify(from, to);
    if (pending.isVerified(base, base + bytes.byteSize())) {
      checksums = null;
    }
  }

  /// Loads the first `count` rows in `ids` with one batch of parallel reads. Row `i` is the
  /// `rowBytes` at `i × rowBytes`.
  public void loadRows(int[] ids, int count, long rowBytes) {
    loadRows(unretained, ids, count, rowBytes, Use.READ);
  }

  /// Combines [#loadRows] and [#borrow].
  public long borrowRows(int[] ids, int count, long rowBytes) {
    RemoteReader source = unretained;
    long stamp = loadRows(source, ids, count, rowBytes, Use.BORROW);
    return source == null && remote != null ? remote.stamp() : stamp;
  }

  private long loadRows(
      @Nullable RemoteReader source, int[] ids, int count, long rowBytes, Use use) {
    if (count > 0 && reader != null && reader.wantsBatch(ids[0], count, Batch.ROWS)) {
      read(count, i -> ids[i] * rowBytes, i -> (ids[i] + 1L) * rowBytes, Batch.ROWS);
    }
    long stamp =
        source == null
            ? 0
            : fetch(source, count, i -> ids[i] * rowBytes, i -> (ids[i] + 1L) * rowBytes, use);
    BlockChecksums pending = checksums;
    for (int i = 0; pending != null && i < count; i++) {
      long from = base + ids[i] * rowBytes;
      if (!pending.isVerified(from, from + rowBytes)) {
        verifyBlocks(pending, from, from + rowBytes);
      }
    }
    return stamp;
  }

  /// Starts the reads of a later [#loadRows] without waiting for them.
  public void prefetchRows(int[] ids, int count, long rowBytes) {
    if (count > 0) {
      sampleResidency(ids[count - 1] * rowBytes, rowBytes);
    }
    RemoteReader source = unretained;
    if (source != null) {
      source.prefetchIfCheaperThan(count);
    }
    prefetch(count, i -> ids[i] * rowBytes, i -> (ids[i] + 1L) * rowBytes);
  }

  private void sampleResidency(long offset, long length) {
    boolean isMiss =
        needsFetch(offset, length)
            || (reader != null && !reader.isResident(base + offset, base + offset + length));
    int lead = missLead + (isMiss ? 1 : -1);
    if (lead >= 0 && lead <= MAX_MISS_LEAD) {
      missLead = lead;
      isCold = isCold ? lead > 0 : lead == MAX_MISS_LEAD;
    }
  }

  /// Starts reading the ranges `[from(i), to(i))` for all `i < count` without waiting for them.
  /// They must still be loaded.
  public void prefetch(int count, IntToLongFunction from, IntToLongFunction to) {
    RemoteReader source = unretained;
    if (source != null) {
      source.prefetchAll(count, startOf(from, to), endOf(from, to));
    }
    if (count > 0
        && reader != null
        && reader.wantsBatch(from.applyAsLong(0), count, Batch.PREFETCH)) {
      read(count, from, to, Batch.PREFETCH);
    }
  }

  /// Starts fetching the beginning of remote memory that is about to be loaded whole.
  public void prefetchStart() {
    RemoteReader source = unretained;
    if (source != null) {
      source.prefetchStart();
    }
  }

  /// Loads the ranges `[from(i), to(i))` for all `i < count` with one batch of parallel reads.
  public void loadRanges(int count, IntToLongFunction from, IntToLongFunction to) {
    if (count > 0
        && reader != null
        && reader.wantsBatch(from.applyAsLong(0), count, Batch.RANGES)) {
      read(count, from, to, Batch.RANGES);
    }
    RemoteReader source = unretained;
    if (source != null) {
      fetch(source, count, from, to, Use.READ);
    }
    for (int i = 0; checksums != null && i < count; i++) {
      verify(from.applyAsLong(i), to.applyAsLong(i) - from.applyAsLong(i));
    }
  }

  private long fetch(
      RemoteReader source, int count, IntToLongFunction from, IntToLongFunction to, Use use) {
    return source.loadAll(count, startOf(from, to), endOf(from, to), use);
  }

  private void read(int count, IntToLongFunction from, IntToLongFunction to, Batch kind) {
    IntToLongFunction start = startOf(from, to);
    IntToLongFunction end = endOf(from, to);
    Objects.requireNonNull(reader)
        .readAll(count, i -> base + start.applyAsLong(i), i -> base + end.applyAsLong(i), kind);
  }

  /// Extends the ranges that are not verified to whole blocks, which their verification reads.
  private IntToLongFunction startOf(IntToLongFunction from, IntToLongFunction to) {
    BlockChecksums pending = checksums;
    return pending == null
        ? from
        : i ->
            pending.isVerified(base + from.applyAsLong(i), base + to.applyAsLong(i))
                ? from.applyAsLong(i)
                : pending.roundDown(base + from.applyAsLong(i)) - base;
  }

  private IntToLongFunction endOf(IntToLongFunction from, IntToLongFunction to) {
    BlockChecksums pending = checksums;
    return pending == null
        ? to
        : i ->
            pending.isVerified(base + from.applyAsLong(i), base + to.applyAsLong(i))
                ? to.applyAsLong(i)
                : pending.roundUp(base + to.applyAsLong(i)) - base;
  }
}
