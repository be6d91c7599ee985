package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.filter.StemmerFilter;
import io.elanus.engine.text.filter.StopWords;
import io.elanus.engine.text.filter.TermOps;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.jieba.JiebaTokenizer;
import io.elanus.engine.text.token.CharTokenizer;
import io.elanus.engine.text.token.MultilingualTokenizer;
import io.elanus.engine.text.token.ThaiTokenizer;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Builds analyzers from JSON parameters. Most error messages use Milvus's wording, including its
/// misspellings.
///
/// Thread-safe.
public final class Analyzers {
  /// Bounds the stack depth, which grows with each filter in the chain.
  private static final int MAX_FILTERS = 64;

  private Analyzers() {}

  /// Builds an analyzer that uses no file resources; see [#of(String, Map)].
  public static Analyzer of(String params) {
    return of(params, Map.of());
  }

  /// Builds an analyzer.
  ///
  /// @param params a JSON object; an empty string or object selects the `standard` analyzer
  /// @param paths the object store path of each file resource, by resource name
  /// @throws DbException `PARAMETER_INVALID` if the parameters are invalid, `UNIMPLEMENTED` if they
  ///   name an unsupported component
  public static Analyzer of(String params, Map<String, String> paths) {
    return of(
        params.isEmpty() ? AnalyzerParams.empty() : AnalyzerParams.parse(params),
        new AnalyzerBuildContext(paths));
  }

  static Analyzer of(AnalyzerParams params, AnalyzerBuildContext context) {
    WorkScope.checkCancelled();
    if (params.values().isEmpty()) {
      return builtIn("standard", params, context);
    }
    if (params.has("type")) {
      return builtIn(params.string("type", "analyzer type should be string"), params, context);
    }
    if (!params.has("tokenizer")) {
      throw DbException.invalid("tokenizer name or type must be set");
    }
    for (String key : params.values().keySet()) {
      if (!Set.of("tokenizer", "filter").contains(key)) {
        throw DbException.invalid("unknown analyzer option key: " + key);
      }
    }
    int firstFile = context.files().size();
    Tokenizer tokenizer = Tokenizers.of(params.get("tokenizer"), context);
    List<TokenFilter> filters = new ArrayList<>();
    if (params.has("filter")) {
      if (!(params.get("filter") instanceof List<?> list)) {
        throw DbException.invalid("filter params should be array");
      }
      if (list.size() > MAX_FILTERS) {
        throw DbException.outOfRange(
            "number of filters of an analyzer", list.size(), 0, MAX_FILTERS);
      }
      context.addFilters(list.size());
      for (Object filter : list) {
        filters.add(TokenFilters.of(filter, context));
      }
    }
    List<FileResourceRef> files = context.files().subList(firstFile, context.files().size());
    return new Analyzer(tokenizer, filters, files);
  }

  private static Analyzer builtIn(
      String type, AnalyzerParams params, AnalyzerBuildContext context) {
    TokenFilter lowerCase = TokenFilter.mapping(TermOps::lowerCase);
    return switch (type) {
      case "standard" -> analyzer(CharTokenizer.STANDARD, lowerCase, stopWords(params, context));
      case "english" ->
          analyzer(
              CharTokenizer.STANDARD,
              lowerCase,
              Objects.requireNonNull(StemmerFilter.of("english")),
              TokenFilters.stopFilter(StopWords.english()),
              stopWords(params, context));
      case "arabic" ->
          analyzer(
              CharTokenizer.STANDARD,
              lowerCase,
              TokenFilter.mapping(TermOps::foldDigits),
              TokenFilter.mapping(TermOps::normalizeArabic),
              Objects.requireNonNull(StemmerFilter.of("arabic")),
              TokenFilters.stopFilter(context.stopWords(List.of("_arabic_"))),
              stopWords(params, context));
      case "thai" -> {
        LanguageData.require("the thai analyzer");
        yield analyzer(
            new ThaiTokenizer(),
            lowerCase,
            TokenFilter.mapping(TermOps::foldDigits),
            TokenFilters.stopFilter(context.stopWords(List.of("_thai_"))),
            stopWords(params, context));
      }
      case "chinese" -> {
        LanguageData.require("the chinese analyzer");
        yield analyzer(
            new JiebaTokenizer(
                JiebaTokenizer.Dictionaries.STANDARD, /* searchMode= */ true, /* useHmm= */ true),
            TokenFilter.filtering(TermOps::hasHanOrAlphanumeric),
            stopWords(params, context));
      }
      case "multilingual" -> multilingual(params, context);
      default -> throw DbException.invalid("unknown build-in analyzer type: " + type);
    };
  }

  private static Analyzer multilingual(AnalyzerParams params, AnalyzerBuildContext context) {
    boolean hasDictionary = TokenFilters.flag(params, "dictionary", /* defaultValue= */ false);
    if (hasDictionary) {
      LanguageData.require("the dictionary of the multilingual analyzer");
    }
    return analyzer(
        new MultilingualTokenizer(hasDictionary ? new ThaiTokenizer() : null),
        TokenFilter.mapping(TermOps::fold),
        Objects.requireNonNull(StemmerFilter.of("english")),
        stopWords(params, context));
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

  private static @Nullable TokenFilter stopWords(
      AnalyzerParams params, AnalyzerBuildContext context) {
    return params.has("stop_words")
        ? TokenFilters.stopFilter(
            context.stopWords(params.strings("stop_words", "filter stop_words")))
        : null;
  }
}
