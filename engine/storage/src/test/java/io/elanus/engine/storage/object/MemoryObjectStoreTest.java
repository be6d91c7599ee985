package io.elanus.engine.storage.object;

import org.junit.jupiter.api.Test;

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
