package io.elanus.engine.expr.rewrite;

import io.elanus.base.id.FieldId;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import io.elanus.engine.text.analyzer.Analyzer;
import io.elanus.engine.text.analyzer.FieldAnalyzer;
import io.elanus.engine.text.token.Token;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Merges the predicates of an `and` or `or` that test the same field, JSON path or array element,
/// so that its value is read once per row. Negations are first moved down to the predicates.
///
/// The result is true, false and unknown for the same rows as the input. In particular, a
/// contradiction becomes `in []`, which is unknown for null, rather than a constant. The result is
/// meant for evaluation: it may have no equivalent in the filter language.
public final class FilterRewriter {
  /// The kinds of predicates that can be merged with each other.
  private enum Kind {
    IN,
    /// A `!=` that differs from `not in` by being false for a missing value.
    PRESENT_AND_UNEQUAL,
    CONTAINS,
    NUMBER_RANGE,
    TEXT_RANGE,
    TEXT_MATCH
  }

  private record Group(
      FieldId field, List<String> path, Kind kind, boolean negated, boolean casts) {}

  /// An operand of a chain that is equivalent to `predicate`, or to its negation if `negated`. If
  /// `casts`, the predicate is the operand of an [Expr.StringToDouble].
  private record Term(FieldRef field, Kind kind, boolean negated, Expr predicate, boolean casts) {
    Term(FieldRef field, Kind kind, boolean negated, Expr predicate) {
      this(field, kind, negated, predicate, /* casts= */ false);
    }

    Group group() {
      return new Group(field.id(), field.path(), kind, negated, casts);
    }
  }

  private FilterRewriter() {}

  /// Returns a filter that is equivalent to `expr`.
  public static Expr rewrite(Expr expr) {
    return rewrite(expr, /* negated= */ false);
  }

  private static Expr rewrite(Expr expr, boolean negated) {
    return switch (expr) {
      case Expr.Not(Expr operand) -> rewrite(operand, !negated);
      case Expr.And(List<Expr> operands) -> chain(operands, /* isAnd= */ !negated, negated);
      case Expr.Or(List<Expr> operands) -> chain(operands, /* isAnd= */ negated, negated);
      case Expr.Match e ->
          negate(
              new Expr.Match(e.struct(), e.mode(), e.threshold(), rewrite(e.predicate())), negated);
      case Expr.RandomSample(Expr predicate, double factor) when predicate != null ->
          negate(new Expr.RandomSample(rewrite(predicate), factor), negated);
      default -> negate(expr, negated);
    };
  }

  private static Expr negate(Expr expr, boolean negated) {
    if (!negated) {
      return expr;
    }
    return expr instanceof Expr.Not(Expr operand) ? operand : new Expr.Not(expr);
  }

  /// Joins the operands, each negated if `negated`. Merged predicates take the place of the first.
  private static Expr chain(List<Expr> operands, boolean isAnd, boolean negated) {
    List<Expr> flat = new ArrayList<>();
    for (Expr operand : operands) {
      switch (rewrite(operand, negated)) {
        case Expr.And(List<Expr> nested) when isAnd -> flat.addAll(nested);
        case Expr.Or(List<Expr> nested) when !isAnd -> flat.addAll(nested);
        case Expr other -> flat.add(other);
      }
    }
    List<@Nullable Group> groupOf = new ArrayList<>();
    Map<Group, List<Term>> groups = new HashMap<>();
    for (Expr operand : flat) {
      WorkScope.checkCancelled();
      Term term = term(operand, isAnd, /* negated= */ false);
      groupOf.add(term == null ? null : term.group());
      if (term != null) {
        groups.computeIfAbsent(term.group(), _ -> new ArrayList<>()).add(term);
      }
    }
    List<Expr> result = new ArrayList<>();
    for (int i = 0; i < flat.size(); i++) {
      Group group = groupOf.get(i);
      List<Term> terms = group == null ? List.of() : groups.remove(group);
      if (terms != null) {
        result.addAll(terms.size() < 2 ? List.of(flat.get(i)) : merge(terms, isAnd));
      }
    }
    if (result.size() == 1) {
      return result.getFirst();
    }
    return isAnd ? new Expr.And(result) : new Expr.Or(result);
  }

  /// Classifies an operand of a chain. Returns null if it cannot be merged in such a chain.
  private static @Nullable Term term(Expr expr, boolean isAnd, boolean negated) {
    // By De Morgan's laws, an `and` of negated predicates is the negation of their union.
    boolean isUnion = isAnd == negated;
    return switch (expr) {
      case Expr.Not(Expr operand) -> term(operand, isAnd, !negated);
      case Expr.ArrayPredicate(Expr inner) -> term(inner, isAnd, negated);
      case Expr.StringToDouble e -> {
        Term plain = term(e.predicate(), isAnd, negated);
        yield plain == null
            ? null
            : new Term(plain.field, plain.kind, plain.negated, plain.predicate, /* casts= */ true);
      }
      case Expr.Compare e when e.field().isArray() && e.field().path().isEmpty() -> null;
      case Expr.Compare e when e.op() == CompareOp.EQ ->
          term(new Expr.In(e.field(), List.of(e.value())), isAnd, negated);
      case Expr.Compare e when e.op() == CompareOp.NE -> {
        if (e.field().isArray() || e.value() instanceof Value.ListOf) {
          yield isUnion ? null : new Term(e.field(), Kind.PRESENT_AND_UNEQUAL, negated, e);
        }
        yield term(new Expr.In(e.field(), List.of(e.value())), isAnd, !negated);
      }
      case Expr.Compare e -> rangeTerm(e.field(), e.value(), negated, e);
      case Expr.Range e when Interval.isBound(e.upper()) ->
          rangeTerm(e.field(), e.lower(), negated, e);
      case Expr.In e when isUnion -> new Term(e.field(), Kind.IN, negated, e);
      case Expr.Contains e when e.values().size() == 1 || e.mode() == containsMode(isUnion) ->
          new Term(e.field(), Kind.CONTAINS, negated, e);
      case Expr.TextMatch e when isUnion && e.minimumShouldMatch() == 1 && e.isExact() ->
          new Term(e.field(), Kind.TEXT_MATCH, negated, e);
      default -> null;
    };
  }

  private static @Nullable Term rangeTerm(FieldRef field, Value bound, boolean negated, Expr e) {
    return Interval.isBound(bound)
        ? new Term(field, bound.isNumber() ? Kind.NUMBER_RANGE : Kind.TEXT_RANGE, negated, e)
        : null;
  }

  private static ContainsMode containsMode(boolean isUnion) {
    return isUnion ? ContainsMode.ANY : ContainsMode.ALL;
  }

  /// Returns the operands that replace the terms of one group.
  private static List<Expr> merge(List<Term> terms, boolean isAnd) {
    Term first = terms.getFirst();
    FieldRef field = first.field;
    boolean isUnion = isAnd == first.negated;
    List<Expr> predicates = terms.stream().map(Term::predicate).toList();
    List<Expr> merged =
        switch (first.kind) {
          case IN -> List.of(new Expr.In(field, values(predicates)));
          // One `!=` remains to exclude missing values.
          case PRESENT_AND_UNEQUAL ->
              List.of(first.predicate, new Expr.Not(new Expr.In(field, values(predicates))));
          case CONTAINS ->
              List.of(new Expr.Contains(field, containsMode(isUnion), values(predicates)));
          case NUMBER_RANGE, TEXT_RANGE ->
              isUnion
                  ? Interval.union(field, predicates)
                  : List.of(Interval.intersection(field, predicates));
          case TEXT_MATCH -> textMatches(field, predicates);
        };
    return merged.stream()
        .map(e ->
            first.casts ? new Expr.StringToDouble((Expr.FieldPredicate) e) : wrapIfArray(field, e))
        .map(e -> negate(e, first.negated))
        .toList();
  }

  private static Expr wrapIfArray(FieldRef field, Expr expr) {
    if (expr instanceof Expr.Not(Expr operand)) {
      return new Expr.Not(wrapIfArray(field, operand));
    }
    return field.isArray() ? new Expr.ArrayPredicate(expr) : expr;
  }

  private static List<Value> values(List<Expr> predicates) {
    List<Value> values = new ArrayList<>();
    for (Expr predicate : predicates) {
      switch (predicate) {
        case Expr.In e -> values.addAll(e.values());
        case Expr.Contains e -> values.addAll(e.values());
        default -> values.add(((Expr.Compare) predicate).value());
      }
    }
    return values;
  }

  /// Joins the queries with spaces, unless the field's analyzer would then find other terms. An
  /// analyzer that expands its input could also exceed its limit for one text.
  private static List<Expr> textMatches(FieldRef field, List<Expr> matches) {
    Analyzer analyzer = FieldAnalyzer.of(field.field()).defaultAnalyzer();
    List<String> queries = matches.stream().map(e -> ((Expr.TextMatch) e).query()).toList();
    String joined = String.join(" ", queries);
    try (var _ = WorkScope.temporary()) {
      return !analyzer.canExpand()
              && analyze(analyzer, queries).equals(analyze(analyzer, List.of(joined)))
          ? List.of(new Expr.TextMatch(field, joined, /* minimumShouldMatch= */ 1))
          : matches;
    }
  }

  private static Set<String> analyze(Analyzer analyzer, List<String> texts) {
    return texts.stream()
        .flatMap(text -> analyzer.forQueries().tokens(text).stream())
        .map(Token::term)
        .collect(Collectors.toSet());
  }
}
