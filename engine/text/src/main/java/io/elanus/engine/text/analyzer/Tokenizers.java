package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.engine.text.jieba.JiebaTokenizer;
import io.elanus.engine.text.language.LanguageIdentifier;
import io.elanus.engine.text.token.CharClasses;
import io.elanus.engine.text.token.IcuTokenizer;
import io.elanus.engine.text.token.LanguageTokenizer;
import io.elanus.engine.text.token.RunTokenizer;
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

/// Tokenizers by name or by parameters.
///
/// Thread-safe: stateless.
final class Tokenizers {
  /// Segmentation takes time in proportion to the text times the longest word.
  private static final int MAX_WORD_CHARS = 1024;

  private Tokenizers() {}

  static Tokenizer of(@Nullable Object tokenizer, FileParams files) {
    return switch (tokenizer) {
      case String name -> of(name, null, files);
      case Params params -> {
        if (!params.has("type")) {
          throw DbException.invalid("customized tokenizer must set type");
        }
        yield of(params.text("type", "tokenizer type should be string"), params, files);
      }
      case null, default -> throw DbException.invalid("tokenizer name should be string or dict");
    };
  }

  private static Tokenizer of(String name, @Nullable Params params, FileParams files) {
    return switch (name) {
      case "standard" -> RunTokenizer.STANDARD;
      case "whitespace" -> RunTokenizer.WHITESPACE;
      case "jieba" -> jieba(params == null ? Params.empty() : params, files);
      case "icu" -> new IcuTokenizer();
      case "lindera" -> LinderaParams.tokenizer(customized(params, "lindera"));
      case "char_group" -> charGroup(customized(params, "char group"));
      case "language_identifier" -> language(customized(params, "lang ident"), files);
      case "grpc" -> throw unsupported("tokenizer grpc");
      default -> throw DbException.invalid("unsupported tokenizer: " + name);
    };
  }

  static DbException unsupported(String what) {
    return DbException.of(ErrorCode.UNIMPLEMENTED, what + " is not supported yet");
  }

  private static Params customized(@Nullable Params params, String what) {
    if (params == null) {
      throw DbException.invalid(what + " tokenizer must be customized");
    }
    return params;
  }

  private static Tokenizer jieba(Params params, FileParams files) {
    boolean standard = false;
    List<String> words = new ArrayList<>();
    List<String> given =
        params.has("dict") ? params.texts("dict", "jieba tokenizer dict") : List.of("_default_");
    for (String word : given) {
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
            ? params.text("mode", "jieba tokenizer mode must be string")
            : "search") {
          case "search" -> true;
          case "exact" -> false;
          default ->
              throw DbException.invalid("jieba tokenizer mode must be \"exact\" or \"search\"");
        };
    if (params.has("hmm") && !(params.get("hmm") instanceof Boolean)) {
      throw DbException.invalid("jieba tokenizer hmm must be boolean");
    }
    boolean guessUnknown = !Boolean.FALSE.equals(params.get("hmm"));
    JiebaTokenizer tokenizer =
        new JiebaTokenizer(new JiebaTokenizer.Dictionaries(standard, words), search, guessUnknown);
    return params.has("extra_dict_file")
        ? files.tokenizer(params, "extra_dict_file", "jieba extra dict file", tokenizer::with)
        : tokenizer;
  }

  private static Tokenizer charGroup(Params params) {
    if (!params.has("delimiters")) {
      throw DbException.invalid("char group tokenizer delimiters can't be empty");
    }
    Set<Integer> characters = new HashSet<>();
    IntPredicate isDelimiter = characters::contains;
    for (String name :
        new LinkedHashSet<>(params.texts("delimiters", "char group tokenizer delimiters"))) {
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
    return new RunTokenizer(isDelimiter.negate());
  }

  private static Tokenizer language(Params params, FileParams files) {
    Params given = params.object("analyzers", "analyzers must be set");
    Map<String, Tokenizer> analyzers = new TreeMap<>();
    for (String name : given.values().keySet()) {
      String message = "sub analyzer \"" + name + "\" params must be dict";
      analyzers.put(name, Analyzers.of(given.object(name, message), files));
    }
    if (!analyzers.containsKey(LanguageTokenizer.DEFAULT)) {
      throw DbException.invalid(
          "default sub analyzer for language identifier analyzer must be set");
    }
    Map<String, String> names = new TreeMap<>();
    if (params.has("mapping")) {
      Params mapping = params.object("mapping", "mapping must be dict");
      for (String language : mapping.values().keySet()) {
        names.put(language, mapping.text(language, "mapping must be from string to string"));
      }
    }
    return new LanguageTokenizer(identifier(params), analyzers, names);
  }

  private static UnaryOperator<String> identifier(Params params) {
    Object given = params.has("identifier") ? params.get("identifier") : "whatlang";
    String name;
    double confidence = 0;
    if (given instanceof Params object) {
      name = object.text("type", "identifier type must be string");
      if (object.has("confidence")) {
        if (!(object.get("confidence") instanceof Number number)) {
          throw DbException.invalid("confidence must be float");
        }
        confidence = number.doubleValue();
      }
    } else if (given instanceof String text) {
      name = text;
    } else {
      throw DbException.invalid("identifier params must be string or dict");
    }
    return switch (name) {
      case "whatlang" -> LanguageIdentifier.WHATLANG.above(confidence);
      case "lingua" -> LanguageIdentifier.LINGUA.above(0);
      default -> throw DbException.invalid("unknown identifier name: " + name);
    };
  }
}
