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
  private static final int LARGEST_VALUE = 16 << 10;

  /// Objects and table around an entry.
  private static final long OVERHEAD = 200;

  private final EntryStore backing;
  private final LinkedHashMap<String, KeyValue> entries = new LinkedHashMap<>(16, 0.75f, true);
  private final long maxBytes;
  private long size;

  CachingEntryStore(EntryStore backing, long maxBytes) {
    this.backing = backing;
    this.maxBytes = maxBytes;
  }

  @Override
  public @Nullable KeyValue get(String key) {
    KeyValue known = entries.get(key);
    if (known == null) {
      known = backing.get(key);
      if (known != null) {
        keep(known);
      }
    }
    return known;
  }

  @Override
  public List<KeyValue> range(KeyRange range, int limit) {
    return backing.range(range, limit);
  }

  @Override
  public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
    backing.write(changes, revision);
    changes.forEach((key, change) -> {
      forget(key);
      KeyValue entry = change.entry();
      if (entry != null) {
        keep(entry);
      }
    });
  }

  private void forget(String key) {
    KeyValue before = entries.remove(key);
    size -= before == null ? 0 : sizeOf(before);
  }

  private void keep(KeyValue entry) {
    if (entry.value().length > LARGEST_VALUE) {
      return;
    }
    entries.put(entry.key(), entry);
    size += sizeOf(entry);
    Iterator<KeyValue> oldest = entries.values().iterator();
    while (size > maxBytes) {
      size -= sizeOf(oldest.next());
      oldest.remove();
    }
  }

  private static long sizeOf(KeyValue entry) {
    return OVERHEAD + entry.key().length() + entry.value().length;
  }
}
