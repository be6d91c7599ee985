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

/// Replaces a term with its synonyms, all at the term's position. There are two kinds of rule:
///
/// - `a, b, c` maps each term to all three, or only to `a` if `expand` is false.
/// - `a, b => c, d` maps `a` and `b` to `c` and `d`, and keeps the original if `expand` is true.
///
/// A comma, space, backslash or `=>` within a term must be escaped with a backslash.
///
/// Immutable.
public final class SynonymFilter implements TokenFilter {
  /// The synonym lists of each term. Terms share the lists, because merging them would take
  /// quadratic memory.
  private final Map<String, List<List<String>>> rulesByTerm = new HashMap<>();

  private final boolean expand;

  /// Parses the rules.
  ///
  /// @throws DbException `PARAMETER_INVALID` if a rule is malformed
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

  /// A parsed rule. `right` is null unless the rule contains `=>`.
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
          throw DbException.invalid("synonym rule has an unescaped space in a term: " + text);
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
      throw DbException.invalid("synonym rule has an invalid escape sequence: " + text);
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
