package io.elanus.engine.log.object;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/// Keeps the identity in the names of empty objects, so that a delayed write cannot set it back.
///
/// In a bucket with versioning or soft delete, listing them steps over all earlier ones. A *hint*
/// therefore names the two that the last write has kept. Each write deletes the older of them, so
/// the hint is current if both exist.
///
/// Thread-safe.
record ObjectWalIdentity(ObjectStore objects, String channelPrefix) implements WalIdentity {
  private static final Comparator<StoreIdentity> NEWEST_FIRST =
      Comparator.comparingLong(StoreIdentity::generation).reversed();

  private String directory() {
    return ObjectKeys.WAL + "/" + channelPrefix + ".identity/";
  }

  private String hintKey() {
    return ObjectKeys.WAL + "/" + channelPrefix + ".identity-hint";
  }

  /// Returns the stored identities, the highest generation first. That of a write which has not
  /// completed may be missing.
  private List<StoreIdentity> find() {
    List<String> names = readHint();
    if (names.size() != 2 || !names.stream().allMatch(name -> objects.exists(directory() + name))) {
      names =
          objects.list(directory()).stream()
              .map(object -> object.key().substring(directory().length()))
              .toList();
    }
    return names.stream().map(StoreIdentity::parse).sorted(NEWEST_FIRST).toList();
  }

  /// Returns no names if the hint is missing or corrupt.
  private List<String> readHint() {
    try {
      return LogObject.decode(hintKey(), 0, objects.get(hintKey())).records().stream()
          .map(record -> new String(record.payload(), StandardCharsets.UTF_8))
          .toList();
    } catch (DbException e) {
      if (e.code() != ErrorCode.IO_KEY_NOT_FOUND && e.code() != ErrorCode.DATA_INTEGRITY) {
        throw e;
      }
      return List.of();
    }
  }

  @Override
  public Optional<StoreIdentity> read() {
    return find().stream().findFirst();
  }

  @Override
  public void write(StoreIdentity identity) {
    objects.put(directory() + identity, new byte[0]);
    List<StoreIdentity> stored =
        Stream.concat(Stream.of(identity), find().stream())
            .distinct()
            .sorted(NEWEST_FIRST)
            .toList();
    // Two stay, because a concurrent listing could miss both a new object and a deleted one.
    List<ByteBuffer> kept =
        stored.stream().limit(2).map(it -> StandardCharsets.UTF_8.encode(it.toString())).toList();
    objects.put(hintKey(), LogObject.encode(hintKey(), /* acknowledged= */ -1, kept));
    stored.stream().skip(2).forEach(old -> objects.deleteListed(directory() + old));
  }

  @Override
  public boolean hasLogs() {
    return !objects.list(ObjectKeys.WAL + "/" + channelPrefix + "_").isEmpty();
  }
}
