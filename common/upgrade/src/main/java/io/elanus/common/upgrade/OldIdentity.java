package io.elanus.common.upgrade;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.StoreIdentity;
import io.elanus.engine.log.WalIdentity;
import io.elanus.engine.storage.object.ObjectKeys;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.wire.codec.WireJson;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.databind.JsonNode;

/// The value of `store/identity`, with the members that it has in cluster version 7.
///
/// | Version | Difference |
/// | --- | --- |
/// | 1 | There is no `version`, and the first builds have no identity at all |
/// | 2 to 4 | It is nested in the member `record`, which made version 1 refuse it |
/// | 1 to 3 | The copies in the WAL and the object store have no checksum |
record OldIdentity(long id, long generation, long confirmed, boolean keepsOrphans, int version) {
  static final String KEY = "store/identity";

  /// Stands for metadata without an identity.
  static final OldIdentity NONE = new OldIdentity(0, 0, 0, /* keepsOrphans= */ false, 1);

  private static final int FIRST_CHECKSUM_VERSION = 4;
  private static final Pattern WITHOUT_CHECKSUM = Pattern.compile("([0-9a-f]{16})-([0-9]{1,18})");

  /// Throws DATA_INTEGRITY if `json` is corrupt.
  static OldIdentity decode(byte[] json) {
    JsonNode root = OldJson.parse(json);
    JsonNode record = root.path("record").isObject() ? root.get("record") : root;
    OldIdentity stored = WireJson.read(WireJson.write(record), OldIdentity.class);
    return new OldIdentity(
        stored.id,
        stored.generation,
        stored.confirmed,
        stored.keepsOrphans,
        Math.max(1, stored.version));
  }

  /// Throws DATA_INTEGRITY unless the stores belong to this metadata. The conversion gives them a
  /// common identity, after which no start could tell.
  void requireMatch(ObjectStore objects, WalIdentity wal) {
    Optional<StoreIdentity> ofObjects =
        objects.exists(ObjectKeys.IDENTITY)
            ? Optional.of(parse(objects.get(ObjectKeys.IDENTITY)))
            : Optional.empty();
    // A delayed write can set a bucket's identity back; the conversion notices missing segments.
    if (!matches(ofObjects, /* minGeneration= */ 0)) {
      throw mismatch("the object store");
    }
    Optional<StoreIdentity> ofWal = wal.read();
    // A WAL backend cannot parse an identity without a checksum.
    boolean isUnreadable =
        version <= FIRST_CHECKSUM_VERSION && ofWal.equals(Optional.of(StoreIdentity.CORRUPT));
    if (!isUnreadable && !matches(ofWal, confirmed)) {
      throw mismatch("the WAL");
    }
  }

  private boolean matches(Optional<StoreIdentity> stored, long minGeneration) {
    return stored
        .map(each ->
            each.id() == id
                && each.generation() >= Math.max(1, minGeneration)
                && each.generation() <= generation)
        .orElse(confirmed == 0);
  }

  private static StoreIdentity parse(byte[] stored) {
    String text = new String(stored, StandardCharsets.US_ASCII).strip();
    Matcher parts = WITHOUT_CHECKSUM.matcher(text);
    return parts.matches()
        ? new StoreIdentity(
            HexFormat.fromHexDigitsToLong(parts.group(1)), Long.parseLong(parts.group(2)))
        : StoreIdentity.parse(text);
  }

  static DbException mismatch(String store) {
    return DbException.withExactMessage(
        ErrorCode.DATA_INTEGRITY, store + " and the metadata were not last used together");
  }
}
