package io.elanus.base.memory;

import io.elanus.base.cancel.Cancellation;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// An arena that reserves from an off-heap [MemoryPool] before it allocates, and spills to mapped
/// temporary files when the pool is full. The kernel can write those pages back and evict them, so
/// they do not count against the budget. Created by [MemoryBudget#arena].
///
/// Segments are zeroed, native and accessible from any thread. Allocation never waits for the pool,
/// but writes to the disk when it spills.
///
/// Thread-safe.
public final class SpillArena implements Arena {
  private static final long MIN_SLAB_BYTES = 128 << 10;
  private static final long MAX_SLAB_BYTES = 32 << 20;

  private final Reservation reservation;
  private final long poolLimitBytes;
  private final MappingBudget mappings;
  private final Path directory;
  private final Cancellation cancellation;

  /// The unused part of the current *slab*, a spill file that small allocations share.
  private MemorySegment slab = MemorySegment.NULL;

  /// Opened on first use, because closing a shared arena waits for every running thread.
  private @Nullable Arena lifetime;

  private boolean closed;
  private long spilledBytes;
  private int spillFiles;

  /// Creates an arena that spills instead of filling its pool beyond `poolLimitBytes`.
  SpillArena(
      Reservation reservation,
      long poolLimitBytes,
      MappingBudget mappings,
      Path directory,
      Cancellation cancellation) {
    this.reservation = reservation;
    this.poolLimitBytes = poolLimitBytes;
    this.mappings = mappings;
    this.directory = directory;
    this.cancellation = cancellation;
  }

  /// Allocates zeroed memory from the pool, or else from a spill file. Without a free mapping, the
  /// whole pool is used.
  ///
  /// @throws io.elanus.base.error.DbException `DISK_LIMIT_EXCEEDED` if neither the pool nor the
  ///   disk has space, `IO_FAILED` if the spill file cannot be written, `MEMORY_LIMIT_EXCEEDED` if
  ///   the pool is full and no mapping is left
  @Override
  public synchronized MemorySegment allocate(long byteSize, long byteAlignment) {
    if (byteSize == 0
        || (byteSize <= poolLimitBytes - reservation.pool().reservedBytes()
            && reservation.tryGrow(byteSize))) {
      return lifetime().allocate(byteSize, byteAlignment);
    }
    if (padding(slab, byteAlignment) + byteSize > slab.byteSize()) {
      if (!mappings.tryAcquire()) {
        if (!reservation.tryGrow(byteSize)) {
          throw mappings.exhausted(reservation.purpose());
        }
        return lifetime().allocate(byteSize, byteAlignment);
      }
      // Slabs grow with the arena: small arenas stay cheap and large ones need few mappings.
      long slabBytes = Math.clamp(spilledBytes, MIN_SLAB_BYTES, MAX_SLAB_BYTES);
      if (byteSize + byteAlignment > slabBytes / 2) {
        MemorySegment dedicated = map(byteSize + byteAlignment);
        return dedicated.asSlice(padding(dedicated, byteAlignment), byteSize);
      }
      slab = map(slabBytes);
    }
    long offset = padding(slab, byteAlignment);
    MemorySegment allocated = slab.asSlice(offset, byteSize);
    slab = slab.asSlice(offset + byteSize);
    return allocated;
  }

  @SuppressWarnings("MustBeClosedChecker") // Closed by close().
  private synchronized Arena lifetime() {
    if (closed && lifetime == null) {
      throw new IllegalStateException(reservation.purpose() + " has ended");
    }
    if (lifetime == null) {
      lifetime = Arena.ofShared();
    }
    return lifetime;
  }

  /// Returns the distance from the start of `segment` to the next multiple of `alignment`, which
  /// must be a power of two.
  private static long padding(MemorySegment segment, long alignment) {
    return -segment.address() & (alignment - 1);
  }

  /// Maps a spill file with a mapping that the caller has acquired.
  private MemorySegment map(long sizeBytes) {
    try {
      MemorySegment mapped =
          SpillFiles.map(directory, sizeBytes, lifetime(), reservation.purpose(), cancellation);
      spilledBytes += sizeBytes;
      spillFiles++;
      return mapped;
    } catch (RuntimeException e) {
      mappings.release(1);
      throw e;
    }
  }

  /// Returns the bytes that this arena holds in its pool.
  public long reservedBytes() {
    return reservation.bytes();
  }

  @Override
  public MemorySegment.Scope scope() {
    return lifetime().scope();
  }

  /// Frees all segments, their reservation and their disk space. Idempotent.
  @Override
  public void close() {
    synchronized (this) {
      if (!closed && lifetime != null) {
        lifetime.close();
        mappings.release(spillFiles);
      }
      closed = true;
    }
    reservation.close();
  }
}
