package io.elanus.engine.model;

import io.elanus.base.error.DbException;
import java.io.BufferedOutputStream;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.JarURLConnection;
import java.net.URISyntaxException;
import java.net.URL;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.CodeSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.jar.JarEntry;
import java.util.jar.JarFile;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/// Builds the command that starts a [ModelWorker] with the server's own Java runtime.
///
/// The class path is derived from the classes that the worker needs, because `java.class.path` does
/// not list them in an application server or an executable Spring Boot jar.
final class WorkerCommand {
  private static final List<String> JVM_OPTIONS =
      List.of(
          // A later JDK may lack some of these options, and the user passes none to this JVM.
          "-XX:+IgnoreUnrecognizedVMOptions",
          // Precedes the other options, so that it applies to warnings about them.
          "-XX:+DisplayVMOutputToStderr",
          "-XX:+UseSerialGC",
          "-Xms8m",
          "-Xmn4m",
          "-XX:TieredStopAtLevel=1",
          "-XX:-UsePerfData",
          // A crash leaves no files behind, and nothing but responses goes to standard output.
          "-XX:-CreateCoredumpOnCrash",
          "-XX:+SuppressFatalErrorMessage",
          "-Xlog:disable",
          "--enable-native-access=ALL-UNNAMED",
          "-Dslf4j.internal.verbosity=ERROR",
          // DJL otherwise sends telemetry when it runs on AWS.
          "-DOPT_OUT_TRACKING=true");

  /// The system properties that tell the libraries where their native code is or may be extracted.
  private static final String INHERITED_PROPERTIES =
      "user\\.home|onnxruntime\\..*|(DJL|ENGINE)_CACHE_DIR|RUST_LIBRARY_PATH";

  /// Variables that are meant for the server, such as its agents and heap size.
  private static final List<String> SERVER_VARIABLES =
      List.of("JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "_JAVA_OPTIONS", "MALLOC_MMAP_THRESHOLD_");

  /// The arguments of a worker, each of which is passed as `NAME=value`.
  enum Argument {
    MEMORY_BYTES,
    NAME,
    ONNX,
    TOKENIZER,
    POOLING,
    NORMALIZES,
    MAX_TOKENS,
    TRUNCATES_LEFT,
    TEMPORARY;

    private String with(Object value) {
      return name() + "=" + value;
    }

    /// Returns the value of this argument in a command line.
    String in(String[] args) {
      String prefix = with("");
      return Stream.of(args)
          .filter(each -> each.startsWith(prefix))
          .findFirst()
          .orElseThrow()
          .substring(prefix.length());
    }
  }

  private WorkerCommand() {}

  /// Returns the command.
  ///
  /// @param temporary an empty directory for the worker's files
  /// @throws DbException PARAMETER_INVALID if the optional libraries are missing, or do not exist
  ///   for this platform
  static ProcessBuilder of(String name, ModelDirectory files, long limitBytes, Path temporary)
      throws IOException {
    checkRuntime();
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    command.addAll(JVM_OPTIONS);
    command.add("-Xmx" + limitBytes / 2 / (1 << 20) + "m");
    command.add("-Djava.io.tmpdir=" + temporary);
    for (String key : System.getProperties().stringPropertyNames()) {
      if (key.matches(INHERITED_PROPERTIES)) {
        command.add("-D" + key + "=" + System.getProperty(key));
      }
    }
    command.addAll(List.of("-cp", classPath(temporary), ModelWorker.class.getName()));
    command.addAll(
        List.of(
            Argument.MEMORY_BYTES.with(limitBytes),
            Argument.NAME.with(name),
            Argument.ONNX.with(files.onnx()),
            Argument.TOKENIZER.with(files.tokenizer()),
            Argument.POOLING.with(files.pooling()),
            Argument.NORMALIZES.with(files.normalizes()),
            Argument.MAX_TOKENS.with(files.maxTokens()),
            Argument.TRUNCATES_LEFT.with(files.truncatesLeft()),
            Argument.TEMPORARY.with(temporary)));
    ProcessBuilder builder = new ProcessBuilder(command);
    builder.environment().keySet().removeIf(WorkerCommand::isServerVariable);
    builder.environment().put("MALLOC_ARENA_MAX", "1");
    return builder;
  }

  static void checkRuntime() {
    checkPlatform(System.getProperty("os.name"), System.getProperty("os.arch"));
    oneClassPerLibrary();
  }

  static void checkPlatform(String system, String architecture) {
    if (system.startsWith("Mac") && !architecture.equals("aarch64")) {
      throw DbException.invalid(
          "on macOS, local models require Apple silicon and a JDK for it, because ONNX Runtime has"
              + " no library for Intel Macs; use a remote provider instead");
    }
  }

  /// Settings can be passwords, which a process that runs foreign models should not hold.
  static boolean isServerVariable(String name) {
    return SERVER_VARIABLES.contains(name) || name.startsWith("ELANUS_");
  }

  private static String classPath(Path temporary) throws IOException {
    Map<String, String> entries = new LinkedHashMap<>();
    for (Class<?> type : oneClassPerLibrary()) {
      URL location = locationOf(type);
      if (!entries.containsKey(location.toString())) {
        Path copy = temporary.resolve(entries.size() + ".jar");
        entries.put(location.toString(), fileOf(location, copy).toString());
      }
    }
    return String.join(File.pathSeparator, entries.values());
  }

  private static URL locationOf(Class<?> type) throws IOException {
    CodeSource source = type.getProtectionDomain().getCodeSource();
    if (source != null && source.getLocation() != null) {
      return source.getLocation();
    }
    // Classes from the AOT cache of a release archive have no code source.
    URL file = type.getResource("/" + type.getName().replace('.', '/') + ".class");
    if (file != null && file.openConnection() instanceof JarURLConnection connection) {
      return connection.getJarFileURL();
    }
    throw new IOException("the location of " + type + " is unknown");
  }

  private static List<Class<?>> oneClassPerLibrary() {
    try {
      Class<?> djl = find("ai.djl.util.JsonUtils");
      return List.of(
          ModelWorker.class,
          DbException.class,
          find("org.slf4j.Logger"),
          find("ai.onnxruntime.OrtEnvironment"),
          find("ai.djl.huggingface.tokenizers.HuggingFaceTokenizer"),
          djl,
          // Shading would replace the name of Gson with that of the server's relocated copy.
          djl.getField("GSON").getType());
    } catch (ReflectiveOperationException | LinkageError e) {
      throw missingLibraries(e);
    }
  }

  private static Class<?> find(String name) throws ClassNotFoundException {
    return Class.forName(name, /* initialize= */ false, WorkerCommand.class.getClassLoader());
  }

  static DbException missingLibraries(Throwable cause) {
    return DbException.invalid(
            "local models require com.microsoft.onnxruntime:onnxruntime and"
                + " ai.djl.huggingface:tokenizers with native code for this platform, which are"
                + " in the models extra of the wheel and of elanus-runtime ("
                + cause
                + ")")
        .causedBy(cause);
  }

  /// Returns the file or directory at `location`. A jar that is nested in another one is written to
  /// `copy`.
  static Path fileOf(URL location, Path copy) throws IOException {
    if (location.getProtocol().equals("file")) {
      try {
        return Path.of(location.toURI());
      } catch (URISyntaxException e) {
        return Path.of(location.getPath()); // Some class loaders do not escape their URLs.
      }
    }
    if (!(location.openConnection() instanceof JarURLConnection connection)) {
      throw new IOException(location + " is neither a file nor a jar");
    }
    JarFile jar = connection.getJarFile(); // Shared with the class loader, so it stays open.
    try (ZipOutputStream out =
        new ZipOutputStream(new BufferedOutputStream(Files.newOutputStream(copy)))) {
      out.setLevel(Deflater.NO_COMPRESSION);
      for (JarEntry entry : Collections.list(jar.entries())) {
        if (isNeeded(entry.getName())) {
          out.putNextEntry(new ZipEntry(entry.getName()));
          try (InputStream in = jar.getInputStream(entry)) {
            in.transferTo(out);
          }
        }
      }
    }
    return copy;
  }

  /// Omits the debug symbols of native libraries and the server's relocated dependencies, which are
  /// most of the bytes.
  private static boolean isNeeded(String entry) {
    return !entry.endsWith(".pdb") && !entry.contains(".dSYM/") && !entry.contains("/shaded/");
  }

  /// Deletes as much of a worker's temporary directory as possible.
  static void delete(Path temporary) {
    delete(temporary, _ -> true);
  }

  /// Deletes the extracted native libraries once they are loaded, because nobody could if the
  /// worker and the server were killed together.
  static void deleteExtracted(Path temporary) {
    delete(temporary, path -> !path.toString().endsWith(".jar"));
  }

  private static void delete(Path temporary, Predicate<Path> filter) {
    try (Stream<Path> paths = Files.walk(temporary)) {
      paths
          .filter(filter)
          .sorted(Comparator.reverseOrder())
          .forEach(path -> path.toFile().delete());
    } catch (IOException | UncheckedIOException e) {
      // The rest is left to the system's cleanup of temporary files.
    }
  }
}
