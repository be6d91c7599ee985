package io.elanus.engine.text.filter;

import io.elanus.base.error.DbException;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Replaces terms by what means the same, all at the place of the term. Of a rule `a, b, c` each
/// term stands for all of them, or with `expand` off for the first; `a, b => c, d` gives `c` and
/// `d` for `a` and for `b`, and with `expand` the term itself too. A backslash goes before a comma,
/// blank, backslash or `=>` that belongs to a term.
///
/// Immutable.
public final class SynonymFilter implements TokenFilter {
  /// The rules of a term. They share their lists; merging them would take quadratic memory.
  private final Map<String, List<List<String>>> rulesByTerm = new HashMap<>();

  private final boolean expand;

  /// Error 1100 for a rule that can't be read.
  public SynonymFilter(List<String> rules, boolean expand) {
    this.expand = expand;
    rules.forEach(rule -> add(new Rule(rule)));
  }

  private void add(Rule rule) {
    if (rule.right == null) {
      List<String> group = rule.left.stream().distinct().toList();
      group.forEach(term -> add(term, expand ? group : group.subList(0, 1)));
    } else {
      List<String> targets = rule.right.stream().distinct().toList();
      rule.left.stream().distinct().forEach(term -> add(term, targets));
    }
  }

  private void add(String term, List<String> synonyms) {
    rulesByTerm.computeIfAbsent(term, _ -> new ArrayList<>(1)).add(synonyms);
  }

  private Set<String> synonymsOf(String term) {
    List<List<String>> rules = rulesByTerm.get(term);
    if (rules == null) {
      return Set.of();
    }
    Set<String> synonyms = new TreeSet<>();
    for (List<String> rule : rules) {
      WorkScope.checkCancelled();
      synonyms.addAll(rule);
    }
    if (expand) {
      synonyms.add(term);
    }
    return synonyms;
  }

  @Override
  public boolean canExpand() {
    return true;
  }

  @Override
  public Consumer<Token> wrap(Consumer<Token> next) {
    return token -> {
      Set<String> synonyms = synonymsOf(token.term());
      if (synonyms.isEmpty()) {
        next.accept(token);
      }
      for (String synonym : synonyms) {
        next.accept(token.withTerm(synonym));
      }
    };
  }

  /// A rule as it is read: terms, and behind `=>` what they become.
  private static final class Rule {
    private final List<String> left = new ArrayList<>();
    private @Nullable List<String> right;
    private final StringBuilder term = new StringBuilder();
    private boolean afterSpace;

    Rule(String text) {
      for (int offset = 0; offset < text.length(); offset++) {
        char c = text.charAt(offset);
        if (c == '\\') {
          String escaped = escaped(text, offset + 1);
          term.append(escaped);
          offset += escaped.length();
        } else if (c == ' ') {
          afterSpace = !term.isEmpty();
        } else if (c == ',') {
          endTerm();
        } else if (text.startsWith("=>", offset)) {
          if (right != null) {
            throw DbException.invalid("synonym rule has more than one \"=>\": " + text);
          }
          endTerm();
          right = new ArrayList<>();
          offset++;
        } else if (afterSpace) {
          throw DbException.invalid(
              "synonym rule has a blank in a term, which takes a \\ before it: " + text);
        } else {
          term.append(c);
        }
      }
      endTerm();
    }

    private static String escaped(String text, int offset) {
      for (String sequence : List.of(",", "\\", " ", "=>")) {
        if (text.startsWith(sequence, offset)) {
          return sequence;
        }
      }
      throw DbException.invalid("synonym rule has a \\ before nothing that needs one: " + text);
    }

    private void endTerm() {
      if (!term.isEmpty()) {
        (right == null ? left : right).add(term.toString());
      }
      term.setLength(0);
      afterSpace = false;
    }
  }
}
