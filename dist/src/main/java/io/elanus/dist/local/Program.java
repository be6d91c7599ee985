package io.elanus.dist.local;

import io.elanus.server.config.StartupException;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;

/// The external programs of a local cluster. Each is found on the `PATH`, unless its environment
/// variable names the executable.
enum Program {
  ETCD("apt-get install etcd-server"),
  MINIO("micromamba install -c conda-forge minio-server"),
  VERSITYGW("go install github.com/versity/versitygw/cmd/versitygw@v1.12.0"),
  MVN("apt-get install maven"),
  SETSID("apt-get install util-linux (a local cluster runs only on Linux)"),
  SETPRIV("apt-get install util-linux");

  private final String installCommand;

  Program(String installCommand) {
    this.installCommand = installCommand;
  }

  String executable() {
    return name().toLowerCase(Locale.ROOT);
  }

  String variable() {
    return "ELANUS_" + name();
  }

  String installCommand() {
    return installCommand;
  }

  /// Returns the absolute path of the executable.
  ///
  /// @throws StartupException if the program's variable names something else
  Optional<String> find(Map<String, String> environment) throws StartupException {
    String named = environment.getOrDefault(variable(), "");
    Optional<String> found =
        Arrays.stream(environment.getOrDefault("PATH", "").split(File.pathSeparator))
            .map(directory ->
                named.contains("/")
                    ? Path.of(named)
                    : Path.of(directory, named.isEmpty() ? executable() : named))
            .filter(file -> Files.isRegularFile(file) && Files.isExecutable(file))
            .map(file -> file.toAbsolutePath().toString())
            .findFirst();
    if (found.isEmpty() && !named.isEmpty()) {
      throw new StartupException(
          "%s is %s, which is not an executable; install %s with: %s"
              .formatted(variable(), named, executable(), installCommand),
          null);
    }
    return found;
  }

  /// Like [#find], but fails with the command that installs a missing program.
  String require(Map<String, String> environment) throws StartupException {
    return find(environment)
        .orElseThrow(() ->
            new StartupException(
                executable() + " is not on the PATH; install it with: " + installCommand, null));
  }
}
