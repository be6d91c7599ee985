package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.text.file.TextFiles;
import io.elanus.engine.text.filter.StopWords;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.regex.Regex;
import io.elanus.engine.text.token.Token;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Tracks the files and the total size of the parameters of an analyzer. The files are read by the
/// first text, so an analyzer is made without waiting, also of files that aren't there.
///
/// Confined to the caller.
final class FileParams {
  private static final int MAX_REGEX_BYTES = 4 << 20;
  private static final int MAX_FILTERS = 512;
  private static final int MAX_BUILT_IN_STOP_WORDS = 50_000;

  private final Map<String, String> paths;
  private final List<FileUse> uses = new ArrayList<>();
  private long regexBytes;
  private int filters;
  private int builtInStopWords;

  /// @param paths where the contents of file resources lie, by name
  FileParams(Map<String, String> paths) {
    this.paths = paths;
  }

  /// Counts a compiled expression. Their total is bounded because a schema keeps them.
  void addRegex(Regex regex) {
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
  Set<String> stopWords(List<String> given) {
    Set<String> words = StopWords.expand(given);
    builtInStopWords += Math.max(0, words.size() - given.size());
    if (builtInStopWords > MAX_BUILT_IN_STOP_WORDS) {
      throw DbException.outOfRange(
          "number of built-in stop words of an analyzer",
          builtInStopWords,
          0,
          MAX_BUILT_IN_STOP_WORDS);
    }
    return words;
  }

  /// The files that were named so far.
  List<FileUse> uses() {
    return uses;
  }

  /// A filter of the lines of the file that `params` have as `key`; `what` names it in errors.
  TokenFilter filter(
      Params params, String key, String what, Function<List<String>, TokenFilter> make) {
    Supplier<TokenFilter> made = made(params, key, what, TokenFilter.class, make);
    return new TokenFilter() {
      @Override
      public Consumer<Token> before(Consumer<Token> next) {
        return made.get().before(next);
      }

      @Override
      public boolean canExpand() {
        return true; // Unknown until the file is read.
      }
    };
  }

  /// The same for a tokenizer.
  Tokenizer tokenizer(
      Params params, String key, String what, Function<List<String>, Tokenizer> make) {
    Supplier<Tokenizer> made = made(params, key, what, Tokenizer.class, make);
    return (text, out) -> made.get().tokenize(text, out);
  }

  private <T> Supplier<T> made(
      Params params, String key, String what, Class<T> type, Function<List<String>, T> make) {
    Params file = params.object(key, "file config of " + what + " must be object");
    checkType(file, what);
    String resource =
        file.text("resource_name", "resource name of remote file `" + what + "` must be set");
    String name = file.text("file_name", "file name of remote file `" + what + "` must be set");
    String path = paths.get(resource);
    Once<T> made =
        new Once<>(() -> {
          if (path == null) {
            throw FileUse.unknown(resource);
          }
          try {
            return TextFiles.made(path, params, type, make);
          } catch (DbException e) {
            throw e.inContext("file resource " + resource);
          }
        });
    uses.add(new FileUse(resource, name, made::prepare));
    return made;
  }

  private static void checkType(Params file, String what) {
    if (!file.has("type")) {
      throw DbException.invalid("file type of " + what + " must be set");
    }
    String type = file.text("type", "file type of " + what + " must be string");
    switch (type) {
      case "remote" -> {}
      case "local" ->
          // Nodes may have different files there, and the terms of a collection must not differ.
          throw DbException.of(
              ErrorCode.UNIMPLEMENTED,
              "file type local of " + what + " is not supported: add the file as a file resource");
      default -> throw DbException.invalid("unsupported file type " + type + " of " + what);
    }
  }

  /// Asks at the first call, and again after a failure.
  private static final class Once<T> implements Supplier<T> {
    private final Supplier<T> source;
    private volatile @Nullable T known;

    Once(Supplier<T> source) {
      this.source = source;
    }

    void prepare() {
      if (known == null) {
        known = source.get();
      }
    }

    @Override
    public T get() {
      prepare();
      return Objects.requireNonNull(known);
    }
  }
}
