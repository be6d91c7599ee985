package io.elanus.testkit;

import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import org.junit.jupiter.api.Test;

class MemoryObjectStoreTest extends ObjectStoreContract {
  @Override
  protected ObjectStore open() {
    return new MemoryObjectStore();
  }

  @Test
  void keyIsAnObjectOrAFolderNeverBoth() {
    assertKeyIsNeverBothObjectAndDirectory();
  }
}
