package io.elanus.engine.storage.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.nio.charset.StandardCharsets;
import java.util.List;

/// Validates object keys and creates the exceptions shared by [ObjectStore] implementations.
///
/// A key has at most 1,024 bytes in UTF-8 and consists of `/`-separated components. Each component
/// has 1 to 255 bytes, is neither `.` nor `..`, and contains no control character or backslash. The
/// first component must not be `.tmp`. A key must not denote both an object and a directory of
/// other objects.
public final class ObjectKeys {
  static final String TEMP_DIRECTORY = ".tmp";
  private static final int MAX_BYTES = 1024;
  private static final int MAX_NAME_BYTES = 255;

  /// The object that holds the store's [io.elanus.base.id.StoreIdentity].
  public static final String IDENTITY = "store-identity";

  /// The directory to which a repair moves damaged files.
  public static final String QUARANTINE = ".quarantine";

  /// The directory for the uploads of `elanus restore --collection`.
  public static final String STAGING = ".staging";

  /// The directory in which the conversion of an earlier format stages its result.
  public static final String CONVERSION = ".conversion";

  /// The file with which a directory allows a symbolic link to it. It is not an object.
  public static final String LINK_CONSENT = ".elanus-owner";

  /// The prefix of the objects that a process writes to find out whether the store accepts writes.
  public static final String PROBE = ".probe";

  /// The directory of a WAL in the object store.
  public static final String WAL = "wal";

  /// The directory of a cluster's metadata checkpoint.
  public static final String CHECKPOINT = "metadata-checkpoint";

  /// The top-level names that the server manages.
  public static final List<String> SERVER_DIRECTORIES =
      List.of(
          "segments",
          "indexes",
          "deltas",
          "file-resources",
          IDENTITY,
          QUARANTINE,
          STAGING,
          CONVERSION,
          PROBE,
          WAL,
          CHECKPOINT);

  /// The name of the manifest in the directory of an exported snapshot.
  public static final String SNAPSHOT_MANIFEST = "snapshot.json";

  private ObjectKeys() {}

  /// Returns `key`, or throws PARAMETER_INVALID if it is malformed.
  public static String validate(String key) {
    if (key.isEmpty() || key.getBytes(StandardCharsets.UTF_8).length > MAX_BYTES) {
      throw DbException.invalid("object key must have 1 to " + MAX_BYTES + " bytes");
    }
    String[] names = key.split("/", -1);
    for (String name : names) {
      checkName(key, name);
    }
    if (names[0].equals(TEMP_DIRECTORY)) {
      throw DbException.invalid("object key " + key + " is in the reserved directory .tmp");
    }
    return key;
  }

  private static void checkName(String key, String name) {
    if (name.isEmpty() || name.equals(".") || name.equals("..")) {
      throw DbException.invalid("object key " + key + " has an empty, . or .. component");
    }
    if (name.getBytes(StandardCharsets.UTF_8).length > MAX_NAME_BYTES) {
      throw DbException.invalid(
          "object key has a component longer than " + MAX_NAME_BYTES + " bytes");
    }
    for (int i = 0; i < name.length(); i++) {
      char c = name.charAt(i);
      if (Character.isISOControl(c) || c == '\\') {
        throw DbException.invalid("object key has a control character or backslash");
      }
    }
  }

  /// Returns `prefix` if it is empty or a valid key with an optional trailing slash; otherwise
  /// throws PARAMETER_INVALID.
  public static String validatePrefix(String prefix) {
    if (!prefix.isEmpty()) {
      validate(prefix.endsWith("/") ? prefix.substring(0, prefix.length() - 1) : prefix);
    }
    return prefix;
  }

  /// Returns IO_KEY_NOT_FOUND for a missing object.
  public static DbException notFound(String key) {
    return DbException.withFields(ErrorCode.IO_KEY_NOT_FOUND, "key", key).withObjectKey(key);
  }

  /// Returns IO_UNEXPECTED_EOF for a byte range outside an object.
  public static DbException beyondEnd(String key, long offset, long length, long sizeBytes) {
    return DbException.withMessageSuffix(
            ErrorCode.IO_UNEXPECTED_EOF,
            "object " + key + " has " + sizeBytes + " bytes, requested " + length + " at " + offset)
        .withObjectKey(key);
  }

  /// Returns PARAMETER_INVALID for a key that would be both an object and a directory.
  public static DbException directoryConflict(String key) {
    return DbException.invalid(
        "object key " + key + " is a directory or is nested under an object");
  }
}
