package io.elanus.dist.backup;

import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.DatabaseMeta;
import io.elanus.wire.service.BackupManifest;
import io.elanus.wire.service.BackupManifest.Origin;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Determines which backups of a location belong together: those of one server, preceded by those
/// of the server from which it was restored (rule S-07).
///
/// @param entries the backups whose manifests are intact, oldest first
record BackupHistory(List<Entry> entries) {
  /// The part of a manifest that identifies its server.
  ///
  /// @param firstStart the creation time of the default database. It changes when a resync replaces
  ///   the data with that of an unrelated cluster.
  record Entry(String name, HybridTs ts, @Nullable Origin origin, HybridTs firstStart) {
    static Entry of(String name, BackupManifest manifest) {
      HybridTs firstStart = HybridTs.ZERO;
      for (Message definition : BackupLayout.decode(manifest.definitions())) {
        if (definition instanceof Message.CreateDatabase(var database)
            && database.id().equals(DatabaseMeta.DEFAULT_ID)) {
          firstStart = database.createdTs();
        }
      }
      return new Entry(name, manifest.ts(), manifest.origin(), firstStart);
    }

    boolean continues(Entry earlier) {
      if (origin != null && earlier.ts.equals(origin.predecessorTs())) {
        return true;
      }
      return firstStart.equals(earlier.firstStart)
          && (origin == null || earlier.origin == null || origin.continues(earlier.origin));
    }
  }

  /// Returns the backup `name` and those that it continues, newest first.
  List<String> endingWith(String name) {
    List<Entry> line = new ArrayList<>();
    for (Entry entry : entries.reversed()) {
      if (line.isEmpty() ? entry.name.equals(name) : line.getLast().continues(entry)) {
        line.add(entry);
      }
    }
    return line.stream().map(Entry::name).toList();
  }

  /// Returns the timestamp of the latest backup that continues `name` or is that one, or null if
  /// there is none.
  @Nullable HybridTs latestSince(String name) {
    return entries.reversed().stream()
        .filter(entry -> endingWith(entry.name).contains(name))
        .map(Entry::ts)
        .findFirst()
        .orElse(null);
  }

  /// Returns the backups that the latest one does not continue, oldest first.
  List<String> foreign() {
    List<String> own = entries.isEmpty() ? List.of() : endingWith(entries.getLast().name);
    return entries.stream().map(Entry::name).filter(name -> !own.contains(name)).toList();
  }
}
