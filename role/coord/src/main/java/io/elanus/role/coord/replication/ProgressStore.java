package io.elanus.role.coord.replication;

import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.meta.MetaStore;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ReplicationState.Target;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentSkipListMap;

/// Keeps each [LinkProgress] under `replication/progress/<target>` in the metadata store, as JSON.
///
/// Confined to the replication loop, once [#load] has completed. [#of] is thread-safe.
public final class ProgressStore {
  private static final String PREFIX = "replication/progress/";

  private final FencedStore store;

  /// Written by the thread that completes a write.
  private final Map<String, LinkProgress> stored = new ConcurrentSkipListMap<>();

  /// Orders the writes, so that those of a replaced link cannot overtake its successor's.
  private CompletableFuture<?> lastWrite = Futures.done();

  ProgressStore(FencedStore store) {
    this.store = store;
  }

  /// Ends the links to `targets`, so that they ask for a resync. Blocks, and no coordinator may be
  /// active.
  public static void endLinks(MetaStore meta, List<Target> targets, String reason) {
    for (Target target : targets) {
      String key = PREFIX + target.cluster().id();
      LinkProgress old =
          meta.get(key)
              .join()
              .map(entry -> WireJson.read(entry.value(), LinkProgress.class))
              .filter(progress -> progress.linkId() == target.id())
              .orElse(LinkProgress.initial(target));
      if (old.epoch() != 0 && old.ended() == null) {
        LinkProgress ended =
            new LinkProgress(old.linkId(), old.epoch(), old.channels(), reason, old.superseded());
        meta.txn(Txn.put(key, WireJson.write(ended))).join();
      }
    }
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
              if (progress.superseded()) {
                // In the background, because the fence must not wait for the object store.
                Futures.detach("the metadata checkpoint", store.checkpoint());
              }
              return true;
            });
    lastWrite = saved;
    return saved;
  }
}
