package io.elanus.engine.text.analyzer;

import com.google.re2j.PatternSyntaxException;
import io.elanus.base.error.DbException;
import io.elanus.engine.text.filter.Compounds;
import io.elanus.engine.text.filter.Pinyin;
import io.elanus.engine.text.filter.Stemmer;
import io.elanus.engine.text.filter.Synonyms;
import io.elanus.engine.text.filter.Terms;
import io.elanus.engine.text.filter.TokenFilter;
import io.elanus.engine.text.regex.Regex;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Filters by name or by parameters.
///
/// Thread-safe: stateless.
final class Filters {
  private Filters() {}

  static TokenFilter of(@Nullable Object filter, FileParams files) {
    return switch (filter) {
      case String name -> named(name);
      case Params params -> withParams(params, files);
      case null, default -> throw DbException.invalid("filter should be string or dict");
    };
  }

  private static TokenFilter named(String name) {
    return switch (name) {
      case "lowercase" -> TokenFilter.changing(Terms::lowerCase);
      case "asciifolding" -> TokenFilter.changing(Terms::foldToAscii);
      case "alphanumonly" -> TokenFilter.keeping(Terms::isAsciiAlphanumeric);
      case "cnalphanumonly" -> TokenFilter.keeping(Terms::hasHanOrAlphanumeric);
      case "cncharonly" -> TokenFilter.keeping(Terms::hasHan);
      case "removepunct" -> TokenFilter.keeping(Terms::hasNoPunctuation);
      case "pinyin" -> new Pinyin(Pinyin.Kept.DEFAULT);
      default -> throw DbException.invalid("build analyzer failed, filter not found :" + name);
    };
  }

  static TokenFilter without(Set<String> words) {
    return TokenFilter.keeping(term -> !words.contains(term));
  }

  private static TokenFilter withParams(Params params, FileParams files) {
    if (!params.has("type")) {
      throw DbException.invalid("no type field in filter params");
    }
    String type = params.text("type", "filter type should be string");
    return switch (type) {
      case "length" -> {
        if (!(params.get("max") instanceof Long max) || max < 0) {
          throw DbException.invalid("length max param was none or not uint");
        }
        yield TokenFilter.keeping(term -> Terms.lengthBytes(term) <= max);
      }
      case "stop" -> stop(params, files);
      case "synonym" -> synonym(params, files);
      case "decompounder" -> decompounder(params, files);
      case "stemmer" -> stemmer(params);
      case "regex" -> {
        Regex regex = regex(params.text("expr", "must set expr for regex filter"));
        files.addRegex(regex);
        yield TokenFilter.keeping(regex::find);
      }
      case "pinyin" -> pinyin(params);
      default -> throw DbException.invalid("unsupport filter type: " + type);
    };
  }

  private static TokenFilter stop(Params params, FileParams files) {
    boolean hasFile = params.has("stop_words_file");
    if (!hasFile && !params.has("stop_words")) {
      throw DbException.invalid("stop filter stop_words can't be empty");
    }
    Set<String> words = files.stopWords(given(params, "stop_words", "stop_words filter"));
    return hasFile
        ? files.filter(
            params,
            "stop_words_file",
            "stop words dict file",
            lines -> without(new HashSet<>(both(words, lines))))
        : without(words);
  }

  private static TokenFilter synonym(Params params, FileParams files) {
    List<String> rules = given(params, "synonyms", "synonyms");
    boolean expand = flag(params, "expand", true);
    Synonyms own = new Synonyms(rules, expand);
    return params.has("synonyms_file")
        ? files.filter(
            params,
            "synonyms_file",
            "synonyms dict file",
            lines -> new Synonyms(both(rules, lines), expand))
        : own;
  }

  private static TokenFilter decompounder(Params params, FileParams files) {
    List<String> words = given(params, "word_list", "decompounder word list");
    return params.has("word_list_file")
        ? files.filter(
            params,
            "word_list_file",
            "decompounder word list file",
            lines -> compounds(both(words, lines)))
        : compounds(words);
  }

  private static TokenFilter compounds(List<String> words) {
    if (words.isEmpty()) {
      throw DbException.invalid("decompounder word list is empty");
    }
    return new Compounds(words);
  }

  private static List<String> given(Params params, String key, String what) {
    return params.has(key) ? params.texts(key, what) : List.of();
  }

  private static List<String> both(Collection<String> given, List<String> lines) {
    List<String> all = new ArrayList<>(given);
    all.addAll(lines);
    return all;
  }

  private static TokenFilter pinyin(Params params) {
    Pinyin.Kept standard = Pinyin.Kept.DEFAULT;
    return new Pinyin(
        new Pinyin.Kept(
            flag(params, "keep_original", standard.original()),
            flag(params, "keep_full_pinyin", standard.each()),
            flag(params, "keep_joined_full_pinyin", standard.joined()),
            flag(params, "keep_separate_first_letter", standard.initials())));
  }

  private static boolean flag(Params params, String key, boolean missing) {
    if (!params.has(key)) {
      return missing;
    }
    if (params.get(key) instanceof Boolean flag) {
      return flag;
    }
    throw DbException.invalid(key + " must be a boolean value");
  }

  private static TokenFilter stemmer(Params params) {
    String language = params.text("language", "stemmer language field should be string");
    Stemmer stemmer = Stemmer.of(language.toLowerCase(Locale.ROOT));
    if (stemmer == null) {
      throw DbException.invalid("create stemmer failed : unsupport language: " + language);
    }
    return stemmer;
  }

  private static Regex regex(String expr) {
    try {
      return Regex.compile(expr, 0);
    } catch (PatternSyntaxException e) {
      throw DbException.invalid(
              "regex expression invalid, expr:" + expr + ", err: " + e.getDescription())
          .causedBy(e);
    }
  }
}
