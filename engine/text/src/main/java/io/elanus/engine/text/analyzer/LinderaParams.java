package io.elanus.engine.text.analyzer;

import io.elanus.base.error.DbException;
import io.elanus.engine.text.morph.MorphTokenizer;
import io.elanus.engine.text.morph.MorphemeFilter;
import io.elanus.engine.text.token.Tokenizer;
import java.util.ArrayList;
import java.util.List;

/// Parses the parameters of the `lindera` tokenizer. Dictionaries are bundled, so build directories
/// and download URLs are ignored. Most error messages use Milvus's wording.
///
/// Thread-safe.
final class LinderaParams {
  private LinderaParams() {}

  static Tokenizer tokenizer(AnalyzerParams params) {
    if (!params.has("dict_kind")) {
      throw DbException.invalid("lindera tokenizer dict_kind must be set");
    }
    String kind = params.string("dict_kind", "lindera tokenizer dict kind should be string");
    MorphTokenizer.Language language =
        switch (kind) {
          case "ipadic" -> MorphTokenizer.Language.JAPANESE;
          case "ko-dic" -> MorphTokenizer.Language.KOREAN;
          case "ipadic-neologd", "unidic", "cc-cedict" ->
              throw Tokenizers.unsupported("lindera dictionary " + kind);
          default -> throw DbException.invalid("unsupported lindera dict type: " + kind);
        };
    List<MorphemeFilter> filters = new ArrayList<>();
    if (params.has("filter")) {
      if (!(params.get("filter") instanceof List<?> list)) {
        throw DbException.invalid("lindera filters should be array");
      }
      for (Object filter : list) {
        if (!(filter instanceof AnalyzerParams object)) {
          throw DbException.invalid("lindera tokenizer filter params must be object");
        }
        filters.add(filter(object));
      }
    }
    LanguageData.require("the lindera tokenizer");
    return new MorphTokenizer(language, filters);
  }

  /// Creates a part-of-speech filter. The default tag of merged tokens is Japanese for "compound
  /// word".
  private static MorphemeFilter filter(AnalyzerParams params) {
    String kind = params.string("kind", "lindera tokenizer filter must have kind");
    return switch (kind) {
      case "japanese_stop_tags", "korean_stop_tags" ->
          MorphemeFilter.tagged(tags(params), /* keep= */ false);
      case "japanese_keep_tags", "korean_keep_tags" ->
          MorphemeFilter.tagged(tags(params), /* keep= */ true);
      case "japanese_compound_word" ->
          MorphemeFilter.joined(
              tags(params),
              params.has("new_tag")
                  ? params.string(
                      "new_tag", "lindera japanese compound word filter new_tag must be string")
                  : "複合語");
      default -> throw DbException.invalid("unknown lindera filter type");
    };
  }

  private static List<String> tags(AnalyzerParams params) {
    return params.strings("tags", "lindera filter tags");
  }
}
