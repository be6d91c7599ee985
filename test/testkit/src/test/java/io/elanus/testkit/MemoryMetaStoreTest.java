package io.elanus.testkit;

import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;

class MemoryMetaStoreTest extends MetaStoreContract {
  @Override
  protected MetaStore open() {
    return new MemoryMetaStore(threads.clock(), threads.timers());
  }
}
