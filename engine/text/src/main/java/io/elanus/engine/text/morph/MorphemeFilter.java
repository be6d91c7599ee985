package io.elanus.engine.text.morph;

import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/// Filters or merges morphemes by their part-of-speech tags.
///
/// Immutable.
public sealed interface MorphemeFilter {
  /// Returns the filtered morphemes of one text. Does not modify `words`.
  List<Morpheme> apply(List<Morpheme> words);

  /// Returns a filter that keeps only the morphemes with one of `tags` if `keep` is true, and
  /// otherwise removes them.
  static MorphemeFilter tagged(List<String> tags, boolean keep) {
    return new Tagged(normalize(tags), keep);
  }

  /// Returns a filter that merges adjacent morphemes with one of `tags` into a compound tagged
  /// `newTag`.
  static MorphemeFilter joined(List<String> tags, String newTag) {
    return new Joined(normalize(tags), newTag);
  }

  /// Strips trailing wildcard levels, so that `助詞,*` equals `助詞`.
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
