package io.elanus.sim;

import io.elanus.base.id.PChannel;
import io.elanus.engine.log.WalBackend;
import io.elanus.engine.log.WalLog;
import io.elanus.engine.log.memory.MemoryWal;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Creates the in-memory object store and WAL backend, with the bug of a [Mutation] if it applies
/// to them.
///
/// Confined to the simulation thread.
final class MutatedStores {
  private MutatedStores() {}

  static ObjectStore objectStore(Mutation mutation) {
    ObjectStore objects = new MemoryObjectStore();
    return mutation == Mutation.OBJECTS_ARE_LOST ? lossy(objects) : objects;
  }

  static WalBackend wal(Mutation mutation) {
    WalBackend log = new MemoryWal();
    return mutation == Mutation.OLD_OWNERS_ARE_NOT_FENCED ? unfenced(log) : log;
  }

  /// Disables fencing by redirecting appends on stale handles to the channel's newest handle.
  private static WalBackend unfenced(WalBackend log) {
    Map<PChannel, WalLog> newest = new TreeMap<>();
    return Interceptors.wrap(
        WalBackend.class,
        log,
        open ->
            open.name().equals("open")
                ? ((CompletableFuture<?>) open.invoke())
                    .thenApply(handle -> unfencedHandle((WalLog) handle, newest))
                : open.invoke());
  }

  private static WalLog unfencedHandle(WalLog handle, Map<PChannel, WalLog> newest) {
    PChannel pchannel = handle.pchannel();
    newest.put(pchannel, handle);
    return Interceptors.wrap(
        WalLog.class,
        handle,
        call ->
            call.name().equals("append")
                ? call.withTarget(newest.getOrDefault(pchannel, handle)).invoke()
                : call.invoke());
  }

  /// Deletes every seventh data object immediately after it is written.
  private static ObjectStore lossy(ObjectStore objects) {
    int[] puts = {0};
    return Interceptors.wrap(
        ObjectStore.class,
        objects,
        call -> {
          Object response = call.invoke();
          if (call.name().equals("put")
              && !call.arguments()[0].equals(ObjectKeys.IDENTITY)
              && !((String) call.arguments()[0]).startsWith(ObjectKeys.CHECKPOINT)
              && ++puts[0] % 7 == 0) {
            objects.delete((String) call.arguments()[0]);
          }
          return response;
        });
  }
}
