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

class CachingEntryStoreTest {
  private static final class Engine implements EntryStore {
    final TreeMap<String, KeyValue> entries = new TreeMap<>();
    int lookUps;

    @Override
    public @Nullable KeyValue get(String key) {
      lookUps++;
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

  private final Engine engine = new Engine();

  private static SortedMap<String, CommitGroup.Change> put(String key, int bytes, long revision) {
    KeyValue entry = new KeyValue(key, new byte[bytes], revision, revision, LeaseId.NONE);
    return new TreeMap<>(Map.of(key, new CommitGroup.Change(entry)));
  }

  @Test
  void whatWasWrittenIsNotLookedUpInTheEngine() {
    CachingEntryStore recent = new CachingEntryStore(engine, 10_000);
    recent.write(put("a", 100, 1), 1);

    KeyValue found = recent.get("a");

    assertThat(found).isEqualTo(engine.entries.get("a"));
    assertThat(engine.lookUps).isZero();
  }

  @Test
  void oldOnesAreForgottenBeyondTheBound() {
    CachingEntryStore recent = new CachingEntryStore(engine, 1_000);
    for (int i = 0; i < 10; i++) {
      recent.write(put("k" + i, 100, i), i);
    }

    recent.get("k9");
    int afterTheNewest = engine.lookUps;
    recent.get("k0");

    assertThat(afterTheNewest).isZero();
    assertThat(engine.lookUps).isEqualTo(1);
  }

  @Test
  void agreesWithTheEngineWhateverIsWritten() {
    CachingEntryStore recent = new CachingEntryStore(engine, 3_000);
    Rng rng = new Rng(7);
    for (int i = 0; i < 5_000; i++) {
      String key = "k" + rng.nextInt(20);
      switch (rng.nextInt(3)) {
        case 0 -> recent.write(put(key, rng.nextInt(400), i), i);
        case 1 -> recent.write(new TreeMap<>(Map.of(key, new CommitGroup.Change(null))), i);
        default -> assertThat(recent.get(key)).isEqualTo(engine.entries.get(key));
      }
    }
  }
}
