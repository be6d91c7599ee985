package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.text.jieba.JiebaTokenizer;
import io.elanus.engine.text.language.LanguageIdentifier;
import io.elanus.engine.text.token.CharClasses;
import io.elanus.engine.text.token.CharTokenizer;
import io.elanus.engine.text.token.IcuTokenizer;
import io.elanus.engine.text.token.LanguageTokenizer;
import io.elanus.engine.text.token.ThaiTokenizer;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Creates a tokenizer from the `tokenizer` parameter, which is a name or a JSON object. Most error
/// messages use Milvus's wording, including its misspellings.
///
/// Thread-safe.
final class Tokenizers {
  /// Bounds segmentation time, which is proportional to the text length times the longest word.
  private static final int MAX_WORD_CHARS = 1024;

  private Tokenizers() {}

  static Tokenizer of(@Nullable Object tokenizer, AnalyzerBuildContext context) {
    return switch (tokenizer) {
      case String name -> of(name, null, context);
      case AnalyzerParams params -> {
        if (!params.has("type")) {
          throw DbException.invalid("customized tokenizer must set type");
        }
        yield of(params.string("type", "tokenizer type should be string"), params, context);
      }
      case null, default -> throw DbException.invalid("tokenizer name should be string or dict");
    };
  }

  private static Tokenizer of(
      String name, @Nullable AnalyzerParams params, AnalyzerBuildContext context) {
    return switch (name) {
      case "standard" -> CharTokenizer.STANDARD;
      case "whitespace" -> CharTokenizer.WHITESPACE;
      case "jieba" -> jieba(params == null ? AnalyzerParams.empty() : params, context);
      case "icu" -> {
        LanguageData.require("the icu tokenizer");
        yield new IcuTokenizer();
      }
      case "thai" -> {
        LanguageData.require("the thai tokenizer");
        yield new ThaiTokenizer();
      }
      case "lindera" -> LinderaParams.tokenizer(requireParams(params, "lindera"));
      case "char_group" -> charGroup(requireParams(params, "char group"));
      case "language_identifier" -> language(requireParams(params, "lang ident"), context);
      case "grpc" -> throw unsupported("tokenizer grpc");
      default -> throw DbException.invalid("unsupported tokenizer: " + name);
    };
  }

  static DbException unsupported(String label) {
    return DbException.withMessagePrefix(ErrorCode.UNIMPLEMENTED, label + " is not supported yet");
  }

  private static AnalyzerParams requireParams(@Nullable AnalyzerParams params, String label) {
    if (params == null) {
      throw DbException.invalid(label + " tokenizer must be customized");
    }
    return params;
  }

  private static Tokenizer jieba(AnalyzerParams params, AnalyzerBuildContext context) {
    LanguageData.require("the jieba tokenizer");
    boolean standard = false;
    List<String> words = new ArrayList<>();
    List<String> configured =
        params.has("dict") ? params.strings("dict", "jieba tokenizer dict") : List.of("_default_");
    for (String word : configured) {
      if (word.equals("_extend_default_")) {
        throw unsupported("jieba dictionary _extend_default_");
      } else if (word.equals("_default_")) {
        if (standard) {
          throw DbException.invalid("jieba tokenizer dict can only set one default dict");
        }
        standard = true;
      } else if (word.length() > MAX_WORD_CHARS) {
        throw DbException.outOfRange("length of a jieba word", word.length(), 1, MAX_WORD_CHARS);
      } else if (!word.isEmpty()) {
        words.add(word);
      }
    }
    boolean search =
        switch (params.has("mode")
            ? params.string("mode", "jieba tokenizer mode must be string")
            : "search") {
          case "search" -> true;
          case "exact" -> false;
          default ->
              throw DbException.invalid("jieba tokenizer mode must be \"exact\" or \"search\"");
        };
    if (params.has("hmm") && !(params.get("hmm") instanceof Boolean)) {
      throw DbException.invalid("jieba tokenizer hmm must be boolean");
    }
    boolean useHmm = !Boolean.FALSE.equals(params.get("hmm"));
    JiebaTokenizer tokenizer =
        new JiebaTokenizer(new JiebaTokenizer.Dictionaries(standard, words), search, useHmm);
    return params.has("extra_dict_file")
        ? context.tokenizer(
            params, "extra_dict_file", "jieba extra dict file", tokenizer::withEntries)
        : tokenizer;
  }

  private static Tokenizer charGroup(AnalyzerParams params) {
    if (!params.has("delimiters")) {
      throw DbException.invalid("char group tokenizer delimiters can't be empty");
    }
    Set<Integer> characters = new HashSet<>();
    IntPredicate isDelimiter = characters::contains;
    for (String name :
        new LinkedHashSet<>(params.strings("delimiters", "char group tokenizer delimiters"))) {
      if (name.codePointCount(0, name.length()) == 1) {
        characters.add(name.codePointAt(0));
      } else {
        IntPredicate group = CharClasses.ofName(name);
        if (group == null) {
          throw DbException.invalid(name + " not a char or name of build-in char group");
        }
        isDelimiter = isDelimiter.or(group);
      }
    }
    return new CharTokenizer(isDelimiter.negate());
  }

  private static Tokenizer language(AnalyzerParams params, AnalyzerBuildContext context) {
    LanguageData.require("the language_identifier tokenizer");
    AnalyzerParams configured = params.object("analyzers", "analyzers must be set");
    Map<String, Tokenizer> analyzers = new TreeMap<>();
    for (String name : configured.values().keySet()) {
      String message = "sub analyzer \"" + name + "\" params must be dict";
      analyzers.put(name, Analyzers.of(configured.object(name, message), context));
    }
    if (!analyzers.containsKey(LanguageTokenizer.DEFAULT)) {
      throw DbException.invalid(
          "default sub analyzer for language identifier analyzer must be set");
    }
    Map<String, String> names = new TreeMap<>();
    if (params.has("mapping")) {
      AnalyzerParams mapping = params.object("mapping", "mapping must be dict");
      for (String language : mapping.values().keySet()) {
        names.put(language, mapping.string(language, "mapping must be from string to string"));
      }
    }
    return new LanguageTokenizer(identifier(params), analyzers, names);
  }

  /// Returns the function from a text to its language name. `confidence` applies only to
  /// `whatlang`.
  private static UnaryOperator<String> identifier(AnalyzerParams params) {
    Object configured = params.has("identifier") ? params.get("identifier") : "whatlang";
    String name;
    double confidence = 0;
    if (configured instanceof AnalyzerParams object) {
      name = object.string("type", "identifier type must be string");
      if (object.has("confidence")) {
        if (!(object.get("confidence") instanceof Number number)) {
          throw DbException.invalid("confidence must be float");
        }
        confidence = number.doubleValue();
      }
    } else if (configured instanceof String text) {
      name = text;
    } else {
      throw DbException.invalid("identifier params must be string or dict");
    }
    return switch (name) {
      case "whatlang" -> LanguageIdentifier.WHATLANG.withThreshold(confidence);
      case "lingua" -> LanguageIdentifier.LINGUA.withThreshold(0);
      default -> throw DbException.invalid("unknown identifier name: " + name);
    };
  }
}
