package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.text.file.FileResourceCache;
import io.elanus.engine.text.filter.StopWords;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.regex.TermPattern;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// State shared while an analyzer and its sub-analyzers are built: the file resources they
/// reference and the running totals for size limits. Files are loaded lazily, so building does not
/// block on them and succeeds even if one is missing.
///
/// Not thread-safe.
final class AnalyzerBuildContext {
  private static final int MAX_REGEX_BYTES = 4 << 20;
  private static final int MAX_REGEX_STEPS = 4096;
  private static final int MAX_FILTERS = 512;
  private static final int MAX_BUILT_IN_STOP_WORDS = 50_000;

  /// Each distinct use of a file builds a dictionary of its own, many times the file's size.
  private static final int MAX_USES_PER_FILE = 8;

  private final Map<String, String> paths;
  private final Map<String, Set<AnalyzerParams>> usesByResource = new HashMap<>();
  private final List<FileResourceRef> files = new ArrayList<>();
  private long regexBytes;
  private int regexSteps;
  private int filters;
  private int builtInStopWords;

  /// Creates a context. `paths` maps file resource names to object store paths.
  AnalyzerBuildContext(Map<String, String> paths) {
    this.paths = paths;
  }

  /// Counts a compiled expression. The total is bounded because the schema retains them, and
  /// because each of them can take its steps on every text.
  void addRegex(TermPattern regex) {
    regexSteps += regex.stepsPerCharacter();
    if (regexSteps > MAX_REGEX_STEPS) {
      throw DbException.outOfRange(
          "backtracking steps per character of the regular expressions of an analyzer",
          regexSteps,
          0,
          MAX_REGEX_STEPS);
    }
    regexBytes += regex.sizeBytes();
    if (regexBytes > MAX_REGEX_BYTES) {
      throw DbException.outOfRange(
          "compiled bytes of the regular expressions of an analyzer",
          regexBytes,
          0,
          MAX_REGEX_BYTES);
    }
  }

  /// Counts filters across nested analyzers, whose stack depths add up.
  void addFilters(int count) {
    filters += count;
    if (filters > MAX_FILTERS) {
      throw DbException.outOfRange(
          "number of filters of all sub analyzers", filters, 0, MAX_FILTERS);
    }
  }

  /// Expands the names of stop word lists. The total is bounded because a few bytes name hundreds
  /// of words.
  Set<String> stopWords(List<String> configured) {
    Set<String> words = StopWords.expand(configured);
    builtInStopWords += Math.max(0, words.size() - configured.size());
    if (builtInStopWords > MAX_BUILT_IN_STOP_WORDS) {
      throw DbException.outOfRange(
          "number of built-in stop words of an analyzer",
          builtInStopWords,
          0,
          MAX_BUILT_IN_STOP_WORDS);
    }
    return words;
  }

  /// Returns the file resources referenced so far.
  List<FileResourceRef> files() {
    return files;
  }

  /// Returns a filter that `factory` builds lazily from the lines of the file configured under
  /// `key`. `label` describes the file in errors.
  TokenFilter filter(
      AnalyzerParams params,
      String key,
      String label,
      Function<List<String>, TokenFilter> factory) {
    Supplier<TokenFilter> component = loadLazily(params, key, label, TokenFilter.class, factory);
    return new TokenFilter() {
      @Override
      public Consumer<Token> wrap(Consumer<Token> next) {
        return component.get().wrap(next);
      }

      @Override
      public boolean canExpand() {
        return true; // Unknown until the file is read.
      }
    };
  }

  /// Like [#filter], but for a tokenizer.
  Tokenizer tokenizer(
      AnalyzerParams params, String key, String label, Function<List<String>, Tokenizer> factory) {
    Supplier<Tokenizer> component = loadLazily(params, key, label, Tokenizer.class, factory);
    return (text, out) -> component.get().tokenize(text, out);
  }

  private <T> Supplier<T> loadLazily(
      AnalyzerParams params,
      String key,
      String label,
      Class<T> type,
      Function<List<String>, T> factory) {
    AnalyzerParams file = params.object(key, "file config of " + label + " must be object");
    checkType(file, label);
    String resource =
        file.string("resource_name", "resource name of remote file `" + label + "` must be set");
    String name = file.string("file_name", "file name of remote file `" + label + "` must be set");
    Set<AnalyzerParams> uses = usesByResource.computeIfAbsent(resource, _ -> new HashSet<>());
    if (uses.add(params) && uses.size() > MAX_USES_PER_FILE) {
      throw DbException.outOfRange(
          "number of distinct uses of file resource " + resource,
          uses.size(),
          0,
          MAX_USES_PER_FILE);
    }
    String path = paths.get(resource);
    Lazy<T> component =
        new Lazy<>(() -> {
          if (path == null) {
            throw FileResourceRef.notFound(resource);
          }
          try {
            return FileResourceCache.getOrLoad(path, params, type, factory);
          } catch (DbException e) {
            throw e.inContext("file resource " + resource);
          }
        });
    files.add(new FileResourceRef(resource, name, component::load));
    return component;
  }

  private static void checkType(AnalyzerParams file, String label) {
    if (!file.has("type")) {
      throw DbException.invalid("file type of " + label + " must be set");
    }
    String type = file.string("type", "file type of " + label + " must be string");
    switch (type) {
      case "remote" -> {}
      case "local" ->
          // Local files could differ between nodes, which would then produce different terms.
          throw DbException.withMessagePrefix(
              ErrorCode.UNIMPLEMENTED,
              "file type local of " + label + " is not supported: add the file as a file resource");
      default -> throw DbException.invalid("unsupported file type " + type + " of " + label);
    }
  }

  /// A memoizing supplier. Failures are not cached.
  private static final class Lazy<T> implements Supplier<T> {
    private final Supplier<T> source;
    private volatile @Nullable T value;

    Lazy(Supplier<T> source) {
      this.source = source;
    }

    void load() {
      if (value == null) {
        value = source.get();
      }
    }

    @Override
    public T get() {
      load();
      return Objects.requireNonNull(value);
    }
  }
}
