package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.Deadline;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.role.coord.task.DataLoop;
import io.elanus.role.coord.task.Repeat;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReplicationRequest.BeginStaging;
import io.elanus.wire.service.ReplicationResponse.AllocatedIds;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// The directories to which `elanus restore --collection` uploads. Each is deleted once its client
/// has finished or fallen silent and no restore job reads it, also after a restart.
///
/// Confined to the replication loop.
public final class RestoreStaging {
  static final String ROOT = ObjectKeys.STAGING + "/";

  /// Also gives an interrupted broadcast the time to create its job after a restart.
  private static final Duration SWEEP_INTERVAL = Duration.ofSeconds(30);

  private final ReplicationDeps deps;

  /// When each upload expires, by its directory.
  private final Map<String, Deadline> uploads = new TreeMap<>();

  private CompletableFuture<Void> sweeping = Futures.done();

  RestoreStaging(ReplicationDeps deps) {
    this.deps = deps;
  }

  /// Returns the directory of the upload `id`, with a trailing slash.
  public static String directoryOf(long id) {
    return ROOT + id + "/";
  }

  /// Returns the staging directory that contains `key`, or an empty string.
  static String directoryOf(String key) {
    return key.startsWith(ROOT) ? key.substring(0, key.indexOf('/', ROOT.length()) + 1) : "";
  }

  CompletableFuture<AllocatedIds> begin(CallContext context, BeginStaging request) {
    deps.requireVersionToRestore(request.version());
    return deps.call(context, _ -> deps.timestamp(1))
        .thenApply(now -> {
          uploads.put(directoryOf(now.value()), expiry());
          sweepLater();
          return new AllocatedIds(now.value());
        });
  }

  private Deadline expiry() {
    return Deadline.after(deps.clock(), BackupSource.IDLE_TIMEOUT);
  }

  /// Extends the upload `id`, or throws PARAMETER_INVALID unless it is running and includes `key`.
  void renew(long id, String key) {
    if (!key.startsWith(directoryOf(id)) || uploads.replace(directoryOf(id), expiry()) == null) {
      throw DbException.invalid("the upload has expired, or the coordinator has restarted");
    }
  }

  CompletableFuture<?> end(long id) {
    uploads.remove(directoryOf(id));
    return deleteUnlessRead(directoryOf(id));
  }

  /// Deletes abandoned directories from now on, until none is left.
  void sweepLater() {
    deps.loop()
        .schedule(
            SWEEP_INTERVAL,
            () -> {
              if (sweeping.isDone()) {
                sweeping =
                    Repeat.untilDone(
                        deps.loop().scheduler(), "deleting uploads", SWEEP_INTERVAL, this::sweep);
              }
            });
  }

  private CompletableFuture<Boolean> sweep() {
    uploads.values().removeIf(expiry -> expiry.hasPassed(deps.clock()));
    DataLoop loop = deps.loop();
    return loop.onLoop(loop.blocking(() -> deps.objects().list(ROOT)))
        .thenCompose(objects -> {
          boolean isDone = objects.isEmpty() && uploads.isEmpty();
          List<String> abandoned =
              objects.stream()
                  .map(object -> directoryOf(object.key()))
                  .filter(each -> !each.isEmpty() && !uploads.containsKey(each))
                  .distinct()
                  .toList();
          return Futures.forEach(abandoned, this::deleteUnlessRead).thenApply(_ -> isDone);
        });
  }

  private CompletableFuture<?> deleteUnlessRead(String directory) {
    return deps.imports()
        .isReading(directory)
        .thenCompose(isRead ->
            isRead ? Futures.done() : deps.checkpoint().thenCompose(_ -> delete(directory)));
  }

  private CompletableFuture<Void> delete(String directory) {
    return deps.loop().blocking(() -> deps.objects().deleteAll(directory)).thenAccept(_ -> {});
  }
}
