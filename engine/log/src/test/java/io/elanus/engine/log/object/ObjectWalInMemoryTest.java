package io.elanus.engine.log.object;

import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;

class ObjectWalInMemoryTest extends ObjectWalContract {
  private final ObjectStore objects = new MemoryObjectStore();

  @Override
  protected ObjectStore objects() {
    return objects;
  }
}
