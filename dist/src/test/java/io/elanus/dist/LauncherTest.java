package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.dist.launcher.Launcher;
import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.CodeBuilder;
import java.lang.constant.ClassDesc;
import java.lang.constant.MethodTypeDesc;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.condition.EnabledOnJre;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.JRE;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.EnumSource.Mode;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests `bin/elanus` and `dist/checkout.sh` in a miniature checkout, with shell scripts in place
/// of Maven and the JDK.
@Timeout(300)
@Tag("full")
class LauncherTest {
  private static final String SOURCE = "engine/index/src/main/java/Index.java";
  private static final String LIBRARY = "dist/target/elanus/lib/library.jar";
  private static final String TRAINING_STAMP = "dist/target/elanus/aot/.attempted";
  private static final String COLLECTOR = "-XX:\\+Use\\w+GC";
  private static final String REAL_JAVA =
      Path.of(System.getProperty("java.home"), "bin", "java").toString();

  @TempDir private Path home;
  private final Map<String, String> environment = new HashMap<>();

  /// Creates the checkout. The fake `mvn` appends its arguments to the file `builds` and fails if a
  /// source contains `broken`. The fake `java` writes its arguments to the file `arguments`, and
  /// passes the launcher's classes and questions about the machine on to the real one.
  @BeforeEach
  void createCheckout() throws Exception {
    Files.copy(
        Path.of("../bin/elanus"), Files.createDirectory(home.resolve("bin")).resolve("elanus"));
    write("dist/checkout.sh", Files.readString(Path.of("checkout.sh")));
    write("dist/toolchain.sh", Files.readString(Path.of("toolchain.sh")));
    write("pom.xml", "");
    write(SOURCE, "original");
    write("dist/src/main/resources/io/elanus/dist/help.txt", "Usage");
    write("jdk/release", "JAVA_VERSION=\"25.0.1\"");
    write(LIBRARY, "");
    script(
        "jdk/bin/java",
        """
        case "$*" in *PrintFlagsFinal* | *io.elanus.dist.launcher.*) exec '%s' "$@" ;; esac
        printf '%%s\\n' "$@" >'%s'
        case "$*" in *AOTMode=record*) [ -z "$FAIL_TRAINING" ] || exit 1 ;; esac
        case "$*" in *AOTMode=create*) echo invalid >'%s' ;; esac
        echo java started
        [ -z "$SHOW_PROCESS" ] || echo "$$ $MALLOC_ARENA_MAX $JAVA_TOOL_OPTIONS"
        """
            .formatted(
                REAL_JAVA,
                home.resolve("arguments"),
                home.resolve("dist/target/elanus/aot/elanus.aot")));
    script("jdk/bin/javac", "");
    writeLauncherJar();
    // Most tests do not need the training that follows a build.
    write(TRAINING_STAMP, Files.readString(home.resolve("jdk/release")));
    script(
        "tools/mvn",
        """
        case "$*" in *--version) exec echo Apache Maven 3.10.0 ;; esac
        echo "$@" >>builds; mkdir -p dist/target/elanus/lib; ! grep -rq broken engine
        """);
  }

  private void writeLauncherJar() throws Exception {
    Path classes = Path.of(Launcher.class.getResource("Launcher.class").toURI()).getParent();
    Path file = home.resolve(LIBRARY).resolveSibling("elanus-dist-1.jar");
    try (FileSystem jar = FileSystems.newFileSystem(file, Map.of("create", "true"));
        Stream<Path> files = Files.list(classes)) {
      Path target = Files.createDirectories(jar.getPath("io/elanus/dist/launcher"));
      for (Path each : files.toList()) {
        Files.copy(each, target.resolve(each.getFileName().toString()));
      }
      Files.write(target.resolveSibling("Main.class"), emptyMainClass());
    }
  }

  private static byte[] emptyMainClass() {
    return ClassFile.of()
        .build(
            ClassDesc.of("io.elanus.dist.Main"),
            type ->
                type.withMethodBody(
                    "main",
                    MethodTypeDesc.ofDescriptor("([Ljava/lang/String;)V"),
                    ClassFile.ACC_PUBLIC | ClassFile.ACC_STATIC,
                    CodeBuilder::return_));
  }

  /// The names are in UTF-8 and in Latin-1. `latin1` is a minimal locale, and `xx_YY` is missing.
  @ParameterizedTest
  @EnabledOnOs(OS.LINUX)
  @CsvSource({
    "caf\\303\\251, LC_ALL=C, UTF-8",
    "caf\\303\\251, LC_ALL=POSIX, UTF-8",
    "caf\\303\\251, LANG=xx_YY, UTF-8",
    "caf\\303\\251, LC_CTYPE=latin1 LC_TIME=xx_YY, UTF-8",
    "caf\\303\\251, LC_CTYPE=latin1, ISO-8859-1",
    "caf\\351, LC_CTYPE=latin1, ISO-8859-1",
  })
  void distributionStartsFromDirectoryOutsideAscii(String name, String locale, String encoding)
      throws Exception {
    environment.put("ELANUS_JAVA_HOME", System.getProperty("java.home"));
    environment.put("JAVA_OPTS", "-XshowSettings:properties");
    write("definition", "LC_CTYPE\nEND LC_CTYPE\n");
    write("charmap", "<code_set_name> ISO-8859-1\nCHARMAP\n<U0000>..<U007F> \\x00\nEND CHARMAP\n");
    // A shell creates the directory, because this JVM may be unable to encode its name.
    String script =
        """
        directory=$(printf "$1")
        mkdir "$directory" locales
        cp -r bin dist/target/elanus/lib "$directory"
        localedef -c -i ./definition -f ./charmap locales/latin1 2>/dev/null
        unset LANG ${!LC_@}
        env LOCPATH="$PWD/locales" $2 bash "$directory/bin/elanus" collections
        """;

    Process launcher = startBash(List.of("-c", script, "bash", name, locale));

    assertThat(output(launcher))
        .contains("sun.jnu.encoding = " + encoding)
        .doesNotContain("ClassNotFoundException");
    assertThat(launcher.exitValue()).isZero();
  }

  @Test
  void answersBuildScripts() throws Exception {
    assertThat(run("java-home")).isEqualTo(home.resolve("jdk") + "\n");
    assertThat(run("version")).contains("building");
    assertThat(home.resolve("dist/target/elanus/lib/.complete")).hasContent(run("source-checksum"));
  }

  @Test
  void serverReplacesLauncherProcessAndAloneAppliesUserOptions() throws Exception {
    run("version");
    environment.put("SHOW_PROCESS", "1");
    environment.put("MALLOC_ARENA_MAX", "");
    environment.put("JAVA_TOOL_OPTIONS", "-javaagent:missing.jar");

    Process launcher = start("standalone", "two words", "*", "");

    assertThat(output(launcher))
        .isEqualTo("java started\n" + launcher.pid() + " 2 -javaagent:missing.jar\n");
    assertThat(Files.readAllLines(home.resolve("arguments")))
        .endsWith("io.elanus.dist.Main", "standalone", "two words", "*", "");
  }

  @Test
  void startsNothingIfOptionsCannotBeChosen() throws Exception {
    run("version");
    write("dist/target/elanus/lib/elanus-dist-1.jar", "");

    assertThat(run("standalone")).contains("cannot choose").doesNotContain("java started");
  }

  /// The launcher cannot use [ServerKind], whose dependencies are not on its class path.
  @ParameterizedTest
  @EnumSource(value = ServerKind.class, mode = Mode.EXCLUDE, names = "CLUSTER")
  void knowsEveryServerCommand(ServerKind kind) throws Exception {
    run(kind.command());

    assertThat(Files.readAllLines(home.resolve("arguments"))).contains("jdk.incubator.vector");
  }

  @Test
  void printsHelpWithoutBuilding() throws Exception {
    assertThat(run()).isEqualTo("Usage");
    assertThat(home.resolve("builds")).doesNotExist();
  }

  @Test
  void acceptsNewerJdk() throws Exception {
    write("jdk/release", "JAVA_VERSION=\"27\"");

    assertThat(run("version")).contains("java started");
  }

  @Test
  void concurrentLaunchersBuildOnceWithoutTests() throws Exception {
    for (Process launcher : List.of(start("version"), start("version"), start("version"))) {
      assertThat(output(launcher)).contains("java started");
    }

    assertThat(Files.readAllLines(home.resolve("builds")))
        .singleElement()
        .asString()
        .contains("-Dmaven.test.skip");
  }

  @Test
  void rebuildsAfterSourceIsEditedOrDeleted() throws Exception {
    run("version");

    write(SOURCE, "edited");
    assertThat(runAfterChange()).contains("rebuilding", "java started");
    Files.delete(home.resolve(SOURCE));
    assertThat(runAfterChange()).contains("rebuilding", "java started");
  }

  @Test
  void ignoresTestsAndUnchangedContent() throws Exception {
    run("version");

    write(SOURCE, "original");
    write("engine/index/src/test/java/IndexTest.java", "new");
    write("test/sim/src/main/java/Simulation.java", "new");

    assertThat(runAfterChange()).isEqualTo("java started\n");
  }

  @Test
  void neverRunsStaleBuildAfterFailedRebuild() throws Exception {
    run("version");

    write(SOURCE, "broken");

    assertThat(runAfterChange()).contains("build failed").doesNotContain("java started");
    assertThat(run("version")).contains("build failed").doesNotContain("java started");
  }

  @ParameterizedTest
  @CsvSource({
    "-XX:MaxRAM=64g -XX:ActiveProcessorCount=16, '', G1",
    "-XX:MaxRAM=4g -XX:ActiveProcessorCount=2, '', G1",
    "-XX:MaxRAM=64g -XX:ActiveProcessorCount=1, '', Serial",
    "-XX:MaxRAM=2g -XX:ActiveProcessorCount=16, '', Serial",
    "-XX:MaxRAM=2g -XX:ActiveProcessorCount=16 -XX:MaxRAMPercentage=75, '', G1",
    "-XX:MaxRAM=64g -XX:ActiveProcessorCount=16 -Xmx512m, '', Serial",
    "-XX:MaxRAM=64g -XX:ActiveProcessorCount=16, 1024, Serial",
    "-XX:MaxRAM=2g -XX:ActiveProcessorCount=16, 2048, G1",
    "-XX:ActiveProcessorCount=16 -Xmx4g, 1024, G1",
    "-XX:MaxRAM=64g -XX:ActiveProcessorCount=16 -XX:+UseSerialGC, '', Serial",
    "-XX:MaxRAM=1g -XX:+UseZGC, '', Z",
  })
  @EnabledOnJre(value = JRE.JAVA_25, disabledReason = "later JDKs lack -XX:MaxRAM")
  void choosesCollectorByHeapAndProcessors(String options, String budgetMb, String collector)
      throws Exception {
    environment.put("JAVA_OPTS", options);

    assertThat(serverArguments("--set", "elanus.memory.budgetMb=" + budgetMb))
        .filteredOn(argument -> argument.matches(COLLECTOR))
        .containsExactly("-XX:+Use" + collector + "GC");
  }

  @Test
  void sizesHeapByBudgetFromEnvironment() throws Exception {
    environment.put("ELANUS_MEMORY_BUDGET_MB", "1024");

    assertThat(serverArguments()).contains("-Xmx512m");
    assertThat(serverArguments("--set", "elanus.memory.budgetMb=512")).contains("-Xmx256m");
  }

  @ParameterizedTest
  @CsvSource({
    "JAVA_TOOL_OPTIONS, -XX:+UseParallelGC",
    "JDK_JAVA_OPTIONS, -XX:+UseParallelGC",
    "JAVA_OPTS, @FILE",
    "JAVA_OPTS, -XX:VMOptionsFile=FILE",
  })
  void addsNoCollectorIfUserChoseOneElsewhere(String variable, String value) throws Exception {
    environment.put(
        variable, value.replace("FILE", write("options", "-XX:+UseParallelGC").toString()));

    assertThat(serverArguments()).noneMatch(argument -> argument.matches(COLLECTOR));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "",
        "-XX:MinHeapFreeRatio=60",
        "-XX:MaxHeapFreeRatio=20 -XX:MinHeapFreeRatio=10",
        "-XX:+UseZGC",
        "-XX:+UseG1GC -Xms64m -Xmx64m",
        "-Xshare:off",
        "-XX:SharedArchiveFile=missing.jsa -Xlog:cds=off",
      })
  void realJvmAcceptsFlagsAndIgnoresInvalidCacheSilently(String options) throws Exception {
    run("train");
    environment.put("JAVA_OPTS", options);
    List<String> arguments = serverArguments();
    List<String> command = new ArrayList<>(List.of(REAL_JAVA));
    command.addAll(arguments.subList(0, arguments.indexOf("-cp")));
    command.add("--version");

    Process jvm = new ProcessBuilder(command).redirectErrorStream(true).start();

    assertThat(output(jvm).lines())
        .as("only the version, and the warning that a run without the cache always prints")
        .filteredOn(line -> !line.contains("Using incubator modules"))
        .hasSize(3);
    assertThat(jvm.exitValue()).isZero();
  }

  @Test
  void usesCacheOnlyAfterTraining() throws Exception {
    assertRunsWithoutCache();

    run("train");

    assertThat(serverArguments())
        .anyMatch(argument -> argument.startsWith("-XX:AOTCache="))
        .anyMatch(argument -> argument.startsWith("-Xbootclasspath/a:"))
        .doesNotContain("--add-modules");
  }

  @Test
  void startTrainsMissingCacheOnce() throws Exception {
    Files.delete(home.resolve(TRAINING_STAMP));

    assertThat(run("standalone")).contains("training", "java started");

    assertThat(serverArguments()).anyMatch(argument -> argument.startsWith("-XX:AOTCache="));
  }

  @Test
  void onlyServerReplacesCacheOfAnotherJdk() throws Exception {
    write("jdk/release", "JAVA_VERSION=\"25.0.2\"");

    assertThat(run("collections")).doesNotContain("training");
    assertThat(run("standalone")).contains("training");
  }

  @Test
  void startsAfterFailedTrainingAndDoesNotRepeatIt() throws Exception {
    Files.delete(home.resolve(TRAINING_STAMP));
    environment.put("FAIL_TRAINING", "1");

    assertThat(run("standalone")).contains("without the startup cache", "java started");

    assertRunsWithoutCache();
  }

  @ParameterizedTest
  @CsvSource({"tools/mvn, package", "jdk/bin/java, AOTMode=record", "jdk/bin/java, AOTMode=create"})
  void terminationEndsStepOfFirstStartAndNextStartRepeatsIt(String program, String argument)
      throws Exception {
    Files.delete(home.resolve(TRAINING_STAMP));
    output(startBash(List.of("-c", "mkfifo pid")));
    String original = Files.readString(home.resolve(program));
    script(
        program,
        "case $* in *%s*) echo $$ >pid; exec sleep 150 ;; esac\n%s".formatted(argument, original));
    Process launcher = start("standalone");
    String pid = output(startBash(List.of("-c", "cat pid"))).strip();
    ProcessHandle step = ProcessHandle.of(Long.parseLong(pid)).orElseThrow();

    launcher.toHandle().destroy();

    assertThat(launcher.waitFor()).isNotZero();
    assertThat(step.isAlive()).isFalse();
    write(program, original);
    assertThat(run("standalone")).contains("training", "java started");
  }

  /// Without these flags, the copy of the Vector API works but is not compiled to SIMD code.
  @Test
  void setsEveryFlagThatJvmSetsForVectorModule() throws Exception {
    Process jvm =
        new ProcessBuilder(
                REAL_JAVA, "--add-modules=jdk.incubator.vector", "-Xlog:compilation", "--version")
            .redirectErrorStream(true)
            .start();
    List<String> expected =
        Pattern.compile("(\\w+)=true")
            .matcher(output(jvm))
            .results()
            .map(flag -> "-XX:+" + flag.group(1))
            .toList();

    run("train");

    assertThat(expected).isNotEmpty();
    assertThat(serverArguments()).containsAll(expected);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "jdk/release",
        LIBRARY,
        "dist/target/elanus/lib/added.jar",
        "dist/target/elanus/aot/elanus.aot",
        "dist/target/elanus/aot/vector-api.jar",
      })
  void ignoresCacheAfterFileChanged(String name) throws Exception {
    run("train");
    environment.put("ELANUS_BUILDING", "1"); // Like a release, which does not train by itself.

    Files.setLastModifiedTime(write(name, "JAVA_VERSION=\"25.0.2\""), FileTime.from(Instant.EPOCH));

    assertRunsWithoutCache();
  }

  @Test
  void ignoresCacheOlderThanLibrary() throws Exception {
    run("train");

    Files.setLastModifiedTime(
        home.resolve("dist/target/elanus/aot/fingerprint"), FileTime.from(Instant.EPOCH));

    assertRunsWithoutCache();
  }

  @Test
  void ignoresCacheAfterFailedTraining() throws Exception {
    run("train");
    environment.put("FAIL_TRAINING", "1");

    assertThat(run("train")).contains("cannot record the AOT cache");

    assertRunsWithoutCache();
  }

  private void assertRunsWithoutCache() throws Exception {
    assertThat(serverArguments())
        .containsSequence("--add-modules", "jdk.incubator.vector")
        .noneMatch(argument -> argument.contains("/aot/"));
  }

  /// Starts a server, checks that the launcher prints nothing, and returns the JVM's arguments.
  private List<String> serverArguments(String... options) throws Exception {
    run("version");
    List<String> command = new ArrayList<>(List.of("standalone"));
    command.addAll(List.of(options));
    assertThat(run(command.toArray(String[]::new))).isEqualTo("java started\n");
    return Files.readAllLines(home.resolve("arguments"));
  }

  /// Backdates the last build, so that the test is independent of the timestamp resolution.
  private String runAfterChange() throws Exception {
    Files.setLastModifiedTime(
        home.resolve("dist/target/elanus/lib/.complete"), FileTime.from(Instant.EPOCH));
    return run("version");
  }

  private String run(String... args) throws Exception {
    return output(start(args));
  }

  private Process start(String... args) throws IOException {
    return startBash(
        Stream.concat(Stream.of(home.resolve("bin/elanus").toString()), Stream.of(args)).toList());
  }

  private Process startBash(List<String> arguments) throws IOException {
    ProcessBuilder builder = new ProcessBuilder("bash").directory(home.toFile());
    builder.command().addAll(arguments);
    builder.environment().put("ELANUS_JAVA_HOME", home.resolve("jdk").toString());
    builder.environment().put("PATH", home.resolve("tools") + ":" + System.getenv("PATH"));
    builder.environment().remove("ELANUS_BUILDING");
    builder.environment().remove("HOME"); // As in a systemd service.
    builder.environment().keySet().removeIf(name -> name.matches(".*JAVA.*_OPT(ION)?S"));
    builder.environment().putAll(environment);
    return builder.redirectErrorStream(true).start();
  }

  private static String output(Process process) throws Exception {
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    process.waitFor();
    return output;
  }

  private void script(String name, String body) throws IOException {
    assertThat(write(name, "#!/bin/sh\n" + body + "\n").toFile().setExecutable(true)).isTrue();
  }

  private Path write(String name, String content) throws IOException {
    Path file = home.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, content);
  }
}
