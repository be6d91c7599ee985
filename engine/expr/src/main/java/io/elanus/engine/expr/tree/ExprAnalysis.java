package io.elanus.engine.expr.tree;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Static analysis of expression trees, used for column selection, primary key lookups and
/// partition pruning.
///
/// Thread-safe.
public final class ExprAnalysis {
  private ExprAnalysis() {}

  /// Returns whether the filter is the constant true.
  public static boolean isAlwaysTrue(Expr expr) {
    return expr instanceof Expr.Constant(boolean value) && value;
  }

  /// Returns the ids of the fields that the filter reads.
  public static SortedSet<FieldId> referencedFields(Expr expr) {
    SortedSet<FieldId> ids = new TreeSet<>();
    collectFields(expr, ids);
    return ids;
  }

  private static void collectFields(Expr expr, Set<FieldId> ids) {
    switch (expr) {
      case Expr.Constant _ -> {}
      case Expr.And(List<Expr> operands) -> operands.forEach(e -> collectFields(e, ids));
      case Expr.Or(List<Expr> operands) -> operands.forEach(e -> collectFields(e, ids));
      case Expr.Not(Expr operand) -> collectFields(operand, ids);
      case Expr.CompareFields e -> {
        ids.add(e.left().id());
        ids.add(e.right().id());
      }
      case Expr.FieldPredicate e -> ids.add(e.field().id());
      case Expr.ArrayPredicate(Expr inner) -> collectFields(inner, ids);
      case Expr.Match e -> collectFields(e.predicate(), ids);
      case Expr.RandomSample(Expr predicate, double _) -> {
        if (predicate != null) {
          collectFields(predicate, ids);
        }
      }
    }
  }

  /// Returns the fields and JSON paths whose indexes could narrow down a filter in which negations
  /// apply only to predicates. Those of its first conditions come first.
  public static Stream<FieldRef> indexableFields(Expr expr) {
    return switch (expr) {
      case Expr.And(List<Expr> operands) ->
          operands.stream().flatMap(ExprAnalysis::indexableFields);
      case Expr.Or(List<Expr> operands) -> {
        List<List<FieldRef>> each =
            operands.stream().map(e -> indexableFields(e).toList()).toList();
        yield each.stream().anyMatch(List::isEmpty)
            ? Stream.empty()
            : each.stream().flatMap(List::stream);
      }
      case Expr.RandomSample(Expr predicate, double _) when predicate != null ->
          indexableFields(predicate);
      case Expr.ArrayPredicate(Expr.Contains e) -> Stream.of(e.field());
      case Expr.FieldPredicate e when isKeyRange(e) -> Stream.of(e.field());
      default -> Stream.empty();
    };
  }

  private static boolean isKeyRange(Expr.FieldPredicate predicate) {
    return (predicate.field().isJson() || predicate.field().type().isOrderable())
        && switch (predicate) {
          case Expr.Compare e -> e.op() != CompareOp.NE && !(e.value() instanceof Value.ListOf);
          case Expr.Like e -> e.pattern().prefix().length > 0;
          case Expr.Range _, Expr.In _, Expr.Contains _ -> true;
          default -> false;
        };
  }

  /// Returns whether the filter has a condition that a term index serves.
  public static boolean matchesTerms(Expr expr) {
    return switch (expr) {
      case Expr.And(List<Expr> operands) -> operands.stream().anyMatch(ExprAnalysis::matchesTerms);
      case Expr.Or(List<Expr> operands) -> operands.stream().anyMatch(ExprAnalysis::matchesTerms);
      case Expr.Not(Expr operand) -> matchesTerms(operand);
      case Expr.TextMatch _, Expr.FuzzyMatch _, Expr.PhraseMatch _ -> true;
      default -> false;
    };
  }

  /// Returns one primary key that no match is below, or null if the filter has no such conjunct.
  public static @Nullable PrimaryKeys lowestKey(Expr expr) {
    return switch (expr) {
      case Expr.And(List<Expr> operands) ->
          operands.stream()
              .map(ExprAnalysis::lowestKey)
              .filter(Objects::nonNull)
              .findFirst()
              .orElse(null);
      case Expr.Compare e when e.op() == CompareOp.GT || e.op() == CompareOp.GE ->
          asKey(e.field(), e.value());
      case Expr.Range e -> asKey(e.field(), e.lower());
      default -> null;
    };
  }

  private static @Nullable PrimaryKeys asKey(FieldRef field, Value value) {
    return switch (value) {
      case Value.Int(long key) when field.field().isPrimaryKey() ->
          PrimaryKeys.of(new long[] {key});
      case Value.Text(String key) when field.field().isPrimaryKey() ->
          PrimaryKeys.of(new String[] {key});
      default -> null;
    };
  }

  /// Returns the `element_filter` that is the whole filter or its last conjunct, or null.
  public static Expr.@Nullable Match elementFilter(Expr expr) {
    return switch (expr) {
      case Expr.Match match when match.mode() == MatchMode.FILTER -> match;
      case Expr.And(List<Expr> operands) -> elementFilter(operands.getLast());
      default -> null;
    };
  }

  /// Describes the first predicate that cannot be evaluated, or returns null if all can.
  public static @Nullable String unsupported(Expr expr) {
    return switch (expr) {
      case Expr.And(List<Expr> operands) -> firstUnsupported(operands);
      case Expr.Or(List<Expr> operands) -> firstUnsupported(operands);
      case Expr.Not(Expr operand) -> unsupported(operand);
      case Expr.ArrayPredicate(Expr inner) -> unsupportedOfArray(inner);
      case Expr.Match e -> unsupported(e.predicate());
      case Expr.RandomSample(Expr predicate, double _) ->
          predicate == null ? null : unsupported(predicate);
      case Expr.Constant _, Expr.FieldPredicate _, Expr.CompareFields _ -> null;
    };
  }

  private static @Nullable String unsupportedOfArray(Expr inner) {
    return switch (inner) {
      case Expr.CompareFields _ -> "comparison of an array element with another field";
      case Expr.In e when e.field().path().isEmpty() -> "in list on a whole array field";
      default -> null;
    };
  }

  private static @Nullable String firstUnsupported(List<Expr> operands) {
    for (Expr operand : operands) {
      String description = unsupported(operand);
      if (description != null) {
        return description;
      }
    }
    return null;
  }

  /// Extracts the primary keys that a filter is restricted to. Recognizes `pk == v`, `pk in [...]`
  /// and disjunctions of these, as the whole filter or as a conjunct. Of several such conjuncts,
  /// the one with the fewest keys is used.
  ///
  /// @return the distinct keys in filter order, or null if the filter has no such restriction
  public static @Nullable PrimaryKeyLookup primaryKeyLookup(Expr expr) {
    PrimaryKeys exactKeys = keysOf(expr);
    if (exactKeys != null) {
      return new PrimaryKeyLookup(exactKeys, expr, null);
    }
    if (!(expr instanceof Expr.And(List<Expr> operands))) {
      return null;
    }
    PrimaryKeys best = null;
    int bestIndex = -1;
    for (int i = 0; i < operands.size(); i++) {
      PrimaryKeys keys = keysOf(operands.get(i));
      if (keys != null && (best == null || keys.size() < best.size())) {
        best = keys;
        bestIndex = i;
      }
    }
    if (best == null) {
      return null;
    }
    List<Expr> rest = new ArrayList<>(operands);
    rest.remove(bestIndex);
    return new PrimaryKeyLookup(
        best, operands.get(bestIndex), rest.size() == 1 ? rest.get(0) : new Expr.And(rest));
  }

  private static @Nullable PrimaryKeys keysOf(Expr expr) {
    LinkedHashSet<Value> values = new LinkedHashSet<>();
    FieldRef key = collectKeys(expr, values);
    if (key == null) {
      return null;
    }
    if (key.type() == DataType.INT64) {
      long[] keys = new long[values.size()];
      int n = 0;
      for (Value value : values) {
        keys[n++] = ((Value.Int) value).value();
      }
      return PrimaryKeys.of(keys);
    }
    String[] keys = new String[values.size()];
    int n = 0;
    for (Value value : values) {
      keys[n++] = ((Value.Text) value).value();
    }
    return PrimaryKeys.of(keys);
  }

  /// Adds the keys of a key-only predicate to `values` and returns the key field. Returns null for
  /// other predicates.
  private static @Nullable FieldRef collectKeys(Expr expr, Set<Value> values) {
    return switch (expr) {
      case Expr.Compare(FieldRef field, CompareOp op, Value value)
          when field.field().isPrimaryKey() && op == CompareOp.EQ -> {
        values.add(value);
        yield field;
      }
      case Expr.In(FieldRef field, List<Value> listed) when field.field().isPrimaryKey() -> {
        values.addAll(listed);
        yield field;
      }
      case Expr.Or(List<Expr> operands) -> {
        FieldRef key = null;
        for (Expr operand : operands) {
          key = collectKeys(operand, values);
          if (key == null) {
            break;
          }
        }
        yield key;
      }
      default -> null;
    };
  }

  /// Returns the distinct values that field `id` can have in a matching row, or null if the filter
  /// does not restrict it to a list. Used to prune partitions by partition key.
  public static @Nullable List<Value> allowedValues(Expr expr, FieldId id) {
    return switch (expr) {
      case Expr.Compare(FieldRef field, CompareOp op, Value value)
          when isPlain(field, id) && op == CompareOp.EQ ->
          List.of(value);
      case Expr.In(FieldRef field, List<Value> values) when isPlain(field, id) ->
          List.copyOf(new LinkedHashSet<>(values));
      case Expr.And(List<Expr> operands) -> {
        List<Value> shortest = null;
        for (Expr operand : operands) {
          List<Value> values = allowedValues(operand, id);
          if (values != null && (shortest == null || values.size() < shortest.size())) {
            shortest = values;
          }
        }
        yield shortest;
      }
      case Expr.Or(List<Expr> operands) -> {
        LinkedHashSet<Value> union = new LinkedHashSet<>();
        boolean restricted = true;
        for (Expr operand : operands) {
          List<Value> values = restricted ? allowedValues(operand, id) : null;
          restricted = values != null;
          if (values != null) {
            union.addAll(values);
          }
        }
        yield restricted ? List.copyOf(union) : null;
      }
      case Expr.RandomSample(Expr predicate, double _) ->
          predicate == null ? null : allowedValues(predicate, id);
      default -> null;
    };
  }

  private static boolean isPlain(FieldRef field, FieldId id) {
    return field.id().equals(id) && field.path().isEmpty();
  }
}
