package io.elanus.role.coord.replication;

import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ReplicationState.Target;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/// Keeps each [LinkProgress] under `replication/progress/<target>` in the metadata store, as JSON.
///
/// Confined to the replication loop, once [#load] has completed. [#of] is thread-safe.
final class ProgressStore {
  private static final String PREFIX = "replication/progress/";

  private final FencedStore store;

  /// Written by the thread that completes a write.
  private final Map<String, LinkProgress> stored = new ConcurrentSkipListMap<>();

  /// Orders the writes, so that those of a replaced link cannot overtake its successor's.
  private CompletableFuture<?> lastWrite = Calls.done();

  ProgressStore(FencedStore store) {
    this.store = store;
  }

  CompletableFuture<Void> load() {
    return store
        .prefix(PREFIX)
        .thenAccept(range ->
            range
                .entries()
                .forEach(entry ->
                    stored.put(
                        entry.key().substring(PREFIX.length()),
                        WireJson.read(entry.value(), LinkProgress.class))));
  }

  /// Returns the durable progress of a link.
  LinkProgress of(Target target) {
    LinkProgress progress = stored.get(target.cluster().id());
    return progress != null && progress.linkId() == target.id()
        ? progress
        : LinkProgress.initial(target);
  }

  CompletableFuture<Boolean> save(String target, LinkProgress progress) {
    CompletableFuture<Boolean> saved =
        lastWrite
            .handle((_, _) -> true)
            .thenCompose(_ -> store.put(PREFIX + target, WireJson.write(progress)))
            .thenApply(_ -> {
              stored.put(target, progress);
              return true;
            });
    lastWrite = saved;
    return saved;
  }
}
