package io.elanus.engine.log.memory;

import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalBackendContract;

/// Runs the WAL contract against [MemoryWal].
class MemoryWalTest extends WalBackendContract {
  @Override
  protected WalBackend open() {
    return new MemoryWal();
  }
}
