package io.elanus.role.coord.scrub;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.base.id.SegmentId;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.role.coord.segment.Reloader;
import io.elanus.role.coord.segment.SchedulerDeps;
import io.elanus.role.coord.segment.SegmentRecord;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes a damaged segment or delta log out of service in a running server or cluster. What is left
/// of it is kept under the same key in the quarantine directory.
///
/// Confined to the coordinator's data loop.
public record OnlineRepair(SchedulerDeps deps, ObjectStore objects, Scrubber scrubber) {
  private static final Logger log = LoggerFactory.getLogger(OnlineRepair.class);

  /// Gives up the data at `path` and returns its collection. Fails with PARAMETER_INVALID if it is
  /// not damaged, if it is a file resource, or if a snapshot refers to it.
  public CompletableFuture<CollectionId> discard(String path, Reloader loads) {
    return scrubber
        .confirmLoss(path)
        .thenCompose(finding -> {
          checkDispensable(finding);
          return deps.loop().blocking(() -> keepCopy(finding));
        })
        .thenCompose(finding ->
            deps.loop().submit(() -> remove(finding, loads).thenApply(_ -> finding.collection())));
  }

  /// Loaded segments keep hiding the rows of a lost delta log, so a repeated delete by filter would
  /// miss them. They are released first: after a crash in between, the damage is still reported.
  private CompletableFuture<?> remove(Scrubber.Finding finding, Reloader loads) {
    return finding.file().format() == ObjectVerifier.Format.DELTA_LOG
        ? loads.reload(finding.collection(), () -> removeRecord(finding))
        : removeRecord(finding);
  }

  private void checkDispensable(Scrubber.Finding finding) {
    DataFile file = finding.file();
    if (file.format() == ObjectVerifier.Format.FILE_RESOURCE) {
      throw DbException.invalid(
          "cannot give up " + file.contents().get() + "; copy the original file to " + file.path());
    }
    for (SnapshotMeta snapshot : deps.catalog().snapshots(finding.collection())) {
      if (DataFile.listAll(snapshot.collection(), List.of(), List.of(), List.of(snapshot))
          .containsKey(file.path())) {
        throw DbException.invalid(
            "snapshot %s of collection %s refers to %s; drop the snapshot first, with drop_snapshot or the REST route jobs/snapshot/drop"
                .formatted(snapshot.name(), snapshot.collection().name(), file.path()));
      }
    }
  }

  private Scrubber.Finding keepCopy(Scrubber.Finding finding) {
    for (ObjectStat object : finding.file().format().list(objects, finding.file().path())) {
      try {
        objects.put(
            ObjectKeys.QUARANTINE + "/" + object.key(), ObjectWriter.copyOf(objects, object));
      } catch (DbException e) {
        throw e.inContext(
            "cannot keep a copy; move "
                + finding.file().path()
                + " out of the object store, and repair again");
      }
    }
    return finding;
  }

  private CompletableFuture<Void> removeRecord(Scrubber.Finding finding) {
    String path = finding.file().path();
    return deps.segments()
        .change(
            finding.collection(),
            (state, change) -> {
              Set<Long> lost =
                  state.deltas().stream()
                      .filter(delta -> delta.path().equals(path))
                      .map(DeltaLogMeta::id)
                      .collect(Collectors.toSet());
              lost.forEach(change::removeDelta);
              Set<SegmentId> lostSegments =
                  state.live().stream()
                      .filter(record -> record.meta().path().equals(path))
                      .map(SegmentRecord::id)
                      .collect(Collectors.toSet());
              for (SegmentRecord record : state.records()) {
                SegmentRecord repaired = record.repaired(lostSegments, lost);
                if (!repaired.equals(record)) {
                  change.put(repaired);
                }
              }
              return true;
            })
        .thenRun(() -> {
          log.atWarn()
              .addKeyValue("path", path)
              .addKeyValue("contents", finding.file().contents().get())
              .log("a repair has given up damaged data");
          scrubber.prune();
        });
  }
}
