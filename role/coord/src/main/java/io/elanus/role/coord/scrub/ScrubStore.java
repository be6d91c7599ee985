package io.elanus.role.coord.scrub;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import io.elanus.base.id.CollectionId;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.meta.KeyValue;
import io.elanus.engine.storage.meta.Txn;
import io.elanus.role.coord.context.FencedStore;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.codec.WireJson;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/// Stores the known damage and the position of the running pass for the next coordinator.
///
/// Confined to the coordinator's data loop, once [#load] has completed.
final class ScrubStore {
  private static final String PREFIX = "coord/scrub/";
  private static final String POSITION_KEY = PREFIX + "position";
  private static final String DAMAGE = PREFIX + "damage/";

  /// The next pass finds any further damage again.
  private static final int MAX_DAMAGED = 1000;

  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  /// A file that has been verified.
  ///
  /// @param problem why it is damaged; empty in a position
  record Entry(CollectionId collection, String path, String problem) {}

  /// The state that the previous coordinator stored.
  ///
  /// @param position the last file of its unfinished pass, if it had one
  record Stored(List<Entry> damage, @Nullable Entry position) {}

  private final FencedStore store;
  private final DataLoop loop;
  private final Map<String, Scrubber.Finding> findings;
  private Set<String> storedPaths = new TreeSet<>();
  private CompletableFuture<?> lastSave = CompletableFuture.completedFuture(null);
  private CompletableFuture<Void> retries = CompletableFuture.completedFuture(null);
  private boolean hasPosition;

  /// Creates a store for `findings`, a live view by path.
  ScrubStore(FencedStore store, DataLoop loop, Map<String, Scrubber.Finding> findings) {
    this.store = store;
    this.loop = loop;
    this.findings = findings;
  }

  CompletableFuture<Stored> load() {
    return store
        .prefix(PREFIX)
        .thenApply(range -> {
          List<Entry> damage = new ArrayList<>();
          Entry position = null;
          for (KeyValue each : range.entries()) {
            Entry entry = WireJson.read(each.value(), Entry.class);
            if (each.key().equals(POSITION_KEY)) {
              position = entry;
              hasPosition = true;
            } else {
              damage.add(entry);
              storedPaths.add(entry.path());
            }
          }
          return new Stored(damage, position);
        });
  }

  /// Stores the position, or deletes it if it is null. A lost write only makes a successor repeat
  /// some work.
  void savePosition(@Nullable Entry position) {
    if (position != null) {
      Futures.detach(
          "storing the scrub's position", store.put(POSITION_KEY, WireJson.write(position)));
    } else if (hasPosition) {
      Futures.detach("deleting the scrub's position", store.delete(POSITION_KEY));
    }
    hasPosition = position != null;
  }

  /// Stores the losses among the findings, with retries. The future completes normally, on the
  /// loop, after the first attempt.
  @CanIgnoreReturnValue
  CompletableFuture<Boolean> saveDamage() {
    return attemptSave()
        .exceptionally(_ -> {
          if (retries.isDone()) {
            retries =
                Repeat.untilDone(
                    loop.scheduler(), "storing the damage", RETRY_DELAY, this::attemptSave);
          }
          return false;
        });
  }

  private CompletableFuture<Boolean> attemptSave() {
    lastSave = lastSave.exceptionally(_ -> null).thenCompose(_ -> loop.submit(this::writeChanges));
    return loop.onLoop(lastSave.thenApply(_ -> true));
  }

  private CompletableFuture<Void> writeChanges() {
    Txn.Builder changes = Txn.builder();
    Set<String> paths = new TreeSet<>(storedPaths);
    for (String path : storedPaths) {
      if (!findings.containsKey(path)) {
        paths.remove(path);
        changes.delete(DAMAGE + path);
      }
    }
    findings.forEach((path, finding) -> {
      if (paths.size() < MAX_DAMAGED && finding.isLoss() && paths.add(path)) {
        Entry entry = new Entry(finding.collection(), path, finding.report().problem());
        changes.put(DAMAGE + path, WireJson.write(entry));
      }
    });
    return paths.equals(storedPaths)
        ? CompletableFuture.completedFuture(null)
        : store.commit(changes, Txn.builder(), loop::post).thenRun(() -> storedPaths = paths);
  }
}
