package io.elanus.dist.launcher;

import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.StringTokenizer;

/// The JVM options that the user has set. The launcher adds none that would conflict with them.
record UserOptions(List<String> all) {
  /// Splits `options` at whitespace, and replaces each reference to a file by the options in it.
  static UserOptions parse(String options) {
    List<String> all = new ArrayList<>();
    for (String option : words(options)) {
      if (option.startsWith("@")) {
        all.addAll(words(readWithoutComments(option.substring(1))));
      } else if (option.startsWith("-XX:VMOptionsFile=")) {
        all.addAll(words(readWithoutComments(option.substring(option.indexOf('=') + 1))));
      } else {
        all.add(option);
      }
    }
    return new UserOptions(all);
  }

  private static List<String> words(String text) {
    List<String> words = new ArrayList<>();
    StringTokenizer tokens = new StringTokenizer(text, " \t\r\n\"'");
    while (tokens.hasMoreTokens()) {
      words.add(tokens.nextToken());
    }
    return words;
  }

  /// Returns the text of a file without its `#` comments. It is empty for an unreadable file, which
  /// the command reports when it reads the file itself.
  static String readWithoutComments(String file) {
    try (InputStream in = new FileInputStream(file)) {
      // Not ".", which stops at the byte 0x85 of a UTF-8 sequence.
      return new String(in.readAllBytes(), StandardCharsets.ISO_8859_1).replaceAll("#[^\r\n]*", "");
    } catch (IOException _) {
      return "";
    }
  }

  /// Returns the options that start with one of `prefixes`, in their order.
  List<String> startingWith(String... prefixes) {
    List<String> matches = new ArrayList<>();
    for (String option : all) {
      for (String prefix : prefixes) {
        if (option.startsWith(prefix)) {
          matches.add(option);
          break;
        }
      }
    }
    return matches;
  }

  boolean anyStartsWith(String... prefixes) {
    return !startingWith(prefixes).isEmpty();
  }

  boolean choosesCollector() {
    return anyStartsWith(
        "-XX:+UseSerialGC",
        "-XX:+UseParallelGC",
        "-XX:+UseG1GC",
        "-XX:+UseZGC",
        "-XX:+UseShenandoahGC",
        "-XX:+UseEpsilonGC");
  }

  boolean controlsClassDataSharing() {
    return anyStartsWith(
        "-Xshare",
        "-XX:AOT",
        "-XX:+AOT",
        "-XX:-AOT",
        "-XX:Shared",
        "-XX:ArchiveClassesAtExit",
        "-XX:+AutoCreateShared",
        "-XX:+RecordDynamicDump");
  }
}
