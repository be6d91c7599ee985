package io.elanus.dist.backup;

import io.elanus.base.bytes.Sha256;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.cli.client.CommandException;
import io.elanus.cli.terminal.Progress;
import io.elanus.cli.terminal.Terminal;
import io.elanus.engine.segment.format.ChecksumVerifier;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.role.coord.replication.BackupLayout;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.service.BackupManifest;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/// A directory or an S3 prefix with any number of backups, which share their files. A backup exists
/// once its manifest does. See docs/internals/format/backup-repository.md.
///
/// Not thread-safe. Methods block, and throw [CommandException] or [DbException].
public final class BackupRepository {
  private static final int CHECKSUM_CHARS = 64;

  private final ObjectStore store;

  private record Header(int version) {}

  /// Opens the repository in `store`, which the caller closes.
  public BackupRepository(ObjectStore store) {
    this.store = store;
  }

  ObjectStore store() {
    return store;
  }

  /// Returns the names of the complete backups, oldest first.
  public List<String> names() {
    return store.list(BackupLayout.MANIFESTS).stream()
        .map(each -> each.key().substring(BackupLayout.MANIFESTS.length()))
        .filter(name -> name.matches("[0-9T.]+Z-[0-9]+"))
        .toList();
  }

  BackupManifest read(String name) {
    return readIfIntact(name)
        .orElseThrow(() ->
            new CommandException(
                "the manifest %s is corrupt; delete that file to give up its backup, and run the command again"
                    .formatted(BackupLayout.MANIFESTS + name)));
  }

  private Optional<BackupManifest> readIfIntact(String name) {
    byte[] stored = store.get(BackupLayout.MANIFESTS + name);
    byte[] json =
        Arrays.copyOfRange(stored, Math.min(stored.length, CHECKSUM_CHARS + 1), stored.length);
    boolean isIntact =
        json.length > 0
            && Sha256.hex(json)
                .equals(new String(stored, 0, CHECKSUM_CHARS, StandardCharsets.US_ASCII));
    return isIntact ? Optional.of(parse(json)) : Optional.empty();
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
        // It was written by a later release, or has just been pruned.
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
            "the latest backup in this location, %s, is from another server, so no backup was added or deleted. If this server has lost its data, run 'elanus restore'; otherwise check --uri, choose a new location, or give up that backup by deleting its file in backup-manifests"
                .formatted(name));
      }
      return;
    }
  }

  static BackupManifest parse(byte[] json) {
    int version = WireJson.read(json, Header.class).version();
    if (version > ClusterVersion.LATEST) {
      throw FormatErrors.versionTooNew("the backup", version, ClusterVersion.LATEST);
    }
    return WireJson.read(json, BackupManifest.class);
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
  /// concurrent runs, and the latest that has a collection which `own` omits.
  public void prune(String own, int count) {
    List<String> line = history().endingWith(own);
    Set<String> missing = new HashSet<>(omittedBy(own));
    List<String> obsolete = new ArrayList<>();
    for (int i = 0; i < line.size(); i++) {
      boolean fillsGap = !missing.isEmpty() && missing.removeAll(collectionsOf(line.get(i)));
      if (i >= count && !fillsGap) {
        obsolete.add(line.get(i));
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
    for (ObjectStat object : store.list(BackupLayout.FILES)) {
      String digest = digestOf(object.key());
      if (digest.length() == CHECKSUM_CHARS && !needed.contains(digest)) {
        store.delete(object.key());
      }
    }
  }

  private Set<String> collectionsOf(String backup) {
    Set<String> names = new HashSet<>();
    for (Message definition : BackupLayout.decode(read(backup).definitions())) {
      if (definition instanceof Message.CreateCollection create) {
        names.add(create.collection().qualifiedName());
      }
    }
    return names;
  }

  private static String digestOf(String key) {
    return key.split("/", 3)[1];
  }
}
