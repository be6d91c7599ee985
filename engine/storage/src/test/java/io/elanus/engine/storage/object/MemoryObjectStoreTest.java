package io.elanus.engine.storage.object;

import org.junit.jupiter.api.Test;

/// Runs the store contract against [MemoryObjectStore].
class MemoryObjectStoreTest extends ObjectStoreContract {
  @Override
  protected ObjectStore open() {
    return new MemoryObjectStore();
  }

  @Test
  void keyIsNeverBothObjectAndDirectory() {
    assertKeyIsNeverBothObjectAndDirectory();
  }
}
