package io.elanus.engine.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Extends the contract for object stores that retain their data when reopened.
public abstract class PersistentObjectStoreContract extends ObjectStoreContract {
  @Test
  void objectsSurviveReopen() {
    store.put("a/b", bytes("1"));

    store.close();
    store = open();

    assertThat(store.get("a/b")).isEqualTo(bytes("1"));
  }
}
