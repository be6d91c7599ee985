package io.elanus.role.coord.replication;

import io.elanus.base.error.DbException;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.engine.storage.object.ObjectVerifier.Format;
import io.elanus.engine.storage.object.ObjectWriter;
import io.elanus.role.coord.segment.ObjectPaths;
import io.elanus.wire.meta.FileResourceMeta;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import java.util.List;

/// Stores the objects that a primary uploads in parts. The parts are objects themselves, beside
/// their destination, so an upload survives a restart and garbage collection removes an abandoned
/// one.
///
/// Thread-safe. Methods block the calling thread.
final class ObjectAssembler {
  private static final String PART = ".upload-";
  private static final List<String> DIRECTORIES =
      List.of(
          ObjectPaths.SEGMENTS,
          ObjectPaths.DELTAS,
          FileResourceMeta.DIRECTORY,
          RestoreStaging.ROOT);

  /// Far above the size of any segment file.
  private static final long MAX_OBJECT_BYTES = 1L << 37;

  private ObjectAssembler() {}

  static boolean isPart(String key) {
    return key.contains(PART);
  }

  /// Returns the keys of the complete objects of the file at `path`.
  static List<String> list(ObjectStore store, Format format, String path) {
    return format.list(store, path).stream()
        .map(ObjectStat::key)
        .filter(key -> !isPart(key))
        .toList();
  }

  /// Returns whether uploaded data is complete and intact. If not, deletes it so that it can be
  /// uploaded again.
  static boolean verifyOrDelete(ObjectStore store, ObjectVerifier verifier, String path) {
    Format format = ObjectPaths.formatOf(path.substring(RestoreStaging.directoryOf(path).length()));
    if (verifier.isIntact(format, validate(path), /* expected= */ null)) {
      return true;
    }
    list(store, format, path).forEach(store::delete);
    return false;
  }

  /// Returns `key`, or throws PARAMETER_INVALID unless it may be transferred.
  static String validate(String key) {
    if (DIRECTORIES.stream().noneMatch(ObjectKeys.validate(key)::startsWith) || isPart(key)) {
      throw DbException.invalid("object key", "a key below one of " + DIRECTORIES, key);
    }
    return key;
  }

  /// Stores a part, and the whole object if it is the last one. Idempotent.
  static void put(ObjectStore store, PutObject part) {
    String key = validate(part.key());
    if (part.sizeBytes() < 0 || part.sizeBytes() > MAX_OBJECT_BYTES) {
      throw DbException.outOfRange("object size", part.sizeBytes(), 0, MAX_OBJECT_BYTES);
    }
    int last = PutObject.partCount(part.sizeBytes()) - 1;
    long length =
        Math.min(
            PutObject.PART_BYTES, part.sizeBytes() - (long) part.part() * PutObject.PART_BYTES);
    if (part.part() < 0 || part.part() > last || part.data().length != length) {
      throw DbException.invalid(
          "part " + part.part() + " of " + key + " has an invalid number or size");
    }
    if (last == 0) {
      // A delayed duplicate must not undo the commit timestamp that an import has written since.
      store.putIfAbsent(key, part.data());
    } else if (part.part() < last) {
      store.put(key + PART + part.part(), part.data());
    } else {
      join(store, part);
    }
  }

  private static void join(ObjectStore store, PutObject last) {
    String key = last.key();
    if (!store.exists(key)) {
      store.put(
          key,
          out -> {
            for (int i = 0; i <= last.part(); i++) {
              ObjectWriter.writeFully(
                  out, i == last.part() ? last.data() : store.get(key + PART + i));
            }
          });
    }
    store.deleteAll(key + PART);
  }
}
