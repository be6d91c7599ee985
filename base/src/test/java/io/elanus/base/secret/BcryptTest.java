package io.elanus.base.secret;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the compatibility and validation of password hashes.
class BcryptTest {
  private static final String SALT = "abcdefghijklmnopqrstuu";

  /// The expected hashes come from `crypt(3)` of libxcrypt 4.4.
  @ParameterizedTest
  @CsvSource({
    "'', $2b$04, byCG3zY1GIXMyxfivm.ClDiInHzxjiq",
    "a, $2b$04, MFdJu9yVgmagVAIC24fOZkaFqd3s9JC",
    "Milvus, $2a$04, 70fKYeKTjpNhOXYezmdRrA6uqATFyNS",
    "pässwörd, $2y$04, yx2n0Zzopyr9QuYTMCfOJJOj526QVoC",
    "abc, $2a$10, IKf86pdcwpO2sVQ5UzC4OF.Xfw8WGTS"
  })
  void agreesWithOtherImplementations(String password, String prefix, String hash) {
    String stored = prefix + "$" + SALT + hash;

    assertThat(Bcrypt.matches(password, stored)).isTrue();
    assertThat(Bcrypt.matches(password + "x", stored)).isFalse();
  }

  @Test
  void usesExactlyFirst72Bytes() {
    String longest = "x".repeat(Bcrypt.MAX_BYTES);
    String stored = "$2b$04$" + SALT + "bzadhGtS2zEF.gu0yd0opP6cVzb.e0i";

    assertThat(Bcrypt.matches(longest, stored)).isTrue();
    assertThat(Bcrypt.matches(longest + "ignored", stored)).isTrue();
    assertThat(Bcrypt.matches(longest.substring(1) + "y", stored)).isFalse();
  }

  @Test
  void equalPasswordsHaveDifferentHashes() {

    String first = Bcrypt.hash("secret", Bcrypt.MIN_COST);
    String second = Bcrypt.hash("secret", Bcrypt.MIN_COST);

    assertThat(first).startsWith("$2a$04$").isNotEqualTo(second);
    assertThat(Bcrypt.matches("secret", first)).isTrue();
    assertThat(Bcrypt.matches("secret", second)).isTrue();
  }

  @Test
  void rejectsMalformedHashes() {
    assertThat(Bcrypt.matches("", "")).isFalse();
    // A cost that is too high, a cost that is too low, and a character outside the alphabet.
    assertThat(Bcrypt.isHash("$2a$31$" + SALT + "MFdJu9yVgmagVAIC24fOZkaFqd3s9JC")).isFalse();
    assertThat(Bcrypt.isHash("$2a$03$" + SALT + "MFdJu9yVgmagVAIC24fOZkaFqd3s9JC")).isFalse();
    assertThat(Bcrypt.isHash("$2a$04$" + SALT + "MFdJu9yVgmagVAIC24fOZkaFqd3s9J!")).isFalse();
  }
}
