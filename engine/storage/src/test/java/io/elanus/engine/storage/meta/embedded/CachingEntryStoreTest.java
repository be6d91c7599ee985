package io.elanus.engine.storage.meta.embedded;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.engine.storage.meta.KeyRange;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.LeaseId;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Tests cache hits, eviction and coherence with the underlying store.
class CachingEntryStoreTest {
  private static final class CountingStore implements EntryStore {
    final TreeMap<String, KeyValue> entries = new TreeMap<>();
    int lookups;

    @Override
    public @Nullable KeyValue get(String key) {
      lookups++;
      return entries.get(key);
    }

    @Override
    public List<KeyValue> range(KeyRange range, int limit) {
      return List.of();
    }

    @Override
    public void write(SortedMap<String, CommitGroup.Change> changes, long revision) {
      changes.forEach((key, change) -> {
        KeyValue entry = change.entry();
        if (entry == null) {
          entries.remove(key);
        } else {
          entries.put(key, entry);
        }
      });
    }
  }

  private final CountingStore delegate = new CountingStore();

  private static SortedMap<String, CommitGroup.Change> put(String key, int bytes, long revision) {
    KeyValue entry = new KeyValue(key, new byte[bytes], revision, revision, LeaseId.NONE);
    return new TreeMap<>(Map.of(key, new CommitGroup.Change(entry)));
  }

  @Test
  void servesWrittenEntriesFromCache() {
    CachingEntryStore cache = new CachingEntryStore(delegate, 10_000);
    cache.write(put("a", 100, 1), 1);

    KeyValue found = cache.get("a");

    assertThat(found).isEqualTo(delegate.entries.get("a"));
    assertThat(delegate.lookups).isZero();
  }

  @Test
  void evictsOldestEntriesOverCapacity() {
    // Holds three of the entries, which count about 300 bytes each with their overhead.
    CachingEntryStore cache = new CachingEntryStore(delegate, 1_000);
    for (int i = 0; i < 10; i++) {
      cache.write(put("k" + i, 100, i), i);
    }

    cache.get("k9");
    int afterTheNewest = delegate.lookups;
    cache.get("k0");

    assertThat(afterTheNewest).isZero();
    assertThat(delegate.lookups).isEqualTo(1);
  }

  @Test
  void matchesDelegateUnderRandomWrites() {
    CachingEntryStore cache = new CachingEntryStore(delegate, 3_000);
    Rng rng = new Rng(7);
    for (int i = 0; i < 5_000; i++) {
      String key = "k" + rng.nextInt(20);
      switch (rng.nextInt(3)) {
        case 0 -> cache.write(put(key, rng.nextInt(400), i), i);
        case 1 -> cache.write(new TreeMap<>(Map.of(key, new CommitGroup.Change(null))), i);
        default -> assertThat(cache.get(key)).isEqualTo(delegate.entries.get(key));
      }
    }
  }
}
