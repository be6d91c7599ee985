package io.elanus.dist;

import io.elanus.server.config.MisspelledSettings;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;

/// The settings that environment variables specify.
///
/// The variable of a key is `ELANUS_` followed by the key in upper case, with underscores for dots
/// and without a leading `elanus.`. As in Milvus, underscores are not significant, so words can be
/// separated by them. Under a wildcard key they do stand for dots, and two of them for one
/// underscore.
///
/// @param values the settings by key
/// @param unknown the names of the `ELANUS_` and `COMMON_SECURITY` variables that mean nothing
record EnvironmentSettings(Map<String, String> values, Set<String> unknown) {
  private static final String PREFIX = "ELANUS_";
  private static final String OWN_SECTION = "elanus.";

  /// The sections whose keys are also read without the prefix, as in Milvus's Compose files. Names
  /// from other sections, such as `PROXY_PORT`, are too likely to be meant for another program.
  private static final List<String> UNPREFIXED_SECTIONS =
      List.of("common.", "etcd.", "kafka.", "localStorage.", "minio.", "mq.");

  /// The variables of the launcher, the local cluster and the client commands.
  private static final Pattern NOT_A_SETTING =
      Pattern.compile(
          "ELANUS_(JAVA_HOME|LAUNCHER|BUILDING|DOWNLOAD_MIRROR|NO_DOWNLOAD|KAFKA_LIBS|ETCD|MINIO|VERSITYGW|MVN|SETSID|SETPRIV|URI|TOKEN|TARGET_TOKEN)");

  /// Matches `NAME=value` for the variables that Kubernetes defines for each Service. A Service
  /// named `elanus-proxy` would otherwise set `proxy.port` to `tcp://...`.
  private static final Pattern SERVICE_LINK =
      Pattern.compile(
          "\\w+_(SERVICE_(HOST|PORT\\w*)=|PORT_\\d+_(TCP|UDP|SCTP)\\w*=|PORT=(tcp|udp|sctp)://)");

  /// Selects the variables of `environment` that name one of `keys`.
  ///
  /// @param keepsEmpty selects the keys for which an empty variable counts. Others are ignored.
  static EnvironmentSettings read(
      Map<String, String> environment, Set<String> keys, Predicate<String> keepsEmpty) {
    Map<String, String> prefixed = new HashMap<>();
    Map<String, String> unprefixed = new HashMap<>();
    for (String key : keys) {
      prefixed.put(normalize(variableOf(key)), key);
      if (UNPREFIXED_SECTIONS.stream().anyMatch(key::startsWith)) {
        unprefixed.put(normalize(key), key);
      }
    }
    Map<String, String> values = new TreeMap<>();
    Set<String> unknown = new TreeSet<>();
    new TreeMap<>(environment)
        .forEach((name, value) -> {
          if (NOT_A_SETTING.matcher(name).matches()
              || SERVICE_LINK.matcher(name + "=" + value).lookingAt()) {
            return;
          }
          boolean isPrefixed = name.startsWith(PREFIX);
          String key =
              isPrefixed
                  ? Optional.ofNullable(prefixed.get(normalize(name)))
                      .or(() -> keyUnderWildcard(name, keys))
                      .orElse(null)
                  : unprefixed.get(normalize(name));
          if (key == null) {
            if ((isPrefixed || name.startsWith("COMMON_SECURITY"))
                && (!value.isEmpty() || MisspelledSettings.concernsSecurity(name))) {
              unknown.add(name);
            }
          } else if (!value.isEmpty() || keepsEmpty.test(key)) {
            values.merge(key, value, (earlier, later) -> isPrefixed ? later : earlier);
          }
        });
    return new EnvironmentSettings(values, unknown);
  }

  /// Returns the canonical variable of a key, such as `ELANUS_KAFKA_BROKERLIST`.
  static String variableOf(String key) {
    String name = key.startsWith(OWN_SECTION) ? key.substring(OWN_SECTION.length()) : key;
    return PREFIX + name.replace('.', '_').toUpperCase(Locale.ROOT);
  }

  private static String normalize(String name) {
    return name.replace("_", "").replace(".", "").toUpperCase(Locale.ROOT);
  }

  private static Optional<String> keyUnderWildcard(String name, Set<String> keys) {
    for (String key : keys) {
      if (!key.endsWith(".*")) {
        continue;
      }
      String section = key.substring(0, key.length() - 1);
      for (int end = name.indexOf('_'); end > 0; end = name.indexOf('_', end + 1)) {
        if (normalize(name.substring(0, end)).equals(normalize(variableOf(section)))) {
          String rest = name.substring(end + 1).toLowerCase(Locale.ROOT);
          return Optional.of(section + rest.replace('_', '.').replace("..", "_"));
        }
      }
    }
    return Optional.empty();
  }

  /// Omits the values, which may be secrets.
  @Override
  public String toString() {
    return "environment with " + values.keySet();
  }
}
