package io.elanus.role.coord.context;

import io.elanus.engine.storage.meta.Delete;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import java.util.ArrayList;
import java.util.List;

/// Cuts a change into transactions that every metadata store takes: etcd's default is 128
/// operations and 1.5 MB.
///
/// Confined to the caller.
final class TxnParts {
  private static final int MAX_OPERATIONS = 100;

  private final List<Txn> parts = new ArrayList<>();
  private final List<Put> puts = new ArrayList<>();
  private final List<Delete> deletes = new ArrayList<>();
  private long bytes;

  private TxnParts() {}

  /// The puts of `ahead`, its deletes, and `last` as a whole, in this order.
  static List<Txn> of(Txn ahead, Txn last) {
    TxnParts all = new TxnParts();
    ahead.puts().forEach(put -> all.add(List.of(put), List.of()));
    ahead.deletes().forEach(delete -> all.add(List.of(), List.of(delete)));
    all.add(last.puts(), last.deletes());
    all.cut();
    return all.parts;
  }

  private void add(List<Put> morePuts, List<Delete> moreDeletes) {
    int operations = puts.size() + deletes.size();
    long more = morePuts.stream().mapToLong(put -> put.value().length).sum();
    if (operations > 0
        && (operations + morePuts.size() + moreDeletes.size() > MAX_OPERATIONS
            || bytes + more > FencedStore.MAX_VALUE_BYTES)) {
      cut();
    }
    puts.addAll(morePuts);
    deletes.addAll(moreDeletes);
    bytes += more;
  }

  private void cut() {
    parts.add(new Txn(List.of(), puts, deletes));
    puts.clear();
    deletes.clear();
    bytes = 0;
  }
}
