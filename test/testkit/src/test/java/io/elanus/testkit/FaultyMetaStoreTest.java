package io.elanus.testkit;

import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.embedded.MemoryMetaStore;

class FaultyMetaStoreTest extends MetaStoreContract {
  @Override
  protected MetaStore open() {
    return new FaultyMetaStore(new MemoryMetaStore(threads.clock(), threads.timers()));
  }
}
