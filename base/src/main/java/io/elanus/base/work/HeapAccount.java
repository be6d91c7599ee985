package io.elanus.base.work;

import io.elanus.base.memory.Reservation;
import java.util.function.LongConsumer;

/// Keeps a reservation in step with the bytes that a [WorkScope] outside any [Execution] uses, with
/// the same allowance and overdraft. It holds nothing once all bytes are released.
///
/// Not thread-safe.
final class HeapAccount implements LongConsumer {
  private final Reservation memory;
  private long usedBytes;
  private long reservedBytes;

  HeapAccount(Reservation memory) {
    this.memory = memory;
  }

  /// Adds `bytes`, which are negative for a release, to the memory in use.
  @Override
  public void accept(long bytes) {
    long total = usedBytes + bytes;
    long missing = total - reservedBytes;
    if (Math.abs(missing) > Execution.ALLOWANCE_BYTES || (total == 0 && missing < 0)) {
      if (missing < 0) {
        memory.shrink(-missing);
      } else if (total <= Execution.OVERDRAFT_BYTES) {
        memory.force(missing);
      } else {
        memory.grow(missing);
      }
      reservedBytes = total;
    }
    usedBytes = total;
  }
}
