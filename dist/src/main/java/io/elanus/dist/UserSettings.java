package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.ConfigBinder.Setting;
import io.elanus.base.config.Key;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.time.SystemClock;
import io.elanus.base.trace.Tracer;
import io.elanus.dist.local.ClusterSpec;
import io.elanus.dist.trace.TraceConfig;
import io.elanus.server.config.ConfigFile;
import io.elanus.server.config.MemoryConfig;
import io.elanus.server.config.MisspelledSettings;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The settings from the configuration file, overridden by the environment, overridden by the
/// command line.
///
/// @param ignored the unknown keys of the file and the unknown `ELANUS_` variables
record UserSettings(Settings settings, Set<String> ignored) {
  private static final Logger log = LoggerFactory.getLogger(UserSettings.class);

  /// Limits the warning, because a complete milvus.yaml has hundreds of unknown keys.
  private static final int SHOWN_KEYS = 10;

  /// The settings of a cluster's stores, which a file that is shared with a cluster may have. They
  /// are listed by section, because a standalone server runs without the classes that declare them.
  private static final List<String> STORE_SECTIONS =
      List.of("etcd.*", "kafka.*", "minio.*", "elanus.cache.*", "elanus.kafka.*", "elanus.wal.*");

  /// Returns the configuration records that `kind` reads besides [NodeSettings].
  static List<Class<? extends Record>> additionalTypes(ServerKind kind) {
    return kind == ServerKind.STANDALONE
        ? List.of(LogConfig.class, TraceConfig.class)
        : List.of(LogConfig.class, TraceConfig.class, ClusterStorage.class);
  }

  /// Returns all settings of `kind`.
  static List<Setting> declared(ServerKind kind) {
    List<Setting> settings = new ArrayList<>(NodeSettings.declared());
    additionalTypes(kind).forEach(type -> settings.addAll(ConfigBinder.settings(type)));
    return settings;
  }

  /// Like [#merge], for a server in this JVM: also sets the log level, and warns if its heap does
  /// not fit the budget.
  static UserSettings read(ServerKind kind, ServerOptions options) throws StartupException {
    UserSettings merged = merge(kind, options);
    Logging.configure(ConfigBinder.bind(LogConfig.class, merged.settings()));
    if (merged.settings().get("common.security.defaultRootPassword") != null
        && merged.settings().get("common.security.authorizationEnabled") == null) {
      Main.printMessage(
          "warning: root has a password, but no client needs one unless you set common.security.authorizationEnabled=true");
    }
    if (ConfigBinder.bind(MemoryConfig.class, merged.settings()).isHeapOversized()) {
      Main.printMessage(
          "warning: with this maximum heap size the process can exceed its memory budget; lower -Xmx or raise "
              + MemoryBudget.SETTING);
    }
    return merged;
  }

  /// Reads and merges the settings. An unknown key is an error on the command line, but only a
  /// warning in the file, which may have been written for Milvus, and in the environment, which
  /// other programs share. [SettingGuards] has the exceptions.
  static UserSettings merge(ServerKind kind, ServerOptions options) throws StartupException {
    List<Setting> declared = declared(kind);
    Set<String> known = ConfigBinder.knownKeys(declared);
    Set<String> valid = new TreeSet<>(known);
    if (kind == ServerKind.STANDALONE) {
      valid.addAll(STORE_SECTIONS);
    }
    Predicate<String> keepsEmpty =
        key ->
            declared.stream().anyMatch(setting -> setting.emptyOf(key) != Key.Empty.UNSET)
                || isMisspelledSecurity(key, valid);
    Settings fromFile =
        options.config() == null ? Settings.EMPTY : ConfigFile.read(options.config(), keepsEmpty);
    Set<String> unknown = Settings.of(options.overrides()).unknownKeys(known);
    if (!unknown.isEmpty()) {
      throw new StartupException(
          "unknown setting "
              + String.join(", ", unknown)
              + " in --set; docs/reference/settings.md lists them",
          null);
    }
    Set<String> ignored = new TreeSet<>(fromFile.unknownKeys(known));
    if (!ignored.isEmpty()) {
      List<String> shown = ignored.stream().limit(SHOWN_KEYS).toList();
      int others = ignored.size() - shown.size();
      Main.printMessage(
          "warning: "
              + options.config()
              + " contains unknown settings, which are ignored: "
              + String.join(", ", shown)
              + (others > 0 ? " and " + others + " more (all are in the log)" : ""));
    }
    EnvironmentSettings environment =
        EnvironmentSettings.read(options.environment(), known, keepsEmpty);
    if (!environment.unknown().isEmpty()) {
      ignored.addAll(environment.unknown());
      Main.printMessage(
          "warning: these environment variables are not settings of this command, and are ignored: "
              + String.join(", ", environment.unknown()));
    }
    LocalDate today =
        LocalDate.ofInstant(Instant.ofEpochMilli(SystemClock.INSTANCE.wallMs()), ZoneOffset.UTC);
    Settings settings =
        SettingGuards.withDatedOverrides(fromFile.with(environment.values()), today)
            .with(options.overrides());
    if (!ignored.isEmpty()) {
      SettingGuards.rejectMisspelled(valid, fromFile, options.environment(), settings);
    }
    SettingGuards.rejectUnexpanded(settings, ignored);
    boolean runsNodes =
        kind == ServerKind.NODE || options.processes().containsKey(ClusterSpec.NODE);
    return new UserSettings(
        runsNodes ? ClusterStorageConfig.withNodeDefaults(settings) : settings, ignored);
  }

  /// Such a key must be reported even without a value, which may have been taken for a comment.
  private static boolean isMisspelledSecurity(String key, Set<String> valid) {
    return MisspelledSettings.concernsSecurity(key)
        && !Settings.of(Map.of(key, "")).unknownKeys(valid).isEmpty()
        && valid.stream()
            .noneMatch(each -> each.regionMatches(true, 0, key + ".", 0, key.length() + 1));
  }

  /// Creates the tracer of the process. The caller closes it.
  Tracer tracer(ServerKind kind) {
    return ConfigBinder.bind(TraceConfig.class, settings).open("elanus-" + kind.command());
  }

  /// Logs all unknown keys. Call this after the log file has been opened.
  void logIgnored() {
    if (!ignored.isEmpty()) {
      log.atInfo().addKeyValue("keys", ignored).log("ignoring unknown settings");
    }
  }

  /// Warns if the setting `key` binds a port to a non-loopback address while authentication is
  /// disabled.
  void warnIfExposed(String key) {
    String address = settings.get(key);
    boolean authenticated =
        Boolean.parseBoolean(settings.get("common.security.authorizationEnabled"));
    if (address != null && !authenticated && NodeSettings.isBeyondLoopback(address)) {
      Main.printMessage(
          "warning: listening on "
              + address
              + " without authentication: anyone who can reach this port can "
              + (key.equals("proxy.bind")
                  ? "read and change everything"
                  : "list and probe all collections"));
    }
  }
}
