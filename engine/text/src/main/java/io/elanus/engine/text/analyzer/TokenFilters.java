package io.elanus.engine.text.analyzer;

import com.google.re2j.PatternSyntaxException;
import io.elanus.base.error.DbException;
import io.elanus.engine.text.filter.DecompoundFilter;
import io.elanus.engine.text.filter.PinyinFilter;
import io.elanus.engine.text.filter.StemmerFilter;
import io.elanus.engine.text.filter.SynonymFilter;
import io.elanus.engine.text.filter.TermOps;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.regex.TermPattern;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Creates a token filter from an entry of the `filter` parameter, which is a name or a JSON
/// object. Most error messages use Milvus's wording, including its misspellings.
///
/// Thread-safe.
final class TokenFilters {
  private TokenFilters() {}

  static TokenFilter of(@Nullable Object filter, AnalyzerBuildContext context) {
    return switch (filter) {
      case String name -> named(name);
      case AnalyzerParams params -> withParams(params, context);
      case null, default -> throw DbException.invalid("filter should be string or dict");
    };
  }

  private static TokenFilter named(String name) {
    return switch (name) {
      case "lowercase" -> TokenFilter.mapping(TermOps::lowerCase);
      case "asciifolding" -> TokenFilter.mapping(TermOps::foldToAscii);
      case "decimaldigit" -> TokenFilter.mapping(TermOps::foldDigits);
      case "arabic_normalization" -> TokenFilter.mapping(TermOps::normalizeArabic);
      case "alphanumonly" -> TokenFilter.filtering(TermOps::isAsciiAlphanumeric);
      case "cnalphanumonly" -> TokenFilter.filtering(TermOps::hasHanOrAlphanumeric);
      case "cncharonly" -> TokenFilter.filtering(TermOps::hasHan);
      case "removepunct" -> TokenFilter.filtering(TermOps::hasNoPunctuation);
      case "pinyin" -> pinyin(AnalyzerParams.empty());
      default -> throw DbException.invalid("build analyzer failed, filter not found :" + name);
    };
  }

  static TokenFilter stopFilter(Set<String> words) {
    return TokenFilter.filtering(term -> !words.contains(term));
  }

  private static TokenFilter withParams(AnalyzerParams params, AnalyzerBuildContext context) {
    if (!params.has("type")) {
      throw DbException.invalid("no type field in filter params");
    }
    String type = params.string("type", "filter type should be string");
    return switch (type) {
      case "length" -> {
        if (!(params.get("max") instanceof Long max) || max < 0) {
          throw DbException.invalid("length max param was none or not uint");
        }
        yield TokenFilter.filtering(term -> TermOps.lengthBytes(term) <= max);
      }
      case "stop" -> stop(params, context);
      case "synonym" -> synonym(params, context);
      case "decompounder" -> decompounder(params, context);
      case "stemmer" -> stemmer(params);
      case "regex" -> {
        TermPattern regex = regex(params.string("expr", "must set expr for regex filter"));
        context.addRegex(regex);
        yield TokenFilter.filtering(regex::accepts);
      }
      case "pinyin" -> pinyin(params);
      default -> throw DbException.invalid("unsupport filter type: " + type);
    };
  }

  private static TokenFilter stop(AnalyzerParams params, AnalyzerBuildContext context) {
    boolean hasFile = params.has("stop_words_file");
    if (!hasFile && !params.has("stop_words")) {
      throw DbException.invalid("stop filter stop_words can't be empty");
    }
    Set<String> words =
        context.stopWords(optionalStrings(params, "stop_words", "stop_words filter"));
    return hasFile
        ? context.filter(
            params,
            "stop_words_file",
            "stop words dict file",
            lines -> stopFilter(new HashSet<>(concat(words, lines))))
        : stopFilter(words);
  }

  private static TokenFilter synonym(AnalyzerParams params, AnalyzerBuildContext context) {
    List<String> rules = optionalStrings(params, "synonyms", "synonyms");
    boolean expand = flag(params, "expand", /* defaultValue= */ true);
    // Built even if there is a file, so that malformed inline rules are rejected right away.
    SynonymFilter inline = new SynonymFilter(rules, expand);
    return params.has("synonyms_file")
        ? context.filter(
            params,
            "synonyms_file",
            "synonyms dict file",
            lines -> new SynonymFilter(concat(rules, lines), expand))
        : inline;
  }

  private static TokenFilter decompounder(AnalyzerParams params, AnalyzerBuildContext context) {
    List<String> words = optionalStrings(params, "word_list", "decompounder word list");
    return params.has("word_list_file")
        ? context.filter(
            params,
            "word_list_file",
            "decompounder word list file",
            lines -> decompoundFilter(concat(words, lines)))
        : decompoundFilter(words);
  }

  private static TokenFilter decompoundFilter(List<String> words) {
    if (words.isEmpty()) {
      throw DbException.invalid("decompounder word list is empty");
    }
    return new DecompoundFilter(words);
  }

  private static List<String> optionalStrings(AnalyzerParams params, String key, String label) {
    return params.has(key) ? params.strings(key, label) : List.of();
  }

  private static List<String> concat(Collection<String> configured, List<String> lines) {
    List<String> all = new ArrayList<>(configured);
    all.addAll(lines);
    return all;
  }

  private static TokenFilter pinyin(AnalyzerParams params) {
    LanguageData.require("the pinyin filter");
    PinyinFilter.Options defaults = PinyinFilter.Options.DEFAULT;
    return new PinyinFilter(
        new PinyinFilter.Options(
            flag(params, "keep_original", defaults.original()),
            flag(params, "keep_full_pinyin", defaults.syllables()),
            flag(params, "keep_joined_full_pinyin", defaults.joined()),
            flag(params, "keep_separate_first_letter", defaults.initials())));
  }

  static boolean flag(AnalyzerParams params, String key, boolean defaultValue) {
    if (!params.has(key)) {
      return defaultValue;
    }
    if (params.get(key) instanceof Boolean flag) {
      return flag;
    }
    throw DbException.invalid(key + " must be a boolean value");
  }

  private static TokenFilter stemmer(AnalyzerParams params) {
    String language = params.string("language", "stemmer language field should be string");
    StemmerFilter stemmer = StemmerFilter.of(language.toLowerCase(Locale.ROOT));
    if (stemmer == null) {
      throw DbException.invalid("create stemmer failed : unsupport language: " + language);
    }
    return stemmer;
  }

  private static TermPattern regex(String expr) {
    try {
      return TermPattern.compile(expr);
    } catch (PatternSyntaxException e) {
      throw DbException.invalid(
              "regex expression invalid, expr:" + expr + ", err: " + e.getDescription())
          .causedBy(e);
    }
  }
}
