package io.elanus.engine.storage.meta;

import io.elanus.base.error.DbException;
import java.util.ArrayList;
import java.util.List;

/// A conditional transaction on the [MetaStore]. If all `compares` hold, the puts and deletes are
/// applied atomically at one revision; otherwise nothing changes.
///
/// As in etcd, a key cannot be put twice, or both put and deleted; the constructor throws
/// PARAMETER_INVALID. To work on etcd with its default limits, a transaction must not exceed 127
/// puts and deletes, 63 conditions or 1.5 MB.
public record Txn(List<Compare> compares, List<Put> puts, List<Delete> deletes) {
  public Txn {
    compares = List.copyOf(compares);
    puts = List.copyOf(puts);
    deletes = List.copyOf(deletes);
    checkDisjoint(puts, deletes);
  }

  private static void checkDisjoint(List<Put> puts, List<Delete> deletes) {
    List<String> keys = new ArrayList<>(puts.size());
    for (Put put : puts) {
      keys.add(put.key());
    }
    keys.sort(MetaStoreKeys::compare);
    for (int i = 1; i < keys.size(); i++) {
      if (keys.get(i).equals(keys.get(i - 1))) {
        throw DbException.invalid("transaction puts key " + keys.get(i) + " twice");
      }
    }
    for (Delete delete : deletes) {
      for (String key : keys) {
        if (delete.range().contains(key)) {
          throw DbException.invalid("transaction both puts and deletes key " + key);
        }
      }
    }
  }

  public static Builder builder() {
    return new Builder();
  }

  /// Returns a transaction that sets `key` unconditionally.
  public static Txn put(String key, byte[] value) {
    return builder().put(key, value).build();
  }

  /// Returns a transaction that deletes `key` unconditionally.
  public static Txn delete(String key) {
    return builder().delete(key).build();
  }

  /// Builds a transaction. Each `if` method adds the [Compare] of the same name; the order of calls
  /// is irrelevant.
  ///
  /// Not thread-safe.
  public static final class Builder {
    private final List<Compare> compares = new ArrayList<>();
    private final List<Put> puts = new ArrayList<>();
    private final List<Delete> deletes = new ArrayList<>();

    private Builder() {}

    /// Adds a condition that must hold.
    public Builder when(Compare compare) {
      compares.add(compare);
      return this;
    }

    public Builder ifAbsent(String key) {
      return when(new Compare.Absent(key));
    }

    public Builder ifModRevision(String key, long revision) {
      return when(new Compare.ModRevision(key, revision));
    }

    /// Sets `key`, detaching it from any lease. The array is not copied.
    public Builder put(String key, byte[] value) {
      puts.add(new Put(key, value));
      return this;
    }

    /// Sets `key` and attaches it to `lease`. The array is not copied.
    public Builder put(String key, byte[] value, LeaseId lease) {
      puts.add(new Put(key, value, lease));
      return this;
    }

    public Builder delete(String key) {
      deletes.add(Delete.key(key));
      return this;
    }

    /// Deletes all keys that start with `prefix`.
    public Builder deletePrefix(String prefix) {
      deletes.add(Delete.prefix(prefix));
      return this;
    }

    public Builder delete(KeyRange range) {
      deletes.add(new Delete(range));
      return this;
    }

    /// Returns whether no put or delete has been added.
    public boolean isEmpty() {
      return puts.isEmpty() && deletes.isEmpty();
    }

    /// Returns the transaction, or throws PARAMETER_INVALID if a put overlaps another operation.
    public Txn build() {
      return new Txn(compares, puts, deletes);
    }
  }
}
