package io.elanus.dist.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnJre;
import org.junit.jupiter.api.io.TempDir;

/// Tests the launcher with a JDK that has removed options. A shell script stands in for it, which
/// derives its flags from those of the running JDK and appends its arguments to the file `calls`.
class SupportedOptionsTest {
  private static final Path REAL_JDK = Path.of(System.getProperty("java.home"));
  private static final String REMOVED =
      "Tier2ProfileDelayFactor|AOTAdapterCaching|ShrinkHeapInSteps|sun-misc-unsafe";

  @TempDir private Path directory;
  private Installation installation;

  @BeforeEach
  void install() throws IOException {
    installation = new Installation(directory, directory);
    Files.createFile(Files.createDirectory(directory.resolve("lib")).resolve("a.jar"));
    Files.writeString(directory.resolve("release"), "JAVA_VERSION=\"99\"");
    installJdkWithout(REMOVED);
  }

  private void installJdkWithout(String removed) throws IOException {
    Path java = Files.createDirectories(directory.resolve("bin")).resolve("java");
    Files.writeString(
        java,
        """
        #!/bin/sh
        cd "$(dirname "$0")/.."
        printf '%%s\\n' "$@" >>calls
        if echo "$*" | grep -qE '%1$s'; then exit 1; fi
        case "$*" in
          *PrintFlagsFinal*) "%2$s/bin/java" "$@" | grep -vE '%1$s' ;;
          *AOTMode=create*) echo cache >aot/elanus.aot ;;
        esac
        """
            .formatted(removed, REAL_JDK));
    assertThat(java.toFile().setExecutable(true)).isTrue();
  }

  private List<String> serverOptions() throws IOException {
    // With a collector chosen, the launcher does not ask a JVM for the size of the machine.
    Map<String, String> environment = Map.of("USER_JVM_OPTIONS", "-XX:+UseSerialGC");
    return Launcher.plan(installation, "script", List.of("standalone"), environment).options();
  }

  private static boolean isRemoved(String option) {
    return option.matches(".*(" + REMOVED + ").*");
  }

  @Test
  void omitsRemovedOptionsWithoutIgnoringTheUsers() throws IOException {
    assertThat(serverOptions())
        .contains("-Xms32m", "-XX:+ExitOnOutOfMemoryError", "-XX:MinHeapFreeRatio=25")
        .doesNotContain("-XX:+IgnoreUnrecognizedVMOptions")
        .noneMatch(SupportedOptionsTest::isRemoved);
  }

  @Test
  void trainsWithoutRemovedOptionsAndThenStartsWithoutProbing() throws Exception {
    new AotCache(installation).train();
    Files.delete(directory.resolve("calls"));

    assertThat(serverOptions())
        .contains("-XX:AOTCache=" + directory.resolve("aot/elanus.aot"), "-XX:+EnableVectorSupport")
        .noneMatch(SupportedOptionsTest::isRemoved);
    assertThat(directory.resolve("calls")).doesNotExist();
  }

  @Test
  void ignoresCacheAndOptionsOfAnotherJdk() throws Exception {
    new AotCache(installation).train();
    Files.writeString(directory.resolve("release"), "JAVA_VERSION=\"100\"");
    installJdkWithout("ExitOnOutOfMemoryError");

    assertThat(serverOptions())
        .doesNotContain("-XX:+ExitOnOutOfMemoryError")
        .noneMatch(option -> option.contains("/aot/"));
  }

  /// Otherwise the launcher would silently drop an option of its own that is misspelled.
  @Test
  @EnabledOnJre(versions = 25)
  void jdk25SupportsEveryOption() throws Exception {
    installJdkWithout("PrintFlagsFinal"); // Without a list of flags, no option is omitted.
    new AotCache(installation).train();
    List<String> all = Files.readAllLines(directory.resolve("calls"));
    all.addAll(serverOptions());

    assertThat(SupportedOptions.probe(new Installation(REAL_JDK, directory)).filter(all))
        .contains("-XX:Tier2ProfileDelayFactor=100")
        .isEqualTo(all);
  }
}
