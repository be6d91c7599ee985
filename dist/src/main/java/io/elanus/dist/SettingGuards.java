package io.elanus.dist;

import io.elanus.base.config.Booleans;
import io.elanus.base.config.Settings;
import io.elanus.server.config.StartupException;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;

/// Rejects the mistakes in a configuration file or an environment that would expose or lose data.
final class SettingGuards {
  /// These turn off a protection for one emergency, but a file or a variable outlasts that.
  private static final List<String> OVERRIDES =
      List.of(
          "elanus.storage.forceStart",
          "elanus.gc.forceOrphanRemoval",
          "elanus.cluster.replaceSecret");

  private SettingGuards() {}

  /// Turns each override on if its value is `today`, and off if it is another date.
  static Settings withDatedOverrides(Settings lasting, LocalDate today) throws StartupException {
    Map<String, String> resolved = new TreeMap<>();
    for (String key : OVERRIDES) {
      String value = Objects.requireNonNullElse(lasting.get(key), "").strip();
      if (value.matches("\\d{4}-\\d\\d-\\d\\d")) {
        resolved.put(key, Boolean.toString(value.equals(today.toString())));
      } else if (Booleans.isTrue(value)) {
        throw new StartupException(
            "%s would stay in force for later starts; pass it with --set, or give it today's date in UTC, %s"
                .formatted(key, today),
            null);
      }
    }
    return lasting.with(resolved);
  }

  /// Throws if one of the `ignored` keys or variables resembles a security setting that is not set.
  static void rejectMisspelledSecurity(Settings settings, Set<String> ignored)
      throws StartupException {
    for (String name : ignored) {
      for (String key : resembledKeys(name)) {
        if (settings.get(key) == null) {
          throw new StartupException(
              "unknown setting %s; remove it, or set %s (%s)"
                  .formatted(name, key, EnvironmentSettings.variableOf(key)),
              null);
        }
      }
    }
  }

  /// Returns whether an unknown name must reach [#rejectMisspelledSecurity] even without a value.
  static boolean resemblesSecurity(String name) {
    return !resembledKeys(name).isEmpty();
  }

  private static List<String> resembledKeys(String name) {
    String letters = name.replaceAll("[._]", "");
    List<String> keys = new ArrayList<>();
    if (letters.matches("(?i).*(authori[sz]|authentic|securityauth).*")) {
      keys.add("common.security.authorizationEnabled");
    }
    if (letters.matches("(?i).*rootpas.*")) {
      keys.add("common.security.defaultRootPassword");
    }
    return keys;
  }
}
