package io.elanus.cli.source;

import io.elanus.cli.client.CommandException;
import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.eclipse.jgit.ignore.FastIgnoreRule;
import org.eclipse.jgit.ignore.IgnoreNode;
import org.jspecify.annotations.Nullable;

/// Lists the files below a directory, except for hidden ones, symbolic links, and those that Git or
/// the [Selection] excludes.
///
/// Not thread-safe.
final class FileWalker {
  private static final int MAX_RULE_BYTES = 4 << 20;

  /// JGit needs exponential time to match these.
  private static final Pattern MANY_WILDCARDS = Pattern.compile("(\\*++[^*/]++){4}\\*");

  /// The patterns of one file, which apply below `base` and override the `outer` ones.
  private record Rules(Path base, IgnoreNode patterns, boolean ignoresCase, @Nullable Rules outer) {
    boolean matches(Path path, boolean isDirectory, boolean otherwise) {
      String name = base.relativize(path).toString().replace(File.separatorChar, '/');
      Boolean matches =
          patterns.checkIgnored(ignoresCase ? name.toLowerCase(Locale.ROOT) : name, isDirectory);
      return matches != null
          ? matches
          : outer == null ? otherwise : outer.matches(path, isDirectory, otherwise);
    }
  }

  private final Selection selection;
  private final SkippedFiles skipped;
  private final Rules includes;
  private final Rules excludes;
  private final List<Path> files = new ArrayList<>();

  private boolean ignoresCase;

  private FileWalker(Path root, Selection selection, SkippedFiles skipped) throws IOException {
    this.selection = selection;
    this.skipped = skipped;
    this.includes = rulesOf(root, selection.includes());
    this.excludes = rulesOf(root, selection.excludes());
  }

  /// Returns the sorted files, and adds the others to `skipped`.
  static List<Path> list(Path directory, Selection selection, SkippedFiles skipped)
      throws IOException {
    Path root = directory.toRealPath();
    FileWalker walker = new FileWalker(root, selection, skipped);
    walker.walk(root, walker.inherited(root), selection.includes().isEmpty());
    return walker.files.stream()
        .map(file -> directory.resolve(root.relativize(file)))
        .sorted()
        .toList();
  }

  private static Rules rulesOf(Path root, List<String> patterns) throws IOException {
    List<FastIgnoreRule> rules = new ArrayList<>();
    for (String pattern : patterns) {
      FastIgnoreRule rule = new FastIgnoreRule(pattern.replaceFirst("^\\./", "/"));
      if (rule.isEmpty() && pattern.matches("#.*|.*\\[.*")) {
        throw new IOException(
            "'" + pattern + "' is not a valid pattern; escape a literal [ or a leading # with \\");
      }
      rules.add(rule);
    }
    return new Rules(root, new IgnoreNode(rules), /* ignoresCase= */ false, /* outer= */ null);
  }

  /// Returns the rules of the directories above `directory`, up to the root of its repository.
  private Rules inherited(Path directory) throws IOException {
    Path parent = directory.getParent();
    boolean isInRepository =
        Stream.iterate(parent, Objects::nonNull, Path::getParent)
            .anyMatch(FileWalker::isRepository);
    return parent != null && isInRepository && !isRepository(directory)
        ? enter(parent, inherited(parent))
        : rulesOf(directory, List.of());
  }

  private static boolean isRepository(Path directory) {
    return Files.exists(directory.resolve(".git"));
  }

  private Rules enter(Path directory, Rules outer) throws IOException {
    Rules rules = outer;
    List<Path> sources = new ArrayList<>();
    if (selection.honorsGitignore()) {
      if (isRepository(directory)) {
        Path git = gitDirectory(directory);
        ignoresCase = setting(directory, "--bool", "core.ignoreCase").equals("true");
        sources.addAll(
            List.of(directory.resolve(excludesFile(directory)), git.resolve("info/exclude")));
      }
      sources.add(directory.resolve(".gitignore"));
    }
    for (Path source : sources) {
      String text = ignoresCase ? read(source).toLowerCase(Locale.ROOT) : read(source);
      List<String> lines =
          Stream.of(text.replaceAll("\\*{3,}", "**").split("\r?\n"))
              .filter(line -> !line.isBlank() && !line.startsWith("#"))
              .toList();
      if (lines.stream().anyMatch(MANY_WILDCARDS.asPredicate())) {
        throw new IOException(
            source + " has a name with more than four wildcards; --no-ignore skips it");
      }
      IgnoreNode patterns = new IgnoreNode(lines.stream().map(FastIgnoreRule::new).toList());
      rules =
          patterns.getRules().isEmpty()
              ? rules
              : new Rules(directory, patterns, ignoresCase, rules);
    }
    return rules;
  }

  /// In a submodule or a linked worktree, `.git` is a file that names the directory.
  private static Path gitDirectory(Path repository) throws IOException {
    String link = read(repository.resolve(".git")).replaceFirst("^gitdir:", "").strip();
    Path git = repository.resolve(link.isEmpty() ? ".git" : link);
    return git.resolve(read(git.resolve("commondir")).strip());
  }

  /// Returns the file with the user's own patterns.
  private static String excludesFile(Path repository) {
    String home = System.getenv().getOrDefault("HOME", System.getProperty("user.home"));
    String chosen = setting(repository, "--path", "core.excludesFile");
    return chosen.isEmpty()
        ? System.getenv().getOrDefault("XDG_CONFIG_HOME", home + "/.config") + "/git/ignore"
        : chosen;
  }

  /// Asks Git, if it is installed. Its commands that list files would run programs that the
  /// repository's configuration names.
  private static String setting(Path repository, String type, String name) {
    try {
      Process git =
          new ProcessBuilder("git", "-C", repository.toString(), "config", type, name)
              .redirectError(ProcessBuilder.Redirect.DISCARD)
              .start();
      git.getOutputStream().close();
      try (InputStream out = git.getInputStream()) {
        return new String(out.readAllBytes(), StandardCharsets.UTF_8).strip();
      }
    } catch (IOException _) {
      return "";
    }
  }

  /// Returns the empty string for a missing file.
  private static String read(Path file) throws IOException {
    if (!Files.isRegularFile(file)) {
      return "";
    } else if (Files.size(file) > MAX_RULE_BYTES) {
      throw new IOException(file + " is larger than 4 MB; --no-ignore skips it");
    }
    return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).replaceFirst("^\uFEFF", "");
  }

  private void walk(Path directory, Rules outer, boolean isIncluded) {
    try (DirectoryStream<Path> entries = Files.newDirectoryStream(directory)) {
      Rules ignored = enter(directory, outer);
      for (Path path : entries) {
        boolean isDirectory = Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS);
        boolean isWanted = includes.matches(path, isDirectory, isIncluded);
        String name = String.valueOf(path.getFileName());
        if (name.startsWith(".")
            && selection.includes().stream()
                .noneMatch(each -> ("/" + each + "/").contains("/" + name + "/"))) {
          skipped.add("hidden", path);
        } else if (excludes.matches(path, isDirectory, /* otherwise= */ false)
            || !(isWanted || isDirectory)) {
          skipped.add("excluded", path);
        } else if (ignored.matches(path, isDirectory, /* otherwise= */ false)) {
          skipped.add("ignored by Git", path);
        } else if (isDirectory && !(Files.isReadable(path) && Files.isExecutable(path))) {
          skipped.add(SkippedFiles.UNREADABLE, path);
        } else if (isDirectory) {
          walk(path, ignored, isWanted);
        } else if (Files.isRegularFile(path, LinkOption.NOFOLLOW_LINKS)) {
          files.add(path);
        } else {
          skipped.addSpecial(directory, path);
        }
      }
    } catch (IOException e) {
      throw CommandException.of(directory, e);
    }
  }
}
