package io.elanus.sim;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.random.Rng;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// An in-memory object store that can fill up and whose objects can be damaged. Like those of a
/// file system, its mappings show later damage.
///
/// Confined to the simulation thread.
final class SimObjects {
  /// The store's address in the [SimNetwork].
  static final String HOST = "objects";

  private final ObjectStore stored;
  private final ObjectStore store;
  private final Map<String, List<MemorySegment>> mappings = new TreeMap<>();
  private final Mutation mutation;
  private boolean isFull;

  SimObjects(Mutation mutation) {
    this.mutation = mutation;
    this.stored = MutatedStores.objectStore(mutation);
    this.store = Interceptors.wrap(ObjectStore.class, stored, this::intercept);
  }

  ObjectStore store() {
    return store;
  }

  /// Returns the store as a process sees it. Tasks cannot block, so a call across a cut fails at
  /// once.
  ObjectStore storeOf(SimMachine machine, SimNetwork network) {
    return Interceptors.wrap(
        ObjectStore.class,
        store,
        call -> {
          // The methods without arguments describe the client, except for the probe.
          boolean isRemote = call.method().getParameterCount() > 0 || call.name().equals("probe");
          if (isRemote && network.isPartitioned(machine.name(), HOST)) {
            throw DbException.withMessageSuffix(
                ErrorCode.IO_FAILED, "simulated: the object store is unreachable");
          }
          if (mutation == Mutation.CHALLENGES_ARE_NOT_ANSWERED
              && call.name().equals("exists")
              && ((String) call.arguments()[0]).endsWith("/challenge")
              && !machine.name().startsWith("operator")) {
            return false;
          }
          return call.invoke();
        });
  }

  private Object intercept(Interceptors.Call call) throws Throwable {
    if (isFull
        && call.name().startsWith("put")
        && ((String) call.arguments()[0]).matches("(segments|indexes|deltas)/.*")) {
      if (mutation == Mutation.FAILED_BUILDS_ARE_COUNTED
          && call.arguments()[0] instanceof String key
          && key.startsWith("indexes/")) {
        call.invoke();
        return stored.delete(key);
      }
      throw DbException.withMessageSuffix(ErrorCode.IO_FAILED, "No space left on device");
    }

    if (!call.name().equals("mapLazily")) {
      return call.invoke();
    }
    String key = (String) call.arguments()[0];
    MemorySegment bytes = MemorySegment.ofArray(stored.get(key));
    MemorySegment mapping =
        ((Arena) call.arguments()[2])
            .allocate(bytes.byteSize(), /* byteAlignment= */ 64)
            .copyFrom(bytes);
    mappings.computeIfAbsent(key, _ -> new ArrayList<>()).add(mapping);
    return mapping.asReadOnly();
  }

  void setFull(boolean full) {
    isFull = full;
  }

  /// Flips a bit in the stored copy of every index, all of which the server can rebuild.
  void corruptIndexes(Rng rng) {
    for (ObjectStat index : stored.list("indexes/")) {
      byte[] bytes = stored.get(index.key());
      bytes[rng.nextInt(bytes.length)] ^= (byte) (1 << rng.nextInt(8));
      stored.put(index.key(), bytes);
    }
  }

  /// Flips a bit wherever a segment stores `value`, also under its readers.
  void corruptValue(long value) {
    for (ObjectStat object : stored.list("segments/")) {
      ByteBuffer bytes = ByteBuffer.wrap(stored.get(object.key())).order(ByteOrder.LITTLE_ENDIAN);
      for (int offset = 0; offset + Long.BYTES <= bytes.limit(); offset += Long.BYTES) {
        if (bytes.getLong(offset) == value) {
          bytes.putLong(offset, value ^ 1);
        }
      }
      stored.put(object.key(), bytes);
      mappings.getOrDefault(object.key(), List.of()).stream()
          .filter(mapping -> mapping.scope().isAlive())
          .forEach(mapping -> mapping.copyFrom(MemorySegment.ofBuffer(bytes)));
    }
  }
}
