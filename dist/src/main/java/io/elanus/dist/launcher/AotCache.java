package io.elanus.dist.launcher;

import java.io.IOException;
import java.lang.module.ModuleDescriptor;
import java.lang.module.ModuleFinder;
import java.net.URI;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/// Records the AOT cache of an installation, and provides the options that use it. See decision
/// 0004.
///
/// The JVM does not link classes ahead of time if the module graph contains an incubator module.
/// The cache therefore comes with a copy of the Vector API for the boot class path.
public final class AotCache {
  private static final String VECTOR_MODULE = "jdk.incubator.vector";
  private static final String KERNEL_PACKAGE = "io.elanus.engine.index.vector.kernel.";
  private static final String KERNEL_SCALING =
      "-XX:CompileCommand=CompileThresholdScaling," + KERNEL_PACKAGE;

  /// The classes that use the Vector API. A compile command names each of them instead of a prefix,
  /// because a compiler matches it against its whole queue before every compilation. Comparing
  /// names took a sixth of the time of C1.
  static final List<String> KERNELS =
      List.of(
          "SimdKernels",
          "SimdArrayKernels",
          "SimdNarrowKernels",
          "SimdFastScanKernels",
          "Simd128RaBitQKernels",
          "Simd512RaBitQKernels");

  /// The entry points of kernels that are too long to gain from inlining. C2 would compile them
  /// again in each of their callers, for up to 0.2 s every time.
  private static final List<String> LONG_KERNELS =
      List.of(
          "SimdKernels::score",
          "SimdArrayKernels::*",
          "SimdNarrowKernels::score",
          "Simd128RaBitQKernels::estimate",
          "Simd512RaBitQKernels::estimate");

  private final Installation installation;
  private final Path directory;
  private final Path cache;
  private final Path vectorApi;
  private final Path exports;
  private final Path optionNames;
  private final Path fingerprint;

  /// Determined once, because that reads the attributes of every jar.
  private final boolean isCurrent;

  AotCache(Installation installation) {
    this.installation = installation;
    directory = installation.directory().resolve("aot");
    cache = directory.resolve("elanus.aot");
    vectorApi = directory.resolve("vector-api.jar");
    exports = directory.resolve("options");
    optionNames = directory.resolve("supported-options");
    fingerprint = directory.resolve("fingerprint");
    isCurrent = matchesFingerprint();
  }

  /// Records the cache, and exits with 1 if that fails. The arguments are the directories of the
  /// running JDK and of the installation.
  public static void main(String[] args) throws InterruptedException {
    Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(AotCache::killChildren));
    try {
      new AotCache(new Installation(Path.of(args[0]), Path.of(args[1]))).train();
    } catch (IOException e) {
      System.err.println("elanus: cannot record the AOT cache: " + e);
      System.exit(1);
    }
  }

  /// A JVM that outlived a terminated training would write to the files of the next one. It is not
  /// asked to exit, because it would first spend seconds on writing its profile.
  private static void killChildren() {
    for (ProcessHandle child : ProcessHandle.current().children().toList()) {
      child.destroyForcibly();
      child.onExit().join();
    }
  }

  /// Returns the options that give a server the Vector API, and the cache if it is usable.
  List<String> serverOptions(UserOptions user) {
    if (!isUsable(user)) {
      // The JVM prints a warning about the incubator module, and refuses to start if it lacks it.
      return ModuleFinder.ofSystem().find(VECTOR_MODULE).isPresent()
          ? List.of("--add-modules", VECTOR_MODULE)
          : List.of();
    }
    List<String> options = new ArrayList<>(sharedOptions());
    // The SIMD kernels must not wait as long as other methods: they are hundreds of times slower
    // until C2 has compiled them. With a factor of 0.01, C2 can do so before the methods of the
    // Vector API have profiles, and the code then allocates its vectors for good.
    for (String kernel : KERNELS) {
      options.add(KERNEL_SCALING + kernel + "::*,0.05");
    }
    options.addAll(List.of("-XX:AOTCache=" + cache, "-Xlog:aot*=off,cds*=off"));
    return options;
  }

  boolean isUsable(UserOptions user) {
    return !user.controlsClassDataSharing() && isCurrent;
  }

  /// Returns the options that the JDK accepts. They are stored with the cache, so that only a start
  /// without one spends time on asking a JVM.
  SupportedOptions supportedOptions() throws IOException {
    return isCurrent ? storedOptions() : SupportedOptions.probe(installation);
  }

  private SupportedOptions storedOptions() throws IOException {
    return new SupportedOptions(Files.readAllLines(optionNames));
  }

  /// Returns the options of both the training run and the servers.
  private List<String> sharedOptions() {
    List<String> options =
        new ArrayList<>(
            List.of(
                "-Xbootclasspath/a:" + vectorApi,
                "@" + exports,
                // The training run extracts RocksDB's library there, so it is as current as the
                // cache.
                "-Delanus.native=" + directory.resolve("native"),
                // The JVM turns these on by itself only if the Vector API is a module.
                "-XX:+UnlockExperimentalVMOptions",
                "-XX:+EnableVectorSupport",
                "-XX:+EnableVectorReboxing",
                "-XX:+EnableVectorAggressiveReboxing",
                // Without relocation, most of the cache stays in the page cache, not in anonymous
                // memory.
                "-XX:+UnlockDiagnosticVMOptions",
                "-XX:ArchiveRelocationMode=0",
                // Trained methods run as C1 code without profiling for their first 33,000 calls or
                // 260,000 loop iterations.
                "-XX:Tier2ProfileDelayFactor=100",
                "-XX:TieredOldPercentage=10000",
                "-XX:Tier2InvokeNotifyFreqLog=15",
                "-XX:Tier2BackedgeNotifyFreqLog=18",
                "-XX:CompileCommand=quiet"));
    for (String method : LONG_KERNELS) {
      options.add("-XX:CompileCommand=dontinline," + KERNEL_PACKAGE + method);
    }
    return options;
  }

  /// The JVM checks the cache itself, but not the copy of the Vector API.
  private boolean matchesFingerprint() {
    try {
      long recordedMs = Files.getLastModifiedTime(fingerprint).toMillis();
      List<Path> jars = installation.jars();
      for (Path jar : jars) {
        if (Files.getLastModifiedTime(jar).toMillis() > recordedMs) {
          return false;
        }
      }
      return Files.readString(fingerprint).equals(fingerprintOf(jars));
    } catch (IOException _) {
      return false;
    }
  }

  /// Describes the cache and what it was made from. It has no paths, so that a copy stays valid.
  private String fingerprintOf(List<Path> jars) throws IOException {
    List<Path> files = new ArrayList<>(jars);
    files.addAll(List.of(cache, vectorApi, exports, optionNames));
    StringBuilder text = new StringBuilder(Files.readString(installation.jdk().resolve("release")));
    for (Path file : files) {
      text.append(Files.size(file)).append(' ').append(file.getFileName()).append('\n');
    }
    return text.toString();
  }

  void train() throws IOException, InterruptedException {
    Path profile = directory.resolve("profile");
    Files.createDirectories(directory);
    for (Path file : List.of(fingerprint, cache, vectorApi, exports, optionNames, profile)) {
      Files.deleteIfExists(file);
    }
    Files.write(optionNames, SupportedOptions.probe(installation).names());
    copyVectorApi();
    runJvm(
        profile,
        "-XX:AOTMode=record",
        // Keeps the result independent of how fast the compilers are.
        "-Xbatch",
        // A few rounds of requests suffice to record that their methods deserve compilation.
        "-XX:Tier0InvokeNotifyFreqLog=5",
        "-XX:Tier3InvocationThreshold=32",
        // A method that reaches C2 here is compiled by C2 soon after its first use in every server,
        // so only the kernels and the hottest loops may.
        "-XX:Tier3InvokeNotifyFreqLog=19",
        "-XX:Tier4InvocationThreshold=1000000",
        "-XX:Tier4MinInvocationThreshold=1000000",
        "-XX:Tier4CompileThreshold=1000000",
        "-XX:Tier4BackEdgeThreshold=1000000",
        KERNEL_SCALING + "*::*,0.001",
        "io.elanus.dist.Main",
        "train");
    // Cached adapters are machine code for this processor, and the cache may be copied to another.
    runJvm(profile, "-XX:AOTMode=create", "-XX:AOTCache=" + cache, "-XX:-AOTAdapterCaching");
    Files.deleteIfExists(profile);
    // The JVM does not verify the content of the cache, so it must reach the disk first.
    for (Path file : List.of(cache, vectorApi, exports, optionNames)) {
      try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
        channel.force(/* metaData= */ true);
      }
    }
    Files.writeString(fingerprint, fingerprintOf(installation.jars()));
  }

  /// Copies the module's classes, and gives them the packages that `java.base` exports to it.
  private void copyVectorApi() throws IOException {
    Path module = Path.of(URI.create("jrt:/" + VECTOR_MODULE));
    try (FileSystem jar =
            FileSystems.newFileSystem(
                vectorApi, Map.of("create", "true", "compressionMethod", "STORED"));
        Stream<Path> files = Files.walk(module.resolve("jdk"))) {
      for (Path file : files.toList()) {
        Files.copy(file, jar.getPath(module.relativize(file).toString()));
      }
    }
    // The JVM compares the modification times of all jars. Installers that drop them restore just
    // one.
    Files.setLastModifiedTime(vectorApi, Files.getLastModifiedTime(installation.jars().getFirst()));
    Files.write(
        exports,
        Object.class.getModule().getDescriptor().exports().stream()
            .filter(export -> export.targets().contains(VECTOR_MODULE))
            .map(ModuleDescriptor.Exports::source)
            .sorted()
            .map(name -> "--add-exports=java.base/" + name + "=ALL-UNNAMED")
            .toList());
  }

  private void runJvm(Path profile, String... last) throws IOException, InterruptedException {
    List<String> arguments = new ArrayList<>(Installation.COMMON_OPTIONS);
    arguments.addAll(sharedOptions());
    arguments.addAll(List.of("-XX:+UseSerialGC", "-XX:AOTConfiguration=" + profile));
    arguments.addAll(List.of("-cp", installation.classPath(/* withCluster= */ false)));
    arguments.addAll(List.of(last));
    int status = installation.java(storedOptions().filter(arguments)).inheritIO().start().waitFor();
    if (status != 0) {
      throw new IOException("the JVM with " + last[0] + " exited with status " + status);
    }
  }
}
