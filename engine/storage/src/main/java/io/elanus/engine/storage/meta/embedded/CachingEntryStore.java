package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/// Remembers the entries that were written or asked for last: a transaction mostly compares and
/// changes what one before it wrote, and each look-up in the engine below costs a native call.
///
/// Holds whatever the engine holds, because every change passes through here. Confined to the
/// committer.
final class CachingEntryStore implements EntryStore {
  /// Enough for the tombstones of the broadcaster, which are deleted some thousands later.
  static final long MAX_BYTES = 8 << 20;

  /// A larger value would push out many small ones.
  private static final int MAX_VALUE_BYTES = 16 << 10;

  /// Objects and table around an entry.
  private static final long ENTRY_OVERHEAD_BYTES = 200;

  private final EntryStore delegate;
  private final LinkedHashMap<String, KeyValue> entries = new LinkedHashMap<>(16, 0.75f, true);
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
