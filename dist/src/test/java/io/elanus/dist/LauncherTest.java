package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/// Tests `bin/elanus` in a miniature checkout, with shell scripts in place of Maven and the JDK.
@Timeout(120)
class LauncherTest {
  private static final String SOURCE = "engine/index/src/main/java/Index.java";

  @TempDir private Path home;

  /// Creates the checkout. The fake `mvn` appends its arguments to the file `builds` and fails if a
  /// source contains `broken`.
  @BeforeEach
  void createCheckout() throws IOException {
    write("bin/elanus", Files.readString(Path.of("../bin/elanus")));
    write("pom.xml", "");
    write(SOURCE, "original");
    write("dist/src/main/resources/io/elanus/dist/help.txt", "Usage");
    write("jdk/release", "JAVA_VERSION=\"25.0.1\"");
    script("jdk/bin/java", "echo java started");
    script(
        "tools/mvn",
        "echo \"$@\" >>builds; mkdir -p dist/target/elanus/lib; ! grep -rq broken engine");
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
    ProcessBuilder builder = new ProcessBuilder("bash", home.resolve("bin/elanus").toString());
    builder.command().addAll(List.of(args));
    builder.environment().put("ELANUS_JAVA_HOME", home.resolve("jdk").toString());
    builder.environment().put("PATH", home.resolve("tools") + ":" + System.getenv("PATH"));
    builder.environment().remove("HOME"); // As in a systemd service.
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
