package io.elanus.engine.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// The contract of every `ObjectStore` that still has its data when it is closed and opened again.
public abstract class PersistentObjectStoreContract extends ObjectStoreContract {
  @Test
  void objectsSurviveReopen() {
    store.put("a/b", bytes("1"));

    store.close();
    store = open();

    assertThat(store.get("a/b")).isEqualTo(bytes("1"));
  }
}
