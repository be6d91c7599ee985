package io.elanus.dist.launcher;

import java.io.BufferedReader;
import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.util.ArrayList;
import java.util.List;
import java.util.StringTokenizer;

/// The options that a JDK accepts, among those that any release may remove.
///
/// The launcher omits its own options if they are missing here. It cannot pass
/// `-XX:+IgnoreUnrecognizedVMOptions` instead, which would also hide typos in the user's options.
///
/// @param names the names of the `-XX` flags, and [#ALLOW_UNSAFE] if it is accepted; empty if the
///   JVM did not list its flags
record SupportedOptions(List<String> names) {
  /// JEP 498 announces the removal of this option.
  static final String ALLOW_UNSAFE = "--sun-misc-unsafe-memory-access=allow";

  private static final String FLAG_PREFIX = "-XX:";

  /// Asks a JVM of the installation, which takes about 0.2 s of CPU.
  static SupportedOptions probe(Installation installation) throws IOException {
    List<String> names = listFlags(installation, List.of(ALLOW_UNSAFE));
    if (names.isEmpty()) {
      return new SupportedOptions(listFlags(installation, List.of()));
    }
    names.add(ALLOW_UNSAFE);
    return new SupportedOptions(names);
  }

  /// Returns no names if the JVM rejects `options`.
  private static List<String> listFlags(Installation installation, List<String> options)
      throws IOException {
    List<String> arguments = new ArrayList<>(options);
    arguments.addAll(
        List.of(
            "-Xmx64m",
            "-XX:+UnlockDiagnosticVMOptions",
            "-XX:+UnlockExperimentalVMOptions",
            "-XX:+PrintFlagsFinal",
            "--version"));
    Process jvm = installation.java(arguments).redirectError(Redirect.DISCARD).start();
    List<String> names = new ArrayList<>();
    try (BufferedReader output = jvm.inputReader()) {
      for (String line : output.readAllLines()) {
        // A flag is printed as "TYPE NAME = VALUE".
        StringTokenizer words = new StringTokenizer(line.substring(0, line.indexOf(" = ") + 1));
        if (words.countTokens() == 2) {
          words.nextToken();
          names.add(words.nextToken());
        }
      }
    }
    return names;
  }

  /// Returns `options` without those that the JDK is known to lack.
  List<String> filter(List<String> options) {
    List<String> supported = new ArrayList<>();
    for (String option : options) {
      if (names.isEmpty() || accepts(option)) {
        supported.add(option);
      }
    }
    return supported;
  }

  private boolean accepts(String option) {
    if (option.startsWith(FLAG_PREFIX)) {
      String flag = option.substring(FLAG_PREFIX.length());
      return names.contains(new StringTokenizer(flag, "+-=").nextToken());
    }
    return !option.equals(ALLOW_UNSAFE) || names.contains(option);
  }
}
