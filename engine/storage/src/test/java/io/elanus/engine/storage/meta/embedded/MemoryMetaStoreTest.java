package io.elanus.engine.storage.meta.embedded;

import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.MetaStoreContract;

/// Runs the store contract against [MemoryMetaStore].
class MemoryMetaStoreTest extends MetaStoreContract {
  @Override
  protected MetaStore open() {
    return new MemoryMetaStore(threads.clock(), threads.timers());
  }
}
