package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// What a [TxnCommitter] keeps its entries in.
interface EntryStore {
  @Nullable KeyValue get(String key);

  /// Entries of `range` in key order, at most `limit`.
  List<KeyValue> range(KeyRange range, int limit);

  /// Makes all changes and the revision durable, at once or not at all.
  void write(SortedMap<String, CommitGroup.Change> changes, long revision);
}
