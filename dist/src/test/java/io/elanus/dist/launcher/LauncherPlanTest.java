package io.elanus.dist.launcher;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.dist.launcher.Launcher.Plan;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the launcher's decisions. `LauncherTest` has those that need the script or a second JVM.
class LauncherPlanTest {
  @TempDir private Path directory;
  private final Map<String, String> environment = new HashMap<>();

  @BeforeEach
  void chooseCollector() {
    setUserOptions("-XX:+UseZGC");
  }

  @ParameterizedTest
  @CsvSource({
    "'', '', '', false",
    "C, de_DE.ISO-8859-1, '', false",
    "'', POSIX, de_DE.ISO-8859-1, false",
    "'', '', xx_YY.utf8, false",
    "ja_JP.eucJP, C, C, true",
    "'', de_DE, en_US.UTF-8, true"
  })
  void recognizesLegacyEncodingByNameOfLocale(
      String all, String type, String lang, boolean isLegacy) {
    Map<String, String> variables = Map.of("USER_LC_ALL", all, "LC_CTYPE", type, "LANG", lang);

    assertThat(Launcher.namesLegacyEncoding(variables)).isEqualTo(isLegacy);
  }

  @Test
  void budgetComesFromArgumentsThenEnvironmentThenFile() throws IOException {
    String config =
        write("elanus.yaml", "elanus:\n  memory:\n    budgetMb: \"0600\"\n    # budgetMb: 9000\n");

    assertThat(plan("standalone", "--config", config).options()).contains("-Xmx300m");
    assertThat(plan("standalone", "--config=" + config).options()).contains("-Xmx300m");
    environment.put("ELANUS_MEMORY_BUDGETMB", "800");
    assertThat(plan("proxy", "--config", config).options()).contains("-Xmx400m");
    assertThat(plan("proxy", "--set", "elanus.memory.budgetMb=1000", "--config", config).options())
        .contains("-Xmx500m");
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "0", "255", "-512", "much"})
  void leavesInvalidBudgetToServer(String budget) throws IOException {
    Plan plan =
        plan("standalone", "--config", "absent", "--set", "elanus.memory.budgetMb=" + budget);

    assertThat(plan.options()).noneMatch(option -> option.startsWith("-Xmx"));
  }

  @Test
  void setsNeitherFreeRatioIfUserSetsOne() throws IOException {
    assertThat(plan("standalone").options()).filteredOn(o -> o.contains("FreeRatio")).hasSize(2);

    setUserOptions("-XX:+UseZGC -XX:MinHeapFreeRatio=60");

    assertThat(plan("standalone").options()).noneMatch(option -> option.contains("FreeRatio"));
  }

  @Test
  void startsMarkingOnlyAboveTheOccupancyOfAResizedHeap() throws IOException {
    assertThat(plan("standalone").options())
        .contains("-XX:MinHeapFreeRatio=25", "-XX:InitiatingHeapOccupancyPercent=80");
  }

  @Test
  void limitsMallocArenasOfServersUnlessUserDoes() throws IOException {
    assertThat(mallocVariables("querynode"))
        .containsExactlyInAnyOrder("MALLOC_ARENA_MAX=2", "MALLOC_MMAP_THRESHOLD_=262144");
    assertThat(mallocVariables("import")).isEmpty();

    environment.put("MALLOC_ARENA_MAX", "8");

    assertThat(mallocVariables("querynode")).containsExactly("MALLOC_MMAP_THRESHOLD_=262144");
  }

  @Test
  void usesTmpdirUnlessItIsMissingOrUserSetsTheProperty() throws IOException {
    environment.put("TMPDIR", directory.resolve("absent").toString());
    assertThat(plan("standalone").options()).noneMatch(option -> option.contains("tmpdir"));

    environment.put("TMPDIR", directory.toString());
    assertThat(plan("standalone").options()).contains("-Djava.io.tmpdir=" + directory);

    setUserOptions("-XX:+UseZGC -Djava.io.tmpdir=/other");
    assertThat(plan("standalone").options()).noneMatch(option -> option.contains("tmpdir"));
  }

  @Test
  void importOmitsOptimizingCompilerOnlyToSynchronize() throws IOException {
    assertThat(plan("import", "docs", "--sync").options()).contains("-XX:TieredStopAtLevel=1");
    assertThat(plan("import", "docs").options()).doesNotContain("-XX:TieredStopAtLevel=1");
  }

  @ParameterizedTest
  @ValueSource(strings = {"import", "search", "backup", "restore", "replication"})
  void clientsUseSerialCollectorUnlessUserChoosesOne(String command) throws IOException {
    assertThat(plan(command).options())
        .filteredOn(option -> !option.matches("-Delanus.documents=.*|-XX:TieredStopAtLevel=1"))
        .isEqualTo(Installation.COMMON_OPTIONS);

    setUserOptions("-XX:+UseMaximumCompactionOnSystemGC");

    assertThat(plan(command).options()).contains("-XX:+UseSerialGC");
  }

  @Test
  void localClusterLearnsPathOfScript() throws IOException {
    assertThat(plan("cluster").options()).contains("-Delanus.launcher=script");
  }

  @Test
  void clusterLibrariesFollowSortedCommonOnes() throws IOException {
    String lower = write("lib/a.jar", "");
    String upper = write("lib/B.jar", "");
    String cluster = write("lib/cluster/A.jar", "");
    write("lib/.complete", "");

    assertThat(plan("standalone").classPath()).isEqualTo(upper + ":" + lower);
    assertThat(plan().classPath()).isEqualTo(upper + ":" + lower);
    for (String command : List.of("datanode", "cluster", "check", "settings")) {
      assertThat(plan(command).classPath()).isEqualTo(upper + ":" + lower + ":" + cluster);
    }
  }

  @Test
  void readsUserOptionsFromFilesWithoutComments() throws IOException {
    String file = write("options", "# -XX:+UseG1GC\n\"-Xmx1g\" -Xshare:off # -Xms1g\n");

    UserOptions options = UserOptions.parse(" -Da=b @" + file + " @absent\t-Dc=d");

    assertThat(options.all()).containsExactly("-Da=b", "-Xmx1g", "-Xshare:off", "-Dc=d");
    assertThat(options.choosesCollector()).isFalse();
    assertThat(options.controlsClassDataSharing()).isTrue();
  }

  @Test
  void ignoresCommentsInAnyScript() throws IOException {
    String config = write("elanus.yaml", "budgetMb: 600 # 旧配置 budgetMb: 9000\n");

    assertThat(plan("standalone", "--config", config).options()).contains("-Xmx300m");
  }

  private List<String> mallocVariables(String command) throws IOException {
    return plan(command).variables().stream().filter(each -> each.startsWith("MALLOC")).toList();
  }

  private void setUserOptions(String options) {
    environment.put("USER_JVM_OPTIONS", options);
  }

  private Plan plan(String... arguments) throws IOException {
    Installation installation =
        new Installation(Path.of(System.getProperty("java.home")), directory);
    return Launcher.plan(installation, "script", List.of(arguments), environment);
  }

  private String write(String name, String content) throws IOException {
    Path file = directory.resolve(name);
    Files.createDirectories(file.getParent());
    return Files.writeString(file, content).toString();
  }
}
