package io.elanus.role.proxy.plan;

import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.RowPolicy;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;

/// The conditions that the policies of a collection set for one principal and kind of request.
///
/// Immutable.
///
/// @param using matches the stored rows that the request may read, replace or delete
/// @param check matches the rows that it may write
/// @param overwriteCheck must also match a written row whose key exists
public record RowRules(FilterPlan using, Expr check, Expr overwriteCheck) {
  /// One condition of one policy.
  private record Part(RowPolicy.Type type, PolicyCondition condition) {}

  /// The policies that apply to one kind of request, before a principal is known.
  public static final class Template {
    /// The conditions of each action.
    private final List<List<Part>> using;

    private final List<Part> check;
    private final List<Part> overwriteCheck;

    /// Parses the policies for a request of the first of `actions`, whose stored rows the others
    /// must allow too. An insert can replace rows, for which it needs the same permission as an
    /// upsert.
    public Template(CollectionMeta collection, List<RowPolicy.Action> actions) {
      RowPolicy.Action action = actions.getFirst();
      using =
          actions.stream()
              .map(each -> parse(collection, onStored(each), RowPolicy::using))
              .toList();
      check = action.writesRows() ? parse(collection, action, RowPolicy::check) : List.of();
      overwriteCheck =
          action.usesStoredRows() ? check : parse(collection, onStored(action), RowPolicy::check);
    }

    private static RowPolicy.Action onStored(RowPolicy.Action action) {
      return action.usesStoredRows() ? action : RowPolicy.Action.UPSERT;
    }

    private static List<Part> parse(
        CollectionMeta collection, RowPolicy.Action action, Function<RowPolicy, String> condition) {
      return collection.policies().stream()
          .filter(policy -> policy.actions().contains(action))
          .map(policy ->
              new Part(
                  policy.type(),
                  PolicyCondition.parse(condition.apply(policy), collection.schema())))
          .toList();
    }

    /// Returns whether [#bind] needs the tags of the principal.
    public boolean readsTags() {
      return Stream.concat(using.stream(), Stream.of(check, overwriteCheck))
          .flatMap(List::stream)
          .anyMatch(part -> part.condition.readsTags());
    }

    /// Returns the rules of a principal, whose `tags` are JSON text.
    public RowRules bind(String principal, Map<String, String> tags) {
      Expr stored =
          join(
              using.stream().flatMap(parts -> conjuncts(combine(parts, principal, tags))).toList(),
              /* isAnd= */ true);
      Expr written = combine(check, principal, tags);
      Expr overwriting = combine(overwriteCheck, principal, tags);
      // It adds nothing if every written row passes it, or if no stored row may be replaced.
      boolean isRedundant = overwriting.equals(written) || stored.equals(Expr.FALSE);
      return new RowRules(
          new FilterPlan(stored, FilterFormatter.of(stored)),
          written,
          isRedundant ? Expr.TRUE : overwriting);
    }
  }

  /// Returns the operands of an `and`, or else `condition` itself.
  static Stream<Expr> conjuncts(Expr condition) {
    return condition instanceof Expr.And(var operands) ? operands.stream() : Stream.of(condition);
  }

  private static Expr combine(List<Part> parts, String principal, Map<String, String> tags) {
    List<Expr> any = new ArrayList<>();
    List<Expr> all = new ArrayList<>();
    for (Part part : parts) {
      (part.type == RowPolicy.Type.PERMISSIVE ? any : all)
          .add(part.condition.bind(principal, tags));
    }
    all.addFirst(join(any, /* isAnd= */ false));
    return join(all, /* isAnd= */ true);
  }

  /// Joins conditions, and folds constants and repetitions.
  private static Expr join(List<Expr> operands, boolean isAnd) {
    Expr neutral = new Expr.Constant(isAnd);
    Expr decisive = new Expr.Constant(!isAnd);
    List<Expr> rest = operands.stream().filter(each -> !each.equals(neutral)).distinct().toList();
    if (rest.contains(decisive)) {
      return decisive;
    }
    return rest.isEmpty()
        ? neutral
        : rest.size() == 1 ? rest.getFirst() : isAnd ? new Expr.And(rest) : new Expr.Or(rest);
  }

  /// Returns whether every stored row is allowed.
  public boolean allowsAllStored() {
    return ExprAnalysis.isAlwaysTrue(using.expr());
  }

  /// Returns the filter for the rows that match both `filter` and [#using]. Its text is generated
  /// from the tree, so nothing in the client's text or templates can reach outside its operand.
  FilterPlan restrict(Expr filter) {
    if (ExprAnalysis.isAlwaysTrue(filter)) {
      return using;
    }
    Expr restricted =
        filter instanceof Expr.RandomSample(Expr predicate, double factor)
            ? new Expr.RandomSample(predicate == null ? using.expr() : and(predicate), factor)
            : and(filter);
    return new FilterPlan(restricted, FilterFormatter.of(restricted));
  }

  /// Keeps the operands of `filter` last and in one list, where an `element_filter` must be.
  private Expr and(Expr filter) {
    return new Expr.And(Stream.of(using.expr(), filter).flatMap(RowRules::conjuncts).toList());
  }

  /// Returns the filter for the stored rows that are not allowed.
  public String forbidden() {
    return FilterFormatter.of(complement(using.expr()));
  }

  /// A negation would miss the rows for which a test of a null is unknown.
  private static Expr complement(Expr condition) {
    return switch (condition) {
      case Expr.Constant(boolean value) -> new Expr.Constant(!value);
      case Expr.And(var operands) ->
          new Expr.Or(operands.stream().map(RowRules::complement).toList());
      case Expr.Or(var operands) ->
          new Expr.And(operands.stream().map(RowRules::complement).toList());
      default -> {
        FieldRef field = PolicyCondition.fieldOf(condition);
        Expr opposite = condition instanceof Expr.Not(Expr test) ? test : new Expr.Not(condition);
        yield field.field().isNullable()
            ? new Expr.Or(List.of(opposite, new Expr.IsNull(field, /* negated= */ false)))
            : opposite;
      }
    };
  }
}
