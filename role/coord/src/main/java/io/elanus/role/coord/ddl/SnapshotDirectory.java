package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.base.schema.FieldSchema;
import io.elanus.common.upgrade.OldSnapshots;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.role.coord.replication.FileCopy;
import io.elanus.wire.codec.WireJson;
import io.elanus.wire.meta.ClusterVersion;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.RowSecurity;
import io.elanus.wire.meta.SnapshotMeta;
import java.util.ArrayList;
import java.util.List;

/// A self-contained export of a snapshot in an object store directory. It can be restored without
/// the source collection or server. See docs/internals/format/snapshot-directory.md.
///
/// Not thread-safe. Reading and writing block on I/O.
public final class SnapshotDirectory {
  private static final String MANIFEST = "/" + ObjectKeys.SNAPSHOT_MANIFEST;

  /// Rises with the minimum, because the manifest consists of catalog records.
  private static final int VERSION = ClusterVersion.MINIMUM;

  /// A manifest is read into memory. That of a snapshot which can be restored is far smaller.
  private static final int MAX_MANIFEST_BYTES = 2 << 20;

  private static final String IMPORT_DIRECTORY = "import";

  private final ObjectStore objects;
  private final String root;

  /// The content of `snapshot.json`. File paths are relative to the directory.
  private record Manifest(int version, SnapshotMeta snapshot) {}

  private record Header(int version) {}

  private SnapshotDirectory(ObjectStore objects, String directory) {
    this.objects = objects;
    this.root = directory;
  }

  /// Returns the directory at `path`, or throws PARAMETER_INVALID if the path is empty, reserved or
  /// a URL.
  static SnapshotDirectory of(ObjectStore objects, String path) {
    String directory = path.endsWith("/") ? path.substring(0, path.length() - 1) : path;
    if (directory.isEmpty()
        || directory.contains("://")
        || isReserved(directory)
        || topDirectory(directory).equals(IMPORT_DIRECTORY)) {
      throw DbException.invalid(
          "'"
              + path
              + "' is not a valid snapshot directory: use a new directory in the server's"
              + " object store");
    }
    return new SnapshotDirectory(objects, directory);
  }

  /// Returns whether `path` is in a directory that the server manages.
  static boolean isReserved(String path) {
    return ObjectKeys.SERVER_DIRECTORIES.contains(topDirectory(path));
  }

  private static String topDirectory(String path) {
    return path.contains("/") ? path.substring(0, path.indexOf('/')) : path;
  }

  /// Returns the directory for a result of [#uri] or a plain path.
  static SnapshotDirectory ofUri(ObjectStore objects, String uri) {
    String path = uri.endsWith(MANIFEST) ? uri.substring(0, uri.length() - MANIFEST.length()) : uri;
    return path.startsWith(ObjectKeys.STAGING + "/")
        ? new SnapshotDirectory(objects, path)
        : of(objects, path);
  }

  /// Returns the manifest of a directory that has the files of `snapshot` under their own paths.
  public static byte[] manifestOf(SnapshotMeta snapshot) {
    // An older build would restore the rows without their policies.
    int version =
        RowSecurity.isUsedBy(snapshot.collection()) ? ClusterVersion.ROW_POLICIES : VERSION;
    return WireJson.write(new Manifest(version, snapshot));
  }

  String uri() {
    return root + MANIFEST;
  }

  /// Copies and verifies the snapshot's files, then writes the manifest. Files are immutable, so
  /// intact copies are kept.
  ///
  /// @throws DbException PARAMETER_INVALID if the directory holds an export of another collection,
  ///   DATA_INTEGRITY or IO_KEY_NOT_FOUND if a file is damaged; the previous export then remains
  ///   valid
  void write(ObjectVerifier verifier, SnapshotMeta snapshot) {
    if (objects.size(uri()).isPresent()) {
      CollectionMeta existing = readManifest().snapshot().collection();
      if (!existing.id().equals(snapshot.collection().id())) {
        throw DbException.invalid(
            "'"
                + root
                + "' holds a snapshot of collection "
                + existing.name()
                + ": use a new directory");
      }
    }
    List<FileCopy> files =
        new ArrayList<>(
            FileCopy.allOf(snapshot.contents().segments(), snapshot.contents().deltas()));
    for (FieldSchema field : snapshot.collection().schema().fields()) {
      field.files().values().forEach(key -> files.add(FileCopy.ofResource(key)));
    }
    for (FileCopy file : files) {
      file.between(file.from(), root + "/" + file.from())
          .runBlocking(new FileCopy.Within(objects, verifier));
    }
    objects.put(uri(), manifestOf(snapshot));
  }

  /// Returns the snapshot, with keys as its paths. The segments of an earlier format are first
  /// copied into the current one.
  SnapshotMeta read(ObjectVerifier verifier) {
    Manifest manifest = readManifest();
    SnapshotMeta snapshot =
        manifest.version() < VERSION
            ? OldSnapshots.withCurrentSegments(manifest.snapshot(), objects, verifier, root)
            : manifest.snapshot();
    return snapshot.relocate(path -> root + "/" + path);
  }

  private Manifest readManifest() {
    long bytes = objects.size(uri()).orElse(0);
    if (bytes > MAX_MANIFEST_BYTES) {
      throw DbException.outOfRange("size of " + uri(), bytes, 1, MAX_MANIFEST_BYTES);
    }
    byte[] json;
    try {
      json = objects.get(uri());
    } catch (DbException e) {
      throw e.code() == ErrorCode.IO_KEY_NOT_FOUND
          ? DbException.withFields(ErrorCode.SNAPSHOT_NOT_FOUND, "snapshot", uri()).causedBy(e)
          : e;
    }
    int version = WireJson.read(json, Header.class).version();
    if (version > ClusterVersion.LATEST) {
      throw FormatErrors.versionTooNew(uri(), version, ClusterVersion.LATEST);
    }
    return WireJson.read(version < VERSION ? OldSnapshots.manifest(json) : json, Manifest.class);
  }
}
