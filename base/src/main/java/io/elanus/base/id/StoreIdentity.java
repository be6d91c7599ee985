package io.elanus.base.id;

import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Marks the metadata store, the WAL and the object store as belonging together.
///
/// @param id chosen at random when the stores are first used together
/// @param generation increases with the changes of the metadata; roughly Unix milliseconds
public record StoreIdentity(long id, long generation) {
  /// Stands for a stored identity that cannot be parsed.
  public static final StoreIdentity CORRUPT = new StoreIdentity(0, 0);

  private static final Pattern TEXT = Pattern.compile("([0-9a-f]{16})-([0-9]{1,18})");

  /// Parses the result of [#toString], or returns [#CORRUPT].
  public static StoreIdentity parse(String text) {
    Matcher parts = TEXT.matcher(text);
    return parts.matches()
        ? new StoreIdentity(
            HexFormat.fromHexDigitsToLong(parts.group(1)), Long.parseLong(parts.group(2)))
        : CORRUPT;
  }

  /// Returns the stored form: the id in 16 hexadecimal digits, a hyphen and the generation.
  @Override
  public String toString() {
    return HexFormat.of().toHexDigits(id) + "-" + generation;
  }
}
