package io.elanus.base.id;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.zip.CRC32C;

/// Marks the metadata store, the WAL and the object store as belonging together.
///
/// @param id chosen at random when the stores are first used together
/// @param generation increases with the changes of the metadata; roughly Unix milliseconds
public record StoreIdentity(long id, long generation) {
  /// Stands for a stored identity that cannot be parsed or does not match its checksum.
  public static final StoreIdentity CORRUPT = new StoreIdentity(0, 0);

  private static final Pattern TEXT = Pattern.compile("[0-9a-f]{8}-([0-9a-f]{16})-([0-9]{1,18})");

  /// Parses the result of [#toString], or returns [#CORRUPT].
  public static StoreIdentity parse(String text) {
    Matcher parts = TEXT.matcher(text);
    if (!parts.matches()) {
      return CORRUPT;
    }
    long id = HexFormat.fromHexDigitsToLong(parts.group(1));
    StoreIdentity parsed = new StoreIdentity(id, Long.parseLong(parts.group(2)));
    return parsed.toString().equals(text) ? parsed : CORRUPT;
  }

  /// Returns the stored form, `<CRC32C of the rest>-<id>-<generation>`. The checksum comes first so
  /// that a truncation cannot remove it.
  @Override
  public String toString() {
    String text = HexFormat.of().toHexDigits(id) + "-" + generation;
    CRC32C crc = new CRC32C();
    crc.update(text.getBytes(StandardCharsets.US_ASCII));
    return HexFormat.of().toHexDigits((int) crc.getValue()) + "-" + text;
  }
}
