package io.elanus.dist;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Keeps docs/internals/spec and the design map consistent with the source tree.
class SpecCoverageTest {
  private static final Path ROOT = Path.of("..").toAbsolutePath().normalize();
  private static final Pattern RULE =
      Pattern.compile("(?ms)^### ([A-Z]-\\d+) [^\\n]*\\n(.*?)(?=^#|\\z)");
  private static final Pattern LISTED_TEST = Pattern.compile("(?m)^- `(\\w+\\.\\w+)`");
  private static final Pattern CITATION = Pattern.compile("(?<![\\w-])([A-Z]-\\d\\d)\\b");
  private static final Pattern TEST_METHOD =
      Pattern.compile("(?m)^(?:  (?:final )?void|def) (\\w+)\\(");
  private static final Pattern SOURCE_LINK = Pattern.compile("(?m)^\\[\\w+]: (\\S+\\.java)$");

  /// Build output is skipped also because parallel module builds change it during the walk.
  private static final Set<String> SKIPPED_DIRECTORIES = Set.of("target", "node_modules");

  @Test
  void everyRuleHasAStatementAndATest() throws IOException {
    Map<String, String> rules = rules();

    assertThat(rules).isNotEmpty();
    rules.forEach((rule, body) -> {
      assertThat(body).as("statement of rule %s", rule).doesNotStartWith("Tests:");
      assertThat(findAll(LISTED_TEST, body)).as("tests of rule %s", rule).isNotEmpty();
    });
  }

  @Test
  void everyListedTestExists() throws IOException {
    Set<String> missing = new TreeSet<>();
    rules().values().forEach(body -> missing.addAll(findAll(LISTED_TEST, body)));
    for (Path file : files(ROOT, ".java", ".py")) {
      String className = String.valueOf(file.getFileName()).replaceFirst("\\.\\w+$", "");
      for (String method : findAll(TEST_METHOD, Files.readString(file))) {
        missing.remove(className + "." + method);
      }
    }

    assertThat(missing).as("tests that the specification lists but that do not exist").isEmpty();
  }

  @Test
  void everyCitedRuleIsStated() throws IOException {
    Map<String, Path> citations = new TreeMap<>();
    for (Path file : files(ROOT, ".java", ".md", ".py", ".xml")) {
      findAll(CITATION, Files.readString(file)).forEach(rule -> citations.put(rule, file));
    }
    assertThat(citations).isNotEmpty();

    citations.keySet().removeAll(rules().keySet());
    assertThat(citations).as("cited rules that the specification does not state").isEmpty();
  }

  @Test
  void linksToSourceFilesResolve() throws IOException {
    for (Path page : files(ROOT.resolve("docs/internals"), ".md")) {
      assertThat(findAll(SOURCE_LINK, Files.readString(page)))
          .filteredOn(link -> !Files.exists(page.resolveSibling(link)))
          .as("broken links in %s", page)
          .isEmpty();
    }
  }

  /// Returns the Markdown below each rule's heading, by rule number.
  private static Map<String, String> rules() throws IOException {
    Map<String, String> rules = new TreeMap<>();
    for (Path page : files(ROOT.resolve("docs/internals/spec"), ".md")) {
      Matcher rule = RULE.matcher(Files.readString(page));
      while (rule.find()) {
        String previous = rules.put(rule.group(1), rule.group(2).strip());
        assertThat(previous).as("earlier statement of rule %s", rule.group(1)).isNull();
      }
    }
    return rules;
  }

  private static List<String> findAll(Pattern pattern, String text) {
    return pattern.matcher(text).results().map(match -> match.group(1)).toList();
  }

  private static List<Path> files(Path directory, String... suffixes) throws IOException {
    List<Path> files = new ArrayList<>();
    try (Stream<Path> entries = Files.list(directory)) {
      for (Path entry : entries.toList()) {
        String name = String.valueOf(entry.getFileName());
        if (Stream.of(suffixes).anyMatch(name::endsWith)) {
          files.add(entry);
        } else if (Files.isDirectory(entry)
            && !name.startsWith(".")
            && !SKIPPED_DIRECTORIES.contains(name)) {
          files.addAll(files(entry, suffixes));
        }
      }
    }
    return files;
  }
}
