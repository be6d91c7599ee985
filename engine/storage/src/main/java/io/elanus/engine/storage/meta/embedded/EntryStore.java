package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// The key-value storage beneath a [TxnCommitter].
interface EntryStore {
  /// Returns the entry for `key`, or null if there is none.
  @Nullable KeyValue get(String key);

  /// Returns at most `limit` entries of `range` in key order.
  List<KeyValue> range(KeyRange range, int limit);

  /// Atomically persists `changes` and the new store revision.
  void write(SortedMap<String, CommitGroup.Change> changes, long revision);

  /// Makes the store writable again after a failed [#write], which may or may not have been
  /// applied. May be repeated if it fails.
  default void reopen() {}
}
