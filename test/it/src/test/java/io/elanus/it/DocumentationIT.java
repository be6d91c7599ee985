package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/// Compiles and runs every Java example of the README and the guides in its own JVM. An example is
/// a complete program or a JUnit test class. A `text` block that follows it is its expected output.
/// The examples that are marked as integrations need other libraries, and run in `test/connectors`.
@Tag("full")
class DocumentationIT {
  private static final Path ROOT = Path.of("../..");
  private static final Pattern EXAMPLE =
      Pattern.compile(
          "(?<!example: integration .{1,40}\n)```java\n([^`]*)```\n(?:\n```text\n([^`]*)```)?");
  private static final Pattern TEST_CLASS = Pattern.compile("class (\\w+Test)\\b");

  private static final String JUNIT_MAIN =
      """
      import org.junit.platform.engine.discovery.DiscoverySelectors;
      import org.junit.platform.launcher.core.*;
      import org.junit.platform.launcher.listeners.SummaryGeneratingListener;

      void main() throws Throwable {
        var listener = new SummaryGeneratingListener();
        var request = LauncherDiscoveryRequestBuilder.request()
            .selectors(DiscoverySelectors.selectClass(TEST_CLASS.class)).build();
        LauncherFactory.create().execute(request, listener);
        for (var failure : listener.getSummary().getFailures()) throw failure.getException();
        System.exit(listener.getSummary().getTestsSucceededCount() > 0 ? 0 : 1);
      }
      """;

  static List<Arguments> examples() throws IOException {
    List<Arguments> examples = new ArrayList<>();
    try (Stream<Path> guides = Files.list(ROOT.resolve("docs/guides"))) {
      for (Path page :
          Stream.concat(Stream.of(ROOT.resolve("README.md")), guides.sorted()).toList()) {
        Matcher example = EXAMPLE.matcher(Files.readString(page));
        while (example.find()) {
          examples.add(
              Arguments.argumentSet(
                  page.toString(), example.group(1), Objects.toString(example.group(2), "")));
        }
      }
    }
    return examples;
  }

  @ParameterizedTest
  @MethodSource("examples")
  void exampleRuns(String source, String expectedOutput, @TempDir Path directory) throws Exception {
    Matcher test = TEST_CLASS.matcher(source);
    if (test.find()) {
      Files.writeString(directory.resolve(test.group(1) + ".java"), source);
      Files.writeString(
          directory.resolve("Main.java"), JUNIT_MAIN.replace("TEST_CLASS", test.group(1)));
    } else {
      Files.writeString(directory.resolve("Main.java"), source);
    }
    Path output = directory.resolve("output.txt");

    Process process =
        new ProcessBuilder(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-Delanus.launcher=" + ROOT.resolve("bin/elanus").toAbsolutePath(),
                "-cp",
                System.getProperty("java.class.path"),
                "Main.java")
            .directory(directory.toFile())
            .redirectErrorStream(true)
            .redirectOutput(output.toFile())
            .start();

    try {
      assertThat(process.waitFor(3, TimeUnit.MINUTES)).as("the example exits").isTrue();
      assertThat(process.exitValue()).as("%s", Files.readString(output)).isZero();
      assertThat(Files.readString(output)).contains(expectedOutput);
    } finally {
      process.destroyForcibly();
    }
  }
}
