package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.base.id.PChannel;
import io.elanus.base.loop.Futures;
import io.elanus.base.time.HybridTs;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.broadcast.BroadcastResult;
import io.elanus.role.coord.segment.ImportHolds.Jobs;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.MessageCodec;
import io.elanus.wire.service.BackupManifest;
import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the data that a resync replaces as a backup in the object store, until the new copy is
/// complete (rule S-01).
///
/// Thread-safe, provided that one step runs at a time.
record ResyncBackup(ReplicationDeps deps) {
  private static final Logger log = LoggerFactory.getLogger(ResyncBackup.class);
  private static final String ROOT = ObjectKeys.QUARANTINE + "/resync/";

  /// Exists while the backup is due. Once the cluster is fenced, nothing else distinguishes its
  /// data from an incomplete copy.
  private static final String PENDING = ROOT + "pending";

  /// Makes a backup due.
  CompletableFuture<?> request() {
    return deps.loop().blocking(() -> deps.objects().putIfAbsent(PENDING, new byte[0]));
  }

  /// Writes or resumes a backup that is due, after flushing the fenced cluster with `syncPoint`.
  CompletableFuture<?> write(Supplier<CompletableFuture<BroadcastResult>> syncPoint) {
    return deps.loop()
        .blocking(this::isDue)
        .thenCompose(isDue ->
            isDue
                ? syncPoint.get().thenCompose(point -> capture(point.largestTick()))
                : Futures.done());
  }

  /// Deletes the backup after the copy, unless that lacks one of its collections. The target may
  /// then have been the wrong cluster, or the primary may have lost its data.
  CompletableFuture<?> delete() {
    return deps.loop()
        .blocking(() -> {
          boolean isKept =
              deps.objects().list(ROOT + BackupLayout.MANIFESTS).stream()
                  .anyMatch(this::hasLostCollection);
          if (isKept) {
            log.atWarn()
                .addKeyValue("location", ROOT)
                .log(
                    "keeping the backup of collections that a resync has removed; delete it if they are not needed");
          } else {
            deps.objects().deleteAll(ROOT);
          }
          return isKept;
        });
  }

  private boolean hasLostCollection(ObjectStat manifest) {
    return BackupLayout.jsonOf(deps.objects().get(manifest.key())).stream()
        .flatMap(json -> WireJson.read(json, BackupManifest.class).segments().stream())
        .anyMatch(
            segment -> deps.catalog().storedCollection(segment.location().collectionId()) == null);
  }

  private CompletableFuture<Void> capture(HybridTs ts) {
    log.atInfo().addKeyValue("location", ROOT).log("backing up the data that a resync replaces");
    CatalogImage image = CatalogImage.of(deps.catalog(), /* withRetained= */ false);
    Map<PChannel, HybridTs> ticks = new TreeMap<>();
    deps.pchannels().forEach(each -> ticks.put(each, ts));
    // No job can commit in a fenced cluster, so there is nothing to wait for.
    return deps.segments()
        .pin(image.collections(), ticks, Jobs.NONE)
        .thenCompose(files ->
            deps.hadLogins()
                .thenCompose(hadLogins ->
                    deps.loop()
                        .blocking(() ->
                            BackupSource.manifestOf(
                                deps, image, files, ts, /* origin= */ null, hadLogins)))
                .thenCompose(this::store)
                .whenComplete((_, _) -> deps.segments().unpin(files)));
  }

  private CompletableFuture<Void> store(BackupManifest manifest) {
    Set<FileCopy> damaged = ConcurrentHashMap.newKeySet();
    return Futures.forEach(
            BackupLayout.filesOf(manifest),
            file -> deps.loop().blocking(() -> !isDue() || copy(file) || damaged.add(file)))
        .thenCompose(_ -> deps.loop().blocking(() -> isDue() && commit(without(manifest, damaged))))
        .thenAccept(_ -> {});
  }

  /// An operator cancels the backup by deleting its directory.
  private boolean isDue() {
    return deps.objects().exists(PENDING);
  }

  private boolean commit(BackupManifest manifest) {
    BackupLayout.commit(deps.objects(), ROOT, manifest.ts(), WireJson.write(manifest));
    return deps.objects().delete(PENDING);
  }

  /// Damage is a common reason for a resync, and must not make the other data unrestorable.
  private static BackupManifest without(BackupManifest all, Set<FileCopy> damaged) {
    return new BackupManifest(
        all.ts(),
        all.version(),
        all.pchannels(),
        all.queryNodes(),
        all.definitions().stream()
            .filter(each ->
                Collections.disjoint(
                    damaged, BackupLayout.filesOf(MessageCodec.decode(each).body())))
            .toList(),
        all.access(),
        all.loads(),
        all.segments().stream().filter(each -> !damaged.contains(FileCopy.of(each))).toList(),
        all.deltas().stream().filter(each -> !damaged.contains(FileCopy.of(each))).toList(),
        all.origin(),
        all.omitted(),
        all.hadLogins());
  }

  /// Returns false if the original is damaged.
  private boolean copy(FileCopy file) {
    try {
      file.between(file.from(), ROOT + BackupLayout.pathOf(file))
          .runBlocking(new FileCopy.Within(deps.objects(), deps.verifier()));
      return true;
    } catch (DbException e) {
      if (ObjectVerifier.isDamage(e)) {
        log.atError()
            .addKeyValue("path", file.from())
            .log("the backup before a resync omits a damaged file");
        return false;
      }
      // Not retriable, so that the operator learns of it.
      throw DbException.invalid(
          "cluster %s cannot back up its old data: %s; correct that, or delete %s from its object store to do without, and resync again"
              .formatted(deps.clusterId(), e.getMessage(), ROOT));
    }
  }
}
