package io.elanus.dist.launcher;

import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/// Chooses the heap size, the collector and the sizing policy of a server. See decision 0016.
final class ServerHeap {
  /// The server rejects a smaller budget with an explanation, for which it needs a heap.
  private static final long MIN_BUDGET_MB = 256;

  private static final int G1_MIN_PROCESSORS = 2;
  private static final long G1_MIN_HEAP_BYTES = 1L << 30;

  private ServerHeap() {}

  /// Returns the options, which precede the user's, so that the user's `-Xmx` takes precedence.
  static List<String> options(Installation installation, UserOptions user, long budgetMb)
      throws IOException {
    List<String> size = budgetMb < MIN_BUDGET_MB ? List.of() : List.of("-Xmx" + budgetMb / 2 + "m");
    List<String> options = new ArrayList<>(size);
    if (!user.choosesCollector()) {
      options.add(isLargeMachine(installation, user, size) ? "-XX:+UseG1GC" : "-XX:+UseSerialGC");
    }
    // The JVM rejects a minimum above the maximum, so the two ratios are only set together.
    if (!user.anyStartsWith("-XX:MinHeapFreeRatio", "-XX:MaxHeapFreeRatio")) {
      options.addAll(List.of("-XX:MinHeapFreeRatio=25", "-XX:MaxHeapFreeRatio=45"));
      // G1 would start marking at 45%, which a heap of that size exceeds as soon as marking ends.
      options.add("-XX:InitiatingHeapOccupancyPercent=80");
    }
    options.addAll(
        List.of(
            "-XX:-ShrinkHeapInSteps",
            "-XX:+ExplicitGCInvokesConcurrent",
            "-XX:TrimNativeHeapInterval=2000",
            "-Xlog:trimnative=off"));
    return options;
  }

  /// Returns `elanus.memory.budgetMb` from `--set`, the environment or the `--config` file, in this
  /// order, or 0. It searches the text, because the server's parser takes too long to load.
  static long budgetMb(List<String> arguments, Map<String, String> environment) {
    List<String> sources = new ArrayList<>();
    String config = configFile(arguments);
    // Reading a pipe would leave nothing for the server.
    if (new File(config).isFile()) {
      sources.add(UserOptions.readWithoutComments(config));
    }
    for (Map.Entry<String, String> variable : environment.entrySet()) {
      if (variable.getKey().replace("_", "").equals("ELANUSMEMORYBUDGETMB")) {
        sources.add("budgetMb=" + variable.getValue().replace("_", ""));
      }
    }
    sources.addAll(arguments);
    return lastNumber("(?i)budgetMb[\"' ]*[:=][\"' ]*", String.join("\n", sources));
  }

  private static String configFile(List<String> arguments) {
    String file = "";
    String previous = "";
    for (String argument : arguments) {
      if (previous.equals("--config")) {
        file = argument;
      } else if (argument.startsWith("--config=")) {
        file = argument.substring("--config=".length());
      }
      previous = argument;
    }
    return file;
  }

  /// Asks a JVM with the server's sizing options, since it knows the container's limits and its own
  /// defaults. It gets no other options, so that no agent is started twice.
  private static boolean isLargeMachine(
      Installation installation, UserOptions user, List<String> size) throws IOException {
    List<String> processors =
        user.startingWith(
            "-XX:ActiveProcessorCount=", "-XX:+UseContainerSupport", "-XX:-UseContainerSupport");
    if (processors.isEmpty() && Runtime.getRuntime().availableProcessors() < G1_MIN_PROCESSORS) {
      return false;
    }
    List<String> arguments = new ArrayList<>(size);
    arguments.addAll(processors);
    arguments.addAll(user.startingWith("-Xms", "-Xmx", "-XX:MaxHeapSize=", "-XX:MaxRAM"));
    arguments.addAll(List.of("-XX:+UseG1GC", "-XX:+PrintFlagsFinal", "--version"));
    Process jvm = installation.java(arguments).redirectErrorStream(true).start();
    String flags = new String(jvm.getInputStream().readAllBytes(), StandardCharsets.ISO_8859_1);
    return lastNumber(" MaxHeapSize += ", flags) >= G1_MIN_HEAP_BYTES
        && lastNumber(" ParallelGCThreads += ", flags) >= G1_MIN_PROCESSORS;
  }

  /// Returns the last number in `text` that follows the regular expression `prefix`, or 0.
  private static long lastNumber(String prefix, String text) {
    Matcher matcher = Pattern.compile(prefix + "(\\d{1,18})").matcher(text);
    long number = 0;
    while (matcher.find()) {
      number = Long.parseLong(matcher.group(1));
    }
    return number;
  }
}
