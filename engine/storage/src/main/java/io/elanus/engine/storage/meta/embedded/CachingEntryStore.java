package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// A write-through LRU cache for an [EntryStore]. Transactions mostly touch recently written keys,
/// and each RocksDB lookup costs a JNI call. The cache is never stale because all writes pass
/// through it.
///
/// Confined to the commit thread.
final class CachingEntryStore implements EntryStore {
  /// Large enough to retain the broadcaster's tombstones, which are deleted thousands of writes
  /// later.
  static final long MAX_BYTES = 8 << 20;

  /// Larger values are not cached because they would evict many small ones.
  private static final int MAX_VALUE_BYTES = 16 << 10;

  /// Estimated size of an entry's object headers and map node.
  private static final long ENTRY_OVERHEAD_BYTES = 200;

  private final EntryStore delegate;
  private final LinkedHashMap<String, KeyValue> entries =
      new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private final long maxBytes;
  private long sizeBytes;

  CachingEntryStore(EntryStore delegate, long maxBytes) {
    this.delegate = delegate;
    this.maxBytes = maxBytes;
  }

  @Override
  public @Nullable KeyValue get(String key) {
    KeyValue cached = entries.get(key);
    if (cached == null) {
      cached = delegate.get(key);
      if (cached != null) {
        cache(cached);
      }
    }
    return cached;
  }

  @Override
  public List<KeyValue> range(KeyRange range, int limit) {
    return delegate.range(range, limit);
  }

  @Override
  public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
    delegate.write(changes, revision);
    changes.forEach((key, change) -> {
      invalidate(key);
      KeyValue entry = change.entry();
      if (entry != null) {
        cache(entry);
      }
    });
  }

  /// The cache stays valid, because the failed write is repeated before any further read.
  @Override
  public void reopen() {
    delegate.reopen();
  }

  private void invalidate(String key) {
    KeyValue before = entries.remove(key);
    sizeBytes -= before == null ? 0 : sizeOf(before);
  }

  private void cache(KeyValue entry) {
    if (entry.value().length > MAX_VALUE_BYTES) {
      return;
    }
    entries.put(entry.key(), entry);
    sizeBytes += sizeOf(entry);
    Iterator<KeyValue> oldest = entries.values().iterator();
    while (sizeBytes > maxBytes) {
      sizeBytes -= sizeOf(oldest.next());
      oldest.remove();
    }
  }

  private static long sizeOf(KeyValue entry) {
    return ENTRY_OVERHEAD_BYTES + entry.key().length() + entry.value().length;
  }
}
