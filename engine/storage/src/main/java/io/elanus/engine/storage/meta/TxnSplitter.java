package io.elanus.engine.storage.meta;

import java.util.ArrayList;
import java.util.List;

/// Splits a change into transactions within etcd's default limits of 128 operations and 1.5 MiB.
///
/// Not thread-safe.
public final class TxnSplitter {
  private static final int MAX_OPERATIONS = 100;
  private static final int MAX_BYTES = 1 << 20;

  private final List<Txn> txns = new ArrayList<>();
  private final List<Put> puts = new ArrayList<>();
  private final List<Delete> deletes = new ArrayList<>();
  private long bytes;

  private TxnSplitter() {}

  /// Returns transactions with the puts of `bulk`, then its deletes, then `last`, which is never
  /// split.
  public static List<Txn> split(Txn bulk, Txn last) {
    TxnSplitter splitter = new TxnSplitter();
    bulk.puts().forEach(put -> splitter.add(List.of(put), List.of()));
    bulk.deletes().forEach(delete -> splitter.add(List.of(), List.of(delete)));
    splitter.add(last.puts(), last.deletes());
    splitter.finishTxn();
    return splitter.txns;
  }

  private void add(List<Put> morePuts, List<Delete> moreDeletes) {
    int operations = puts.size() + deletes.size();
    long addedBytes = morePuts.stream().mapToLong(put -> put.value().length).sum();
    if (operations > 0
        && (operations + morePuts.size() + moreDeletes.size() > MAX_OPERATIONS
            || bytes + addedBytes > MAX_BYTES)) {
      finishTxn();
    }
    puts.addAll(morePuts);
    deletes.addAll(moreDeletes);
    bytes += addedBytes;
  }

  private void finishTxn() {
    txns.add(new Txn(List.of(), puts, deletes));
    puts.clear();
    deletes.clear();
    bytes = 0;
  }
}
