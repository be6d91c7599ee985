package io.elanus.testkit;

import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.memory.MemoryWal;

class MemoryWalTest extends WalBackendContract {
  @Override
  protected WalBackend open() {
    return new MemoryWal();
  }
}
