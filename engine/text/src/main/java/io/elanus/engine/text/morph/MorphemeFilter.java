package io.elanus.engine.text.morph;

import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// What the tokenizer does with words by their parts of speech.
///
/// Immutable.
public sealed interface MorphemeFilter {
  List<Morpheme> apply(List<Morpheme> words);

  /// Keeps only words with one of the tags, or only those without.
  static MorphemeFilter tagged(List<String> tags, boolean keep) {
    return new Tagged(normalize(tags), keep);
  }

  /// Joins neighbours that all have one of the tags to one word with the tag `newTag`.
  static MorphemeFilter joined(List<String> tags, String newTag) {
    return new Joined(normalize(tags), newTag);
  }

  /// Users may write open levels (`助詞,*`) or not.
  private static Set<String> normalize(List<String> tags) {
    return tags.stream()
        .map(MorphemeFilter::stripWildcardLevels)
        .collect(Collectors.toUnmodifiableSet());
  }

  private static String stripWildcardLevels(String tag) {
    int end = tag.length();
    while (tag.startsWith(",*", end - 2)) {
      end -= 2;
    }
    return tag.substring(0, end);
  }

  /// See [#tagged].
  record Tagged(Set<String> tags, boolean keep) implements MorphemeFilter {
    @Override
    public List<Morpheme> apply(List<Morpheme> words) {
      return words.stream().filter(word -> tags.contains(word.tag()) == keep).toList();
    }
  }

  /// See [#joined].
  record Joined(Set<String> tags, String newTag) implements MorphemeFilter {
    @Override
    public List<Morpheme> apply(List<Morpheme> words) {
      List<Morpheme> out = new ArrayList<>(words.size());
      int from = 0;
      while (from < words.size()) {
        int to = from;
        while (to < words.size() && tags.contains(words.get(to).tag())) {
          to++;
        }
        if (to - from < 2) {
          out.add(words.get(from));
          from++;
        } else {
          out.add(new Morpheme(join(words.subList(from, to)), newTag));
          from = to;
        }
      }
      return out;
    }

    private static Token join(List<Morpheme> words) {
      Token first = words.getFirst().token();
      Token last = words.getLast().token();
      String term = words.stream().map(w -> w.token().term()).collect(Collectors.joining());
      return new Token(
          term,
          first.start(),
          last.end(),
          first.position(),
          last.position() + last.positionLength() - first.position());
    }
  }
}
