package io.elanus.engine.log.embedded;

import io.elanus.engine.log.PersistentWalBackendContract;
import io.elanus.engine.log.WalBackend;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;

/// Runs the WAL contract on the local file system with default options.
class EmbeddedWalTest extends PersistentWalBackendContract {
  @TempDir Path directory;

  @Override
  protected WalBackend open() {
    return new EmbeddedWal(directory.resolve("wal"), threads, EmbeddedWalOptions.DEFAULT);
  }
}
