package io.elanus.engine.log.embedded;

import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/// The contract on a real disk with ordinary segments.
class EmbeddedWalTest extends PersistentWalBackendContract {
  @TempDir Path directory;

  @Override
  protected WalBackend open() {
    return new EmbeddedWal(directory.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT);
  }
}
