package io.elanus.engine.log.embedded;

import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import io.elanus.testkit.FaultyDirectory;

/// The contract with segments of a few records, on the faulty disk at its best behaviour.
class EmbeddedWalSmallSegmentsTest extends PersistentWalBackendContract {
  private final FaultyDirectory files = new FaultyDirectory();

  @Override
  protected WalBackend open() {
    return new EmbeddedWal(files, threads, EmbeddedWalOptions.DEFAULT.withSegmentBytes(300));
  }
}
