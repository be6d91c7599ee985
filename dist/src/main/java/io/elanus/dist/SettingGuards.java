package io.elanus.dist;

import io.elanus.base.config.Booleans;
import io.elanus.base.config.Settings;
import io.elanus.server.config.MisspelledSettings;
import io.elanus.server.config.StartupException;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.regex.Pattern;

/// Rejects the mistakes in a configuration file or an environment that would expose or lose data.
final class SettingGuards {
  /// These turn off a protection for one emergency, but a file or a variable outlasts that.
  private static final List<String> OVERRIDES =
      List.of(
          "elanus.storage.forceStart",
          "elanus.gc.forceOrphanRemoval",
          "elanus.cluster.replaceSecret");

  /// A variable in the syntax of a shell, Compose or Kubernetes.
  private static final Pattern REFERENCE =
      Pattern.compile("\\$\\{[A-Za-z_][\\w.]*([-:?=].*)?}|\\$\\([A-Z_][A-Z0-9_]*\\)");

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

  /// Throws if a key of `file` or a variable of `environment` is not among the `valid` keys, but
  /// resembles a security setting. A variable may merely supply that setting's value, as in `--set
  /// KEY=$VARIABLE`.
  static void rejectMisspelled(
      Set<String> valid, Settings file, Map<String, String> environment, Settings merged)
      throws StartupException {
    MisspelledSettings misspelled = new MisspelledSettings(valid);
    misspelled.reject(file);
    for (String name : EnvironmentSettings.read(environment, valid, _ -> false).unknown()) {
      String key = misspelled.securityKeyLike(name).orElse(null);
      if (key != null && !Objects.equals(environment.get(name), merged.get(key))) {
        throw new StartupException(
            "unknown setting %s; remove it, or set %s (%s)"
                .formatted(name, key, EnvironmentSettings.variableOf(key)),
            null);
      }
    }
  }

  /// Throws if a value is a reference such as `${ROOT_PASSWORD}`, which would be a guessable
  /// password.
  static void rejectUnexpanded(Settings settings, Set<String> ignored) throws StartupException {
    for (Map.Entry<String, String> setting : settings.withPrefixRemoved("").entrySet()) {
      if (REFERENCE.matcher(setting.getValue().strip()).matches()
          && !ignored.contains(setting.getKey())) {
        throw new StartupException(
            "the value of %s refers to a variable, but settings are taken as written; set %s instead"
                .formatted(setting.getKey(), EnvironmentSettings.variableOf(setting.getKey())),
            null);
      }
    }
  }
}
