package io.elanus.server.identity;

import io.elanus.base.bytes.ByteReader;
import io.elanus.base.bytes.ByteWriter;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FormatErrors;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.meta.ClusterVersion;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;

/// The objects that hold the metadata checkpoint of a cluster. Each has a *number* and sets or
/// deletes some keys. The checkpoint is the result of applying those from the `first` that the
/// latest complete one names. See docs/internals/format/metadata-checkpoint.md.
///
/// Thread-safe. Methods block.
record CheckpointObjects(ObjectStore objects) {
  /// Rises with the minimum, because the values are records of the metadata store.
  private static final int VERSION = ClusterVersion.MINIMUM;

  private static final String DIRECTORY = ObjectKeys.CHECKPOINT + "/";
  private static final Pattern KEY = Pattern.compile(DIRECTORY + "(\\d{18})-(\\d{18})");

  /// The empty object by which a recovery asks whether a coordinator is running. One that is
  /// deletes it.
  static final String CHALLENGE = DIRECTORY + "challenge";

  /// Identifies an object.
  ///
  /// @param first the first object of the checkpoint that ends with this one, or 0 if none does
  record Name(long number, long first) {
    boolean isComplete() {
      return first > 0;
    }

    String key() {
      return String.format(Locale.ROOT, "%s%018d-%018d", DIRECTORY, number, first);
    }
  }

  /// Returns the objects by ascending number.
  List<Name> list() {
    return objects.list(DIRECTORY).stream()
        .map(object -> KEY.matcher(object.key()))
        .filter(Matcher::matches)
        .map(key -> new Name(Long.parseLong(key.group(1)), Long.parseLong(key.group(2))))
        .toList();
  }

  /// Returns the last object of the latest checkpoint.
  Optional<Name> latest() {
    return list().reversed().stream().filter(Name::isComplete).findFirst();
  }

  /// Stores an object, in which an empty value deletes its key, and returns its uncompressed size.
  long write(Name name, Map<String, Optional<byte[]>> changes) {
    ByteWriter out = new ByteWriter(4096).u8(VERSION).i64(name.number()).varint(changes.size());
    changes.forEach((key, value) -> {
      out.string(key).u8(value.isPresent() ? 1 : 0);
      value.ifPresent(out::blob);
    });
    ByteArrayOutputStream compressed = new ByteArrayOutputStream();
    try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
      gzip.write(out.buffer(), 0, out.size());
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    objects.put(name.key(), compressed.toByteArray());
    return out.size();
  }

  /// Returns the entries of the checkpoint that ends with `last`.
  ///
  /// @throws DbException DATA_INTEGRITY if one of its objects is missing or corrupt, or
  ///   OPERATION_UNSUPPORTED if it has another format
  SortedMap<String, byte[]> read(Name last) {
    SortedMap<String, byte[]> entries = new TreeMap<>();
    namesUpTo(last).forEach(name -> apply(name, entries));
    return entries;
  }

  /// Throws as [#read] does, but has only one object in memory at a time.
  void verify(Name last) {
    namesUpTo(last).forEach(name -> apply(name, new HashMap<>()));
  }

  /// Throws OPERATION_UNSUPPORTED if the latest checkpoint has another format. Damage is left to
  /// [#read].
  void requireSupported() {
    try {
      latest().ifPresent(last -> apply(last, new HashMap<>()));
    } catch (DbException e) {
      if (e.code() == ErrorCode.OPERATION_UNSUPPORTED) {
        throw e;
      }
    }
  }

  /// Throws DATA_INTEGRITY if an object is missing.
  void requireExists(Name name) {
    if (!objects.exists(name.key())) {
      throw damaged(name.key(), "is missing");
    }
  }

  private List<Name> namesUpTo(Name last) {
    Map<Long, Name> names =
        list().stream().collect(Collectors.toMap(Name::number, name -> name, (_, later) -> later));
    List<Name> chain = new ArrayList<>();
    for (long number = last.first(); number <= last.number(); number++) {
      Name name = names.get(number);
      if (name == null) {
        throw damaged("number " + number + " in " + DIRECTORY, "is missing");
      }
      chain.add(name);
    }
    return chain;
  }

  private void apply(Name name, Map<String, byte[]> entries) {
    ByteReader in;
    try (GZIPInputStream gzip =
        new GZIPInputStream(new ByteArrayInputStream(objects.get(name.key())))) {
      in = new ByteReader(gzip.readAllBytes());
    } catch (IOException e) {
      throw damaged(name.key(), "is corrupt").causedBy(e);
    }
    int version = in.u8();
    if (version < VERSION) {
      throw FormatErrors.tooOld(
          "the metadata checkpoint",
          "run 'elanus recover' with that build, and then start this version");
    }
    if (version > VERSION) {
      throw DbException.withExactMessage(
          ErrorCode.OPERATION_UNSUPPORTED,
          "a newer release has written the metadata checkpoint; use that release");
    }
    if (in.i64() != name.number()) {
      throw damaged(name.key(), "has the content of another");
    }
    for (int count = in.count(); count > 0; count--) {
      String key = in.string();
      if (in.u8() == 0) {
        entries.remove(key);
      } else {
        entries.put(key, in.blob());
      }
    }
  }

  private static DbException damaged(String object, String problem) {
    return DbException.withExactMessage(
        ErrorCode.DATA_INTEGRITY,
        "the object %s of the metadata checkpoint %s; bring it back, or restore a backup"
            .formatted(object, problem));
  }

  void deleteBefore(long number) {
    list().stream()
        .filter(name -> name.number() < number)
        .forEach(name -> objects.delete(name.key()));
  }
}
