package io.elanus.dist;

import io.elanus.base.config.ConfigBinder;
import io.elanus.base.config.Settings;
import io.elanus.base.memory.MemoryBudget;
import io.elanus.base.trace.Tracer;
import io.elanus.dist.trace.TraceConfig;
import io.elanus.server.config.ConfigFile;
import io.elanus.server.config.MemoryConfig;
import io.elanus.server.config.NodeSettings;
import io.elanus.server.config.StartupException;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The settings of a command line and its file.
///
/// Immutable.
///
/// @param ignored the file's keys that nothing here reads
record UserSettings(Settings settings, Set<String> ignored) {
  private static final Logger log = LoggerFactory.getLogger(UserSettings.class);

  /// A whole milvus.yaml would fill the screen.
  private static final int SHOWN_KEYS = 10;

  /// The configuration records of a command: those of a node, of traces, and `additional`.
  static List<Class<? extends Record>> records(List<Class<? extends Record>> additional) {
    List<Class<? extends Record>> records = new ArrayList<>(NodeSettings.records());
    records.add(TraceConfig.class);
    records.addAll(additional);
    return records;
  }

  /// Reads both. A key that is not known only warns when the file has it, for the file may be
  /// another product's; on the command line it is a mistake.
  ///
  /// @param additional configuration records that the command reads besides those of every server
  static UserSettings read(ServerOptions options, List<Class<? extends Record>> additional)
      throws StartupException {
    Set<String> known = ConfigBinder.knownKeys(records(additional));
    Settings fromFile =
        options.config() == null ? Settings.EMPTY : ConfigFile.read(options.config());
    Set<String> unknown = Settings.of(options.set()).unknownKeys(known);
    if (!unknown.isEmpty()) {
      throw new StartupException(
          "unknown setting "
              + String.join(", ", unknown)
              + " in --set; docs/reference/settings.md lists them",
          null);
    }
    Set<String> ignored = fromFile.unknownKeys(known);
    if (!ignored.isEmpty()) {
      List<String> shown = ignored.stream().limit(SHOWN_KEYS).toList();
      int others = ignored.size() - shown.size();
      Main.printMessage(
          "warning: "
              + options.config()
              + " holds settings that are not known here and have no effect: "
              + String.join(", ", shown)
              + (others > 0 ? " and " + others + " more (all are in the log)" : ""));
    }
    Settings settings = fromFile.with(options.set());
    if (ConfigBinder.bind(MemoryConfig.class, settings).isHeapOversized()) {
      Main.printMessage(
          "warning: with this maximum heap size the process can exceed its memory budget; lower -Xmx or raise "
              + MemoryBudget.SETTING);
    }
    return new UserSettings(settings, ignored);
  }

  /// What records the process's part of traces.
  Tracer tracer(ServerKind kind) {
    return ConfigBinder.bind(TraceConfig.class, settings).open("elanus-" + kind.command());
  }

  /// Into the log, once it is open.
  void logIgnored() {
    if (!ignored.isEmpty()) {
      log.atInfo().addKeyValue("keys", ignored).log("settings without effect");
    }
  }

  /// Says so when others than this machine can reach the port of `key` without a login.
  void warnIfExposed(String key) {
    String address = settings.get(key);
    boolean authenticated =
        Boolean.parseBoolean(settings.get("common.security.authorizationEnabled"));
    if (address == null || authenticated) {
      return;
    }
    try {
      if (!InetAddress.getByName(address).isLoopbackAddress()) {
        Main.printMessage(
            "warning: listening on "
                + address
                + ", where nobody has to log in: whoever reaches this port can "
                + (key.equals("proxy.bind")
                    ? "read and change everything"
                    : "list and probe all collections"));
      }
    } catch (UnknownHostException e) {
      return; // The start refuses it and says why.
    }
  }
}
