package io.elanus.engine.log.embedded;

import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import io.elanus.testkit.FaultyDirectory;

/// Runs the WAL contract on a fault-free simulated disk, with segments that roll every few records.
class EmbeddedWalSmallSegmentsTest extends PersistentWalBackendContract {
  private final FaultyDirectory files = new FaultyDirectory();

  @Override
  protected WalBackend open() {
    return new EmbeddedWal(files, threads, EmbeddedWalOptions.DEFAULT.withSegmentBytes(300));
  }
}
