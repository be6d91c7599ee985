package io.elanus.role.streaming.memory;

import io.elanus.base.memory.Reservation;
import io.elanus.base.work.FairKey;
import io.elanus.base.work.FairQueue;

/// Limits the memory for the receipts of idempotent writes on all channels of a node. Beyond the
/// limit, the owner that holds the most loses its oldest receipt, on whichever channel that is.
///
/// Callers hold this object's monitor, which also guards the channels' windows.
public final class ReceiptMemory {
  /// A receipt in the window of a channel.
  public interface Receipt {
    FairKey owner();

    long heapBytes();

    /// Removes the receipt from its window, which then calls [ReceiptMemory#remove].
    void evict();
  }

  private final Reservation memory;
  private final FairQueue<Receipt> receipts = new FairQueue<>(Receipt::heapBytes);

  /// Creates an instance that may fill half of the guaranteed share of the pool of `memory`.
  public ReceiptMemory(Reservation memory) {
    this.memory = memory;
  }

  /// Reserves the memory of `receipt`, and evicts receipts while the limit is exceeded.
  public void add(Receipt receipt) {
    receipts.add(receipt.owner(), receipt);
    memory.force(receipt.heapBytes());
    while (receipts.weight() > memory.pool().guaranteedBytes() / 2) {
      receipts.pollLargest().evict();
    }
  }

  /// Releases the memory of `receipt`. Must be called exactly once for each [#add].
  public void remove(Receipt receipt) {
    receipts.remove(receipt.owner(), receipt);
    memory.shrink(receipt.heapBytes());
  }
}
