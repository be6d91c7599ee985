package io.elanus.dist.backup;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.time.HybridTs;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.common.upgrade.ConvertingStore;
import io.elanus.common.upgrade.OldRecords;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.BackupManifest;
import java.math.BigInteger;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/// A directory or a prefix in a bucket with any number of backups, which share their files. A
/// backup exists once its manifest does. See docs/internals/format/backup-repository.md.
///
/// Not thread-safe. Methods block, and throw [CommandException] or [DbException].
public final class BackupRepository {

  /// The prefix of an empty object for each backup that is running or was interrupted.
  private static final String MARKERS = "backup-running/";

  private final ObjectStore store;

  private record Header(int version) {}

  /// Opens the repository in `store`, which the caller closes.
  public BackupRepository(ObjectStore store) {
    this.store = new ConvertingStore(store);
  }

  ObjectStore store() {
    return store;
  }

  /// Returns the names of the complete backups, oldest first.
  public List<String> names() {
    return store.list(BackupLayout.MANIFESTS).stream()
        .map(each -> each.key().substring(BackupLayout.MANIFESTS.length()))
        .filter(name -> name.matches("[0-9T.]+Z-[0-9]+"))
        // After a reset of the clock, only the timestamps still ascend.
        .sorted(Comparator.comparing(BackupRepository::timestampOf))
        .toList();
  }

  private static BigInteger timestampOf(String name) {
    return new BigInteger(name.substring(name.indexOf('-') + 1));
  }

  BackupManifest read(String name) {
    return readIfIntact(name)
        .orElseThrow(() ->
            new CommandException(
                "the manifest %s is corrupt; delete that file to give up its backup, and run the command again"
                    .formatted(BackupLayout.MANIFESTS + name)));
  }

  private Optional<BackupManifest> readIfIntact(String name) {
    return BackupLayout.jsonOf(store.get(BackupLayout.MANIFESTS + name))
        .map(BackupRepository::parse);
  }

  /// Omits the manifests that cannot be read, so that they do not prevent the restore of another.
  BackupHistory history() {
    List<BackupHistory.Entry> entries = new ArrayList<>();
    for (String name : names()) {
      try {
        readIfIntact(name).ifPresent(each -> entries.add(BackupHistory.Entry.of(name, each)));
      } catch (DbException e) {
        if (e.code() == ErrorCode.IO_FAILED) {
          throw e;
        }
        // Its version is not supported, or it has just been pruned.
      }
    }
    return new BackupHistory(entries);
  }

  /// Returns the backups that are from another server than the latest one, oldest first.
  public List<String> foreignNames() {
    return history().foreign();
  }

  /// Returns the qualified names of the collections that a backup omits.
  public List<String> omittedBy(String name) {
    return read(name).omitted();
  }

  /// Returns whether the data of a backup has required logins.
  public boolean hadLogins(String name) {
    return read(name).hadLogins();
  }

  /// Throws unless `next` continues the latest backup, if there is one.
  void checkContinues(BackupManifest next) {
    for (String name : names().reversed()) {
      Optional<BackupManifest> latest = readIfIntact(name);
      if (latest.isEmpty()) {
        continue;
      }
      if (!BackupHistory.Entry.of(/* name= */ "", next)
          .continues(BackupHistory.Entry.of(name, latest.get()))) {
        throw new CommandException(
            "the latest backup in this location, %s, is from another server or from another copy of its data directory, so no backup was added or deleted. If this server has lost its data, run 'elanus restore'; otherwise check --uri, or choose a new location"
                .formatted(name));
      }
      return;
    }
  }

  private static String markerOf(HybridTs ts) {
    return MARKERS + HexFormat.of().toHexDigits(ts.value());
  }

  /// Announces a backup, so that an earlier one does not [#prune] the files that it is about to
  /// add.
  void begin(HybridTs ts) {
    store.put(markerOf(ts), new byte[0]);
    for (String name : names()) {
      // It may be pruning, and may have missed the marker.
      if (timestampOf(name).longValue() > ts.value()) {
        throw new CommandException("the later backup " + name + " has completed first");
      }
    }
  }

  /// Stores the manifest of a backup that has [begun][#begin], and returns its name. Throws if a
  /// later backup may have pruned its files.
  String commit(HybridTs ts, byte[] manifest) {
    String name = BackupLayout.commit(store, /* root= */ "", ts, manifest);
    if (!store.exists(markerOf(ts))) {
      store.delete(BackupLayout.MANIFESTS + name);
      throw new CommandException("a later backup with --keep has completed first");
    }
    try {
      store.delete(markerOf(ts));
    } catch (DbException _) {
      // The credentials may not allow deletes. The next pruning removes it.
    }
    return name;
  }

  /// Removes the markers of the backups before `ts`, which can then no longer [#commit], and
  /// returns whether a later one may be running.
  private boolean fenceEarlier(HybridTs ts) {
    boolean hasLater = false;
    for (ObjectStat marker : store.list(MARKERS)) {
      if (marker.key().compareTo(markerOf(ts)) > 0) {
        hasLater = true;
      } else {
        store.delete(marker.key());
      }
    }
    return hasLater;
  }

  static BackupManifest parse(byte[] json) {
    int version = WireJson.read(json, Header.class).version();
    if (version > ClusterVersion.LATEST) {
      throw FormatErrors.versionTooNew("the backup", version, ClusterVersion.LATEST);
    }
    return WireJson.read(
        version < ClusterVersion.MINIMUM ? OldRecords.backupManifest(json) : json,
        BackupManifest.class);
  }

  /// Throws unless all files of a backup are intact.
  public void verify(String name, Terminal terminal) {
    verify(name, BackupLayout.filesOf(read(name)).stream().distinct().toList(), terminal);
  }

  void verify(String name, List<FileCopy> files, Terminal terminal) {
    try (Progress progress = new Progress(terminal, "verifying", "files")) {
      for (int i = 0; i < files.size(); i++) {
        FileCopy file = files.get(i);
        new ChecksumVerifier(store)
            .verify(file.format(), BackupLayout.pathOf(file), file.summary());
        progress.update(i, files.size());
      }
    } catch (DbException e) {
      throw e.inContext("the backup " + name + " failed verification");
    }
  }

  /// Deletes the backups before the `count` that end with `own`, and the files that only they or
  /// interrupted backups have. It keeps those of other servers, later ones, which belong to
  /// concurrent runs, and those that [BackupRetention] requires, which it names.
  public void prune(String own, int count, Terminal terminal) {
    BackupManifest manifest = read(own);
    // In this order, each file of a concurrent backup is unlisted, or its marker or its manifest is
    // seen.
    List<ObjectStat> files = store.list(BackupLayout.FILES);
    boolean keepsFiles = fenceEarlier(manifest.ts());
    List<String> line = history().endingWith(own);
    BackupRetention retention = new BackupRetention(store, manifest);
    line.stream().skip(1).forEach(name -> retention.examine(name, read(name)));
    List<String> obsolete = new ArrayList<>();
    for (String name : line.stream().skip(count).toList()) {
      Set<String> reasons = retention.reasonsToKeep(name);
      if (reasons.isEmpty()) {
        obsolete.add(name);
      } else {
        terminal.note(
            "elanus: keeping %s, because it %s; if it is not needed, delete %s in the location, and the next --keep removes its files"
                .formatted(name, String.join(" and ", reasons), BackupLayout.MANIFESTS + name));
      }
    }
    Set<String> needed = new HashSet<>();
    for (String name : names()) {
      if (!obsolete.contains(name)) {
        BackupLayout.filesOf(read(name))
            .forEach(file -> needed.add(digestOf(BackupLayout.pathOf(file))));
      }
    }
    // Oldest first, so that an interruption leaves no gap in the history.
    obsolete.reversed().forEach(name -> store.delete(BackupLayout.MANIFESTS + name));
    if (!obsolete.isEmpty()) {
      terminal.note("deleted " + Terminal.count(obsolete.size(), "older backup"));
    }
    for (ObjectStat object : files) {
      String digest = digestOf(object.key());
      if (!keepsFiles && digest.length() == BackupLayout.DIGEST_CHARS && !needed.contains(digest)) {
        store.delete(object.key());
      }
    }
  }

  private static String digestOf(String key) {
    return key.split("/", 3)[1];
  }
}
