package io.elanus.dist.launcher;

import java.io.File;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.StringJoiner;

/// A JDK and a built Elanus.
///
/// @param directory contains `lib`, and `aot` after a training run
record Installation(Path jdk, Path directory) {
  /// The options of every command.
  static final List<String> COMMON_OPTIONS =
      List.of(
          "--enable-native-access=ALL-UNNAMED",
          SupportedOptions.ALLOW_UNSAFE,
          "-XX:+UseCompactObjectHeaders",
          "-Xms32m",
          "-XX:+ExitOnOutOfMemoryError",
          // Otherwise a start generates a class for most constructors that it calls by reflection.
          "-Djdk.reflect.useNativeAccessorOnly=true",
          "-Dio.netty.allocator.numDirectArenas=2",
          "-Dio.netty.allocator.numHeapArenas=1",
          "-Dio.netty.jfr.enabled=false",
          "-Dio.netty.leakDetection.level=disabled",
          // Otherwise the JDK would not send the password of HTTPS_PROXY.
          "-Djdk.http.auth.tunneling.disabledSchemes=",
          // The SIMD kernels use one segment that spans the address space, so these checks cannot
          // fail. They would double the cost of a distance (14 instead of 7 ns for 100 dimensions).
          "-Djdk.incubator.vector.VECTOR_ACCESS_OOB_CHECK=0");

  /// Returns a builder of a process of this JDK.
  ProcessBuilder java(List<String> arguments) {
    ProcessBuilder builder = new ProcessBuilder(jdk.resolve("bin/java").toString());
    builder.command().addAll(arguments);
    return builder;
  }

  /// Returns the libraries of every command. They are sorted, because the AOT cache is valid only
  /// for a class path that starts with the one it was recorded with.
  List<Path> jars() {
    return jarsIn(directory.resolve("lib"));
  }

  /// Returns the class path, optionally followed by the clients of etcd, Kafka and the object
  /// stores.
  String classPath(boolean withCluster) {
    List<Path> jars = jars();
    // A release records its cache without the optional libraries, so that it is valid with any of
    // them.
    jars.addAll(jarsIn(directory.resolve("lib/languages")));
    jars.addAll(jarsIn(directory.resolve("lib/models")));
    if (withCluster) {
      jars.addAll(jarsIn(directory.resolve("lib/cluster")));
      jars.addAll(jarsIn(directory.resolve("lib/cloud")));
    }
    StringJoiner path = new StringJoiner(File.pathSeparator);
    for (Path jar : jars) {
      path.add(jar.toString());
    }
    return path.toString();
  }

  private static List<Path> jarsIn(Path folder) {
    String[] names = Objects.requireNonNullElse(folder.toFile().list(), new String[0]);
    Arrays.sort(names);
    List<Path> jars = new ArrayList<>();
    for (String name : names) {
      if (name.endsWith(".jar") && !name.startsWith(".")) {
        jars.add(folder.resolve(name));
      }
    }
    return jars;
  }
}
