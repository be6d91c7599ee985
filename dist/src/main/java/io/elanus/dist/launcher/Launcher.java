package io.elanus.dist.launcher;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.lang.ProcessBuilder.Redirect;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;

/// Tells `bin/elanus` how to start the JVM of a command. See decision 0024.
public final class Launcher {
  private static final Set<String> ROLES =
      Set.of("node", "coordinator", "proxy", "streamingnode", "querynode", "datanode");

  /// The commands besides the roles that need the clients or settings of etcd, Kafka and S3.
  private static final Set<String> CLUSTER_TOOLS =
      Set.of("cluster", "check", "settings", "backup", "restore", "recover");

  /// These end before the work of C2 pays off.
  private static final Set<String> SHORT_COMMANDS =
      Set.of(
          "search",
          "query",
          "update",
          "collections",
          "load",
          "drop",
          "models",
          "requests",
          "undrop",
          "upgrade",
          "replication",
          "check");

  /// Freed off-heap memory must go back to the system. By default, glibc keeps it in up to eight
  /// arenas per core.
  private static final List<String> SERVER_VARIABLES =
      List.of("MALLOC_ARENA_MAX=2", "MALLOC_MMAP_THRESHOLD_=262144");

  private static final String LOCALES = "/usr/lib/locale";

  /// How to start a JVM.
  ///
  /// @param variables the environment variables to add, as `NAME=value`
  /// @param options the JVM options, which precede those in `JAVA_OPTS`
  record Plan(List<String> variables, List<String> options, String classPath) {}

  private Launcher() {}

  /// Prints the lines `variable NAME=VALUE`, `option OPTION` and `classpath PATH`.
  ///
  /// The arguments are the JDK, the directory that contains `lib`, the script, and then the user's
  /// command line. The variable `USER_JVM_OPTIONS` has all JVM options from the user's environment,
  /// and `USER_LC_ALL` the user's `LC_ALL`.
  public static void main(String[] args) throws IOException {
    Plan plan =
        plan(
            new Installation(Path.of(args[0]), Path.of(args[1])),
            args[2],
            List.of(args).subList(3, args.length),
            System.getenv());
    StringBuilder lines = new StringBuilder();
    for (String variable : plan.variables()) {
      lines.append("variable ").append(variable).append('\n');
    }
    for (String option : plan.options()) {
      lines.append("option ").append(option).append('\n');
    }
    System.out.println(lines.append("classpath ").append(plan.classPath()));
  }

  static Plan plan(
      Installation installation,
      String script,
      List<String> arguments,
      Map<String, String> environment)
      throws IOException {
    String command = arguments.isEmpty() ? "" : arguments.getFirst();
    UserOptions user = UserOptions.parse(environment.getOrDefault("USER_JVM_OPTIONS", ""));
    List<String> variables = new ArrayList<>();
    // On Linux, the JVM garbles arguments and file names outside ASCII if the locale is C, or if
    // any category names one that is not installed. A working legacy locale is left alone.
    if ((new File(LOCALES, "C.utf8").isDirectory() || new File(LOCALES, "C.UTF-8").isDirectory())
        && !(namesLegacyEncoding(environment) && isLocaleInstalled(environment))) {
      variables.add("LC_ALL=C.UTF-8");
    }
    List<String> options = new ArrayList<>(Installation.COMMON_OPTIONS);
    // The JVM ignores this variable on Linux, and cannot load native libraries from a noexec /tmp.
    String temporary = environment.getOrDefault("TMPDIR", "");
    if (temporary.startsWith("/")
        && new File(temporary).isDirectory()
        && !user.anyStartsWith("-Djava.io.tmpdir=")) {
      options.add("-Djava.io.tmpdir=" + temporary);
    }
    AotCache cache = new AotCache(installation);
    if (command.equals("standalone") || ROLES.contains(command)) {
      long budgetMb = ServerHeap.budgetMb(arguments, environment);
      options.addAll(ServerHeap.options(installation, user, budgetMb));
      options.addAll(cache.serverOptions(user));
      for (String variable : SERVER_VARIABLES) {
        String name = variable.substring(0, variable.indexOf('='));
        if (environment.getOrDefault(name, "").isEmpty()) {
          variables.add(variable);
        }
      }
    } else if (!user.choosesCollector()) {
      // Clients share most of their libraries with the server.
      options.addAll(cache.isUsable(user) ? cache.serverOptions(user) : List.of());
      options.add("-XX:+UseSerialGC");
    }
    if (command.equals("cluster")) {
      // This JVM only supervises the processes that it starts with the script.
      options.addAll(List.of("-Delanus.launcher=" + script, "-XX:TieredStopAtLevel=1"));
    } else if (SHORT_COMMANDS.contains(command)
        || (command.equals("import") && arguments.contains("--sync"))) {
      options.add("-XX:TieredStopAtLevel=1");
      if (options.contains("-XX:+UnlockDiagnosticVMOptions")) {
        // With the profiles of the cache, C1 would compile much that only a server keeps calling.
        options.add("-XX:-AOTReplayTraining");
      }
    }
    if (command.equals("import")) {
      options.add("-Delanus.documents=" + installation.directory().resolve("lib/documents"));
    }
    boolean withCluster = ROLES.contains(command) || CLUSTER_TOOLS.contains(command);
    return new Plan(
        variables, cache.supportedOptions().filter(options), installation.classPath(withCluster));
  }

  /// Returns whether the name of the user's locale implies an encoding other than ASCII and UTF-8.
  static boolean namesLegacyEncoding(Map<String, String> environment) {
    for (String name : List.of("USER_LC_ALL", "LC_CTYPE", "LANG")) {
      String locale = environment.getOrDefault(name, "");
      if (!locale.isEmpty()) {
        return !locale.equals("C")
            && !locale.equals("POSIX")
            && !locale.toUpperCase(Locale.ROOT).contains("UTF");
      }
    }
    return false;
  }

  /// Asks `locale`, which prints a warning unless every category of the user's locale is installed.
  private static boolean isLocaleInstalled(Map<String, String> environment) {
    ProcessBuilder locale = new ProcessBuilder("locale").redirectOutput(Redirect.DISCARD);
    locale.environment().putAll(environment);
    locale.environment().put("LC_ALL", environment.getOrDefault("USER_LC_ALL", ""));
    try (InputStream warnings = locale.start().getErrorStream()) {
      return warnings.readAllBytes().length == 0;
    } catch (IOException _) {
      return false; // A system without this program has no legacy locales either.
    }
  }
}
