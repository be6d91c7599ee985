package io.elanus.server.node;

import io.elanus.engine.log.WalBackend;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.file.Path;
import java.util.Optional;

/// Where a process gets its storage engines from. Each is asked for only when a role of the process
/// needs it: a proxy needs no log and no objects, and no right to reach them.
///
/// Thread-safe: asked on one thread, the engines may be used from any.
public interface EngineSource extends AutoCloseable {
  MetaStore meta();

  WalBackend wal();

  ObjectStore objects();

  /// Returns the local directory for buffers that exceed the memory budget, if there is one.
  default Optional<Path> spillDirectory() {
    return Optional.empty();
  }

  @Override
  void close();
}
