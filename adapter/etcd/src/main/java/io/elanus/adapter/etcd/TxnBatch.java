package io.elanus.adapter.etcd;

import io.elanus.engine.storage.meta.Compare;
import io.elanus.engine.storage.meta.Delete;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.Put;
import io.elanus.engine.storage.meta.Txn;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.DeleteOption;
import io.etcd.jetcd.options.PutOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Combines independent transactions into one etcd request as nested transactions. etcd evaluates
/// all compares before applying any change and forbids writing a key twice, so a transaction can
/// join only if it neither compares nor writes a key that the batch changes.
///
/// Not thread-safe.
final class TxnBatch {
  /// etcd's default operation limit, which includes the operations of enclosing transactions.
  private static final int MAX_NESTED = 128;

  /// The operation limit for a transaction that is sent alone.
  static final int MAX_OPERATIONS = MAX_NESTED - 1;

  /// Keeps a batch below etcd's 1.5 MB request limit. A single transaction may exceed this value.
  private static final int MAX_BYTES = 1 << 20;

  private final EtcdKeys keys;
  private final List<Txn> txns = new ArrayList<>();
  private final Set<String> puts = new HashSet<>();
  private final List<KeyRange> deletes = new ArrayList<>();
  private long bytes;
  private int maxOperations;

  TxnBatch(EtcdKeys keys) {
    this.keys = keys;
  }

  /// Adds `txn`, or returns false if it does not fit or conflicts with the batch.
  boolean tryAdd(Txn txn) {
    long size = sizeOf(txn);
    int newMaxOperations = Math.max(maxOperations, operations(txn));
    // etcd counts the nested transactions plus the operations of the largest one.
    boolean fits = txns.size() + 1 + newMaxOperations <= MAX_NESTED && bytes + size <= MAX_BYTES;
    if (!txns.isEmpty() && (!fits || conflictsWith(txn))) {
      return false;
    }
    maxOperations = newMaxOperations;
    txns.add(txn);
    bytes += size;
    txn.puts().forEach(put -> puts.add(put.key()));
    txn.deletes().forEach(delete -> deletes.add(delete.range()));
    return true;
  }

  /// Returns an upper bound on etcd's operation count. Each condition needs up to two compares.
  static int operations(Txn txn) {
    return Math.max(2 * txn.compares().size(), txn.puts().size() + txn.deletes().size());
  }

  /// Estimates the encoded size, allowing 64 bytes for the root path and framing of each key.
  private static long sizeOf(Txn txn) {
    long size = 0;
    for (Put put : txn.puts()) {
      size += 64 + put.key().length() + put.value().length;
    }
    for (Compare compare : txn.compares()) {
      size += 64 + compare.key().length();
    }
    // A deleted range has two keys.
    return size + 128L * txn.deletes().size();
  }

  private boolean conflictsWith(Txn txn) {
    for (Compare compare : txn.compares()) {
      if (isChanged(compare.key())) {
        return true;
      }
    }
    for (Put put : txn.puts()) {
      if (isChanged(put.key())) {
        return true;
      }
    }
    for (Delete delete : txn.deletes()) {
      if (puts.stream().anyMatch(delete.range()::contains)) {
        return true;
      }
    }
    return false;
  }

  private boolean isChanged(String key) {
    return puts.contains(key) || deletes.stream().anyMatch(range -> range.contains(key));
  }

  Op[] operations() {
    return txns.stream().map(this::nested).toArray(Op[]::new);
  }

  private Op nested(Txn txn) {
    List<Cmp> compares = new ArrayList<>();
    for (Compare compare : txn.compares()) {
      addTo(compares, compare);
    }
    List<Op> then = new ArrayList<>();
    for (Put put : txn.puts()) {
      PutOption option = PutOption.builder().withLeaseId(put.lease().value()).build();
      then.add(Op.put(keys.encode(put.key()), EtcdKeys.bytes(put.value()), option));
    }
    for (Delete delete : txn.deletes()) {
      DeleteOption option = DeleteOption.builder().withRange(keys.rangeEnd(delete.range())).build();
      then.add(Op.delete(keys.rangeStart(delete.range()), option));
    }
    return Op.txn(compares.toArray(new Cmp[0]), then.toArray(new Op[0]), new Op[0]);
  }

  /// Translates a condition to etcd compares. A missing key has version and revisions 0, so
  /// revision conditions also test for existence.
  private void addTo(List<Cmp> compares, Compare compare) {
    switch (compare) {
      case Compare.Absent(String key) ->
          compares.add(new Cmp(keys.encode(key), Cmp.Op.EQUAL, CmpTarget.version(0)));
      case Compare.ModRevision(String key, long revision) -> {
        compares.add(new Cmp(keys.encode(key), Cmp.Op.GREATER, CmpTarget.version(0)));
        compares.add(new Cmp(keys.encode(key), Cmp.Op.EQUAL, CmpTarget.modRevision(revision)));
      }
      case Compare.Value(String key, byte[] value) ->
          compares.add(
              new Cmp(keys.encode(key), Cmp.Op.EQUAL, CmpTarget.value(EtcdKeys.bytes(value))));
    }
  }
}
