package io.elanus.dist.backup;

import io.elanus.base.error.DbException;
import io.elanus.base.id.CollectionId;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.role.data.compaction.DeadRowFilter;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.DeltaLogMeta;
import io.elanus.wire.meta.SegmentMeta;
import io.elanus.wire.service.BackupManifest;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the earlier backups that `--keep` must not delete, because they are the last to have
/// something that the latest backup lacks, possibly by mistake:
///
/// - the rows of a collection that still exists but has no live rows;
/// - any rows, if no collection has some;
/// - a collection that the latest backup omits;
/// - the collections that a restored server lacks, because the restore may have been a drill.
///
/// Not thread-safe. Methods block, and throw [DbException] if a file cannot be read.
final class BackupRetention {
  private final ObjectStore store;
  private final BackupManifest latest;
  private final Set<String> latestNames;

  /// The empty collections for which no backup with rows has been found yet. They are traced both
  /// by id, which survives a rename, and by name, which survives a drop and a new creation.
  ///
  /// A value lists the backups that connect the key with the latest one. They are kept along with
  /// the rows, because the next run could not trace the collection without them.
  private final Map<CollectionId, List<String>> emptyIds = new HashMap<>();

  private final Map<String, List<String>> emptyNames = new HashMap<>();
  private final Map<String, Set<String>> reasons = new HashMap<>();
  private final Set<String> omitted;
  private boolean lacksAllRows = true;

  BackupRetention(ObjectStore store, BackupManifest latest) {
    this.store = store;
    this.latest = latest;
    this.omitted = new HashSet<>(latest.omitted());
    Contents contents = new Contents(store, latest);
    this.latestNames = contents.names();
    for (CollectionMeta collection : contents.collections) {
      if (contents.hasRows(collection)) {
        lacksAllRows = false;
      } else {
        trace(collection, List.of());
      }
    }
  }

  /// Returns why a backup must be kept, as phrases that start with a verb. Call this after all
  /// backups have been [examined][#examine].
  Set<String> reasonsToKeep(String name) {
    return reasons.getOrDefault(name, Set.of());
  }

  /// Call this for each backup that the latest one continues, newest first.
  void examine(String name, BackupManifest manifest) {
    Contents contents = new Contents(store, manifest);
    try {
      List<String> emptied = takeLastRows(name, contents);
      if (!emptied.isEmpty()) {
        keep(name, "is the last backup with rows of " + String.join(", ", emptied));
      }
    } catch (DbException e) {
      throw e.inContext(
          "cannot tell whether "
              + BackupLayout.MANIFESTS
              + name
              + " has rows; delete it to give it up");
    }
    Set<String> names = contents.names();
    if (omitted.removeAll(names)) {
      keep(name, "has collections that the later backups omit");
    }
    BackupManifest.Origin origin = latest.origin();
    if (origin != null
        && manifest.ts().equals(origin.predecessorTs())
        && !latestNames.containsAll(names)) {
      keep(name, "has collections that this restored server lacks");
    }
  }

  private void keep(String backup, String reason) {
    reasons.computeIfAbsent(backup, _ -> new LinkedHashSet<>()).add(reason);
  }

  private void trace(CollectionMeta collection, List<String> links) {
    emptyIds.putIfAbsent(collection.id(), links);
    emptyNames.putIfAbsent(collection.qualifiedName(), links);
  }

  /// Returns the fewest backups that connect a collection with an empty or omitted one of the
  /// latest backup, or null if there is no connection.
  private @Nullable List<String> linksOf(CollectionMeta collection) {
    String name = collection.qualifiedName();
    if (omitted.contains(name)) {
      return List.of();
    }
    List<String> byId = emptyIds.get(collection.id());
    List<String> byName = emptyNames.get(name);
    return byId == null || (byName != null && byName.size() < byId.size()) ? byName : byId;
  }

  /// Returns the collections whose rows have been missing so far but are in this backup.
  private List<String> takeLastRows(String backup, Contents contents) {
    List<String> found = new ArrayList<>();
    for (CollectionMeta collection : contents.collections) {
      String name = collection.qualifiedName();
      List<String> links = linksOf(collection);
      if ((lacksAllRows || links != null) && contents.hasRows(collection)) {
        emptyIds.remove(collection.id());
        emptyNames.remove(name);
        found.add(name);
        if (links != null) {
          links.forEach(
              link -> keep(link, "connects an empty collection with the earlier " + name));
        }
      } else if (links != null) {
        trace(collection, Stream.concat(links.stream(), Stream.of(backup)).toList());
      }
    }
    lacksAllRows &= found.isEmpty();
    return found;
  }

  /// The collections and files of one backup.
  private static final class Contents {
    final List<CollectionMeta> collections = new ArrayList<>();
    private final ObjectStore store;
    private final BackupManifest manifest;
    private final Map<CollectionId, List<SegmentMeta>> segments;
    private final Map<CollectionId, List<DeltaLogMeta>> deltas;

    Contents(ObjectStore store, BackupManifest manifest) {
      this.store = store;
      this.manifest = manifest;
      for (Message definition : BackupLayout.decode(manifest.definitions())) {
        if (definition instanceof Message.CreateCollection create) {
          collections.add(create.collection());
        }
      }
      this.segments =
          manifest.segments().stream()
              .collect(Collectors.groupingBy(segment -> segment.location().collectionId()));
      this.deltas =
          manifest.deltas().stream().collect(Collectors.groupingBy(DeltaLogMeta::collectionId));
    }

    Set<String> names() {
      return collections.stream().map(CollectionMeta::qualifiedName).collect(Collectors.toSet());
    }

    /// Returns whether a collection has a row that is neither deleted nor expired. Small segments
    /// come first, because one may have to be downloaded.
    boolean hasRows(CollectionMeta collection) {
      return segments.getOrDefault(collection.id(), List.of()).stream()
          .sorted(Comparator.comparingLong(segment -> segment.stats().sizeBytes()))
          .anyMatch(segment ->
              DeadRowFilter.of(collection, deltasOf(segment), manifest.ts())
                  .hasLiveRows(segment.withPath(BackupLayout.pathOf(FileCopy.of(segment))), store));
    }

    /// Returns the delta logs that can affect a segment, with their paths in the repository.
    private List<DeltaLogMeta> deltasOf(SegmentMeta segment) {
      return deltas.getOrDefault(segment.location().collectionId(), List.of()).stream()
          .filter(delta -> delta.vchannel().equals(segment.location().vchannel()))
          .filter(delta -> delta.maxTs().isAtLeast(segment.stats().minTs()))
          .map(delta -> delta.withPath(BackupLayout.pathOf(FileCopy.of(delta))))
          .toList();
    }
  }
}
