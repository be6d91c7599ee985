package io.elanus.base.secret;

import at.favre.lib.crypto.bcrypt.BCrypt;
import at.favre.lib.crypto.bcrypt.LongPasswordStrategies;
import java.nio.charset.StandardCharsets;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Password hashes in the format `$2a$<cost>$<salt><hash>`. Milvus stores the same format, so users
/// can be moved between the two with their passwords.
///
/// Thread-safe.
public final class Bcrypt {
  /// The cost factor of new hashes. Each increment doubles the work.
  public static final int COST = 10;

  /// The lowest cost that the format allows.
  public static final int MIN_COST = 4;

  /// The highest cost that is verified. The format allows 31, which would take days.
  public static final int MAX_COST = 16;

  /// The algorithm ignores everything after this many UTF-8 bytes of a password.
  public static final int MAX_BYTES = 72;

  private static final Pattern FORMAT =
      Pattern.compile("\\$2[aby]\\$(0[4-9]|[12][0-9]|3[01])\\$[./A-Za-z0-9]{53}");
  private static final SecureRandom SALTS = new SecureRandom();

  private Bcrypt() {}

  /// Hashes `password` with a random salt, at a cost from [#MIN_COST] to [#MAX_COST].
  public static String hash(String password, int cost) {
    byte[] hash =
        BCrypt.with(BCrypt.Version.VERSION_2A, SALTS, LongPasswordStrategies.none())
            .hash(cost, significantBytes(password));
    return new String(hash, StandardCharsets.US_ASCII);
  }

  /// Returns whether `hash` is a hash of `password`; false if it is not [valid][#isHash].
  public static boolean matches(String password, String hash) {
    return isHash(hash)
        && BCrypt.verifyer(BCrypt.Version.VERSION_2A, LongPasswordStrategies.none())
            .verify(significantBytes(password), hash.getBytes(StandardCharsets.US_ASCII))
            .verified;
  }

  /// Returns whether `text` is a `$2a$`, `$2b$` or `$2y$` hash with a supported cost.
  public static boolean isHash(String text) {
    int cost = cost(text);
    return cost >= MIN_COST && cost <= MAX_COST;
  }

  /// Returns the cost of `hash`, or 0 if it is malformed.
  public static int cost(String hash) {
    Matcher parts = FORMAT.matcher(hash);
    return parts.matches() ? Integer.parseInt(parts.group(1)) : 0;
  }

  private static byte[] significantBytes(String password) {
    byte[] bytes = password.getBytes(StandardCharsets.UTF_8);
    return Arrays.copyOf(bytes, Math.min(bytes.length, MAX_BYTES));
  }
}
