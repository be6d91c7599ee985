package io.elanus.role.coord.broadcast;

import io.elanus.base.id.VChannel;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import java.util.List;
import java.util.function.Predicate;

/// Lets unfinished broadcasts complete after a part of the WAL has been given up.
public final class LostCopies {
  private LostCopies() {}

  /// Makes the next coordinator append again the copies on the VChannels that `isLost` accepts. No
  /// consumer would ever acknowledge the originals, and their shards have been reset to the
  /// catalog, which lacks even an acknowledged one. Blocks, and no coordinator may be active.
  public static void markUnappended(MetaStore meta, Predicate<VChannel> isLost) {
    for (KeyValue entry : meta.range(KeyRange.prefix(BroadcastTaskCodec.PREFIX)).join().entries()) {
      if (BroadcastTaskCodec.decode(entry) instanceof BroadcastTaskCodec.Unfinished(var task)) {
        List<BroadcastTask.Copy> copies =
            task.copies().stream()
                .map(copy ->
                    !(copy.acked && copy.vchannel.isControlChannel()) && isLost.test(copy.vchannel)
                        ? new BroadcastTask.Copy(copy.vchannel)
                        : copy)
                .toList();
        BroadcastTask changed = new BroadcastTask(task.state(), task.message(), copies);
        meta.txn(Txn.put(entry.key(), BroadcastTaskCodec.encode(changed, task.state()))).join();
      }
    }
  }
}
