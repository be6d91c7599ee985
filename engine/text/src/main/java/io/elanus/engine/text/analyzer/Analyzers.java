package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.filter.Stemmer;
import io.elanus.engine.text.filter.StopWords;
import io.elanus.engine.text.filter.Terms;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.jieba.JiebaTokenizer;
import io.elanus.engine.text.token.RunTokenizer;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Builds analyzers. What can't be built is refused with error 1100.
///
/// Thread-safe: stateless.
public final class Analyzers {
  /// Each filter adds to the stack depth at which tokens are processed.
  private static final int MAX_FILTERS = 64;

  private Analyzers() {}

  /// The analyzer of a JSON text; of none or an empty object the `standard` one.
  public static Analyzer of(String params) {
    return of(params, Map.of());
  }

  /// The same with files: `paths` tells by the names of file resources where their contents lie.
  public static Analyzer of(String params, Map<String, String> paths) {
    return of(params.isEmpty() ? Params.empty() : Params.parse(params), new FileParams(paths));
  }

  static Analyzer of(Params params, FileParams files) {
    WorkScope.checkCancelled();
    if (params.values().isEmpty()) {
      return builtIn("standard", params, files);
    }
    if (params.has("type")) {
      return builtIn(params.text("type", "analyzer type should be string"), params, files);
    }
    if (!params.has("tokenizer")) {
      throw DbException.invalid("tokenizer name or type must be set");
    }
    for (String key : params.values().keySet()) {
      if (!Set.of("tokenizer", "filter").contains(key)) {
        throw DbException.invalid("unknown analyzer option key: " + key);
      }
    }
    Tokenizer tokenizer = Tokenizers.of(params.get("tokenizer"), files);
    List<TokenFilter> filters = new ArrayList<>();
    if (params.has("filter")) {
      if (!(params.get("filter") instanceof List<?> list)) {
        throw DbException.invalid("filter params should be array");
      }
      if (list.size() > MAX_FILTERS) {
        throw DbException.outOfRange(
            "number of filters of an analyzer", list.size(), 0, MAX_FILTERS);
      }
      files.addFilters(list.size());
      for (Object filter : list) {
        filters.add(Filters.of(filter, files));
      }
    }
    return new Analyzer(tokenizer, filters, files.uses());
  }

  private static Analyzer builtIn(String type, Params params, FileParams files) {
    TokenFilter lowerCase = TokenFilter.changing(Terms::lowerCase);
    return switch (type) {
      case "standard" -> analyzer(RunTokenizer.STANDARD, lowerCase, stopWords(params, files));
      case "english" ->
          analyzer(
              RunTokenizer.STANDARD,
              lowerCase,
              Objects.requireNonNull(Stemmer.of("english")),
              Filters.without(StopWords.english()),
              stopWords(params, files));
      case "chinese" ->
          analyzer(
              new JiebaTokenizer(JiebaTokenizer.Dictionaries.STANDARD, true, true),
              TokenFilter.keeping(Terms::hasHanOrAlphanumeric),
              stopWords(params, files));
      default -> throw DbException.invalid("unknown build-in analyzer type: " + type);
    };
  }

  private static Analyzer analyzer(Tokenizer tokenizer, @Nullable TokenFilter... filters) {
    List<TokenFilter> used = new ArrayList<>();
    for (TokenFilter filter : filters) {
      if (filter != null) {
        used.add(filter);
      }
    }
    return new Analyzer(tokenizer, used, List.of());
  }

  private static @Nullable TokenFilter stopWords(Params params, FileParams files) {
    return params.has("stop_words")
        ? Filters.without(files.stopWords(params.texts("stop_words", "filter stop_words")))
        : null;
  }
}
