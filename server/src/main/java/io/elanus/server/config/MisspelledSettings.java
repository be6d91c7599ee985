package io.elanus.server.config;

import io.elanus.base.config.Settings;
import java.util.Comparator;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Recognizes the unknown keys and variables that were probably meant as a protection. Others are
/// ignored, so that a file that was written for Milvus can be used.
///
/// Immutable.
public final class MisspelledSettings {
  /// The assertions exclude names such as `accessLog`, `TTLSeconds` and `readerBackend`.
  private static final Pattern SECURITY_WORD =
      Pattern.compile(
          "(?i)secur|auth|logins?\\b|passw|root.?pas|secret|(?<!t)tls|(?<![a-z])ssl|ssl(?![a-z])|sasl"
              + "|pem.?path|\\brbac|super.?user|bind.?role|builtin.?role|public.?priv|import.?folder"
              + "|allowed.?(host|origin|target|endpoint)");

  /// The keys with such a word in the stock files of Milvus 2.3 to 3.0 that concern features which
  /// Elanus does not have, with their sections.
  private static final Pattern OF_MILVUS =
      Pattern.compile(
          "(?i)(tikv\\.ssl|pulsar\\.auth\\w+|mysql\\.password|minio\\.ssl\\.useCRC32C|tls\\.allowedPath"
              + "|common\\.security\\.(adminAuthEnabled|allowExternalTableServerIdentity"
              + "|credentialBrokerAllowedEndpoints|expr(Enabled|AuthMode)|featureUsageEnabled"
              + "|managementMetricsOnly|passwordHashAlgorithm|rbac\\.overrideBuiltInPrivilgeGroups"
              + "))(\\..*)?");

  /// Covers one wrong, missing or surplus letter, or two swapped ones.
  private static final int MAX_TYPO_CHARS = 2;

  private final Set<String> known;

  /// The keys of the security settings, by their letters.
  private final Map<String, String> securityKeys = new TreeMap<>();

  /// Creates an instance for which all keys but the `known` ones are unknown.
  public MisspelledSettings(Set<String> known) {
    this.known = Set.copyOf(known);
    known.stream()
        .filter(MisspelledSettings::concernsSecurity)
        .forEach(key -> securityKeys.put(lettersOf(key), key));
  }

  /// Returns whether a key or a variable has a word that belongs to a protection.
  public static boolean concernsSecurity(String name) {
    return SECURITY_WORD.matcher(name).find()
        && !OF_MILVUS.matcher(name).matches()
        && UnsupportedSettings.keys().stream().noneMatch(name::equalsIgnoreCase);
  }

  /// Throws PARAMETER_INVALID if an unknown key of `settings` resembles a security setting, or is
  /// in the section `elanus`, which no file of Milvus has.
  public void reject(Settings settings) {
    for (String key : settings.unknownKeys(known)) {
      Optional<String> meant = securityKeyLike(key);
      if (meant.isPresent() || key.toLowerCase(Locale.ROOT).startsWith("elanus.")) {
        throw Settings.invalid(
            key,
            "unknown setting; remove it, or correct its spelling and indentation"
                + meant.map(each -> " (" + each + "?)").orElse(""));
      }
    }
  }

  /// Returns the closest security setting if the unknown key or variable `name` resembles any.
  public Optional<String> securityKeyLike(String name) {
    if (OF_MILVUS.matcher(name).matches()) {
      return Optional.empty();
    }
    String letters = lettersOf(name);
    boolean hasSecurityWord = concernsSecurity(name);
    return securityKeys.keySet().stream()
        .filter(key -> hasSecurityWord || isTypo(letters, key))
        .max(Comparator.comparingInt(key -> sharedEnds(letters, key)))
        .map(securityKeys::get);
  }

  private static boolean isTypo(String a, String b) {
    return Math.max(a.length(), b.length()) - sharedEnds(a, b) <= MAX_TYPO_CHARS;
  }

  /// Returns the length of the common prefix plus that of the common suffix.
  private static int sharedEnds(String a, String b) {
    int limit = Math.min(a.length(), b.length());
    int shared = 0;
    while (shared < limit && a.charAt(shared) == b.charAt(shared)) {
      shared++;
    }
    for (int i = 1; shared < limit && a.charAt(a.length() - i) == b.charAt(b.length() - i); i++) {
      shared++;
    }
    return shared;
  }

  private static String lettersOf(String name) {
    return name.toLowerCase(Locale.ROOT).replaceAll("^elanus|[^a-z]", "");
  }
}
