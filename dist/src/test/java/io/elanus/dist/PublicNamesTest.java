package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Keeps the promise of docs/reference/versioning.md: the routes, settings, commands and options of
/// each release still exist. A release adds its `target/public-names.txt` to `src/test/golden`.
class PublicNamesTest {
  @Test
  void namesOfEarlierReleasesStillExist() throws IOException {
    Set<String> names = new TreeSet<>();
    // OpenApiTest compares this page with the routes.
    find("(?m)^\\| `(/[\\w/]+)`", Files.readString(Path.of("../docs/reference/rest.md")))
        .forEach(route -> names.add("route " + route));
    find("(?m)^### `(.*)`", output("settings")).forEach(key -> names.add("setting " + key));
    for (String command : find("(?m)(?:^  |\\G, )([a-z]+)", output("help"))) {
      names.add("command " + command);
      find("(--[a-z][a-z-]*)", output("help", command))
          .forEach(option -> names.add("command " + command + " " + option));
    }
    Files.write(Path.of("target/public-names.txt"), names);
    // A setting may leave the reference, but must still be accepted.
    UserSettings.declared(ServerKind.CLUSTER)
        .forEach(setting -> names.add("setting " + setting.key().value()));

    try (Stream<Path> releases = Files.list(Path.of("src/test/golden"))) {
      assertThat(releases)
          .isNotEmpty()
          .allSatisfy(
              release -> assertThat(Files.readAllLines(release)).isNotEmpty().isSubsetOf(names));
    }
  }

  private static List<String> find(String regex, String text) {
    return Pattern.compile(regex).matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static String output(String... args) {
    PrintStream original = System.out;
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    System.setOut(new PrintStream(out, /* autoFlush= */ true, StandardCharsets.UTF_8));
    try {
      assertThat(Main.run(List.of(args), Map.of())).isZero();
    } finally {
      System.setOut(original);
    }
    return out.toString(StandardCharsets.UTF_8);
  }
}
