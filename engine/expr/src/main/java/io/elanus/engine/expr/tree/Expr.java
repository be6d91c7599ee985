package io.elanus.engine.expr.tree;

import io.elanus.engine.text.fuzzy.Tolerance;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A parsed filter with names resolved, constants folded and cast, and template variables
/// substituted. A node evaluates to true, false or unknown. A row matches only if the root is true.
///
/// Immutable.
public sealed interface Expr {
  Expr TRUE = new Constant(true);
  Expr FALSE = new Constant(false);

  /// A leaf that reads exactly one field.
  sealed interface FieldPredicate extends Expr {
    FieldRef field();
  }

  /// True or false for every row.
  record Constant(boolean value) implements Expr {}

  /// The conjunction of at least two operands.
  record And(List<Expr> operands) implements Expr {
    public And {
      operands = List.copyOf(operands);
    }
  }

  /// The disjunction of at least two operands.
  record Or(List<Expr> operands) implements Expr {
    public Or {
      operands = List.copyOf(operands);
    }
  }

  /// Negation. Unknown stays unknown.
  record Not(Expr operand) implements Expr {}

  /// `field op value`. A bare BOOL field is parsed as `field == true`.
  record Compare(FieldRef field, CompareOp op, Value value) implements FieldPredicate {}

  /// `left op right`, a comparison of two fields.
  record CompareFields(FieldRef left, CompareOp op, FieldRef right) implements Expr {}

  /// `(field arith operand) op value`.
  record Arithmetic(FieldRef field, ArithOp arith, Value operand, CompareOp op, Value value)
      implements FieldPredicate {}

  /// `array_length(field) op value`.
  record ArrayLength(FieldRef field, CompareOp op, Value value) implements FieldPredicate {}

  /// `lower < field < upper`, with each bound inclusive or exclusive.
  record Range(
      FieldRef field, Value lower, boolean lowerIncluded, Value upper, boolean upperIncluded)
      implements FieldPredicate {}

  /// `field in [values]`; `not in` is a [Not] around it.
  record In(FieldRef field, List<Value> values) implements FieldPredicate {
    public In {
      values = List.copyOf(values);
    }
  }

  /// `field like pattern`, or `starts_with(field, prefix)`.
  record Like(FieldRef field, LikePattern pattern) implements FieldPredicate {}

  /// `field =~ pattern`; `!~` is a [Not] around it.
  record Regex(FieldRef field, RegexPattern pattern) implements FieldPredicate {}

  /// `field is null`, or `is not null` when `negated`; never unknown.
  record IsNull(FieldRef field, boolean negated) implements FieldPredicate {}

  /// `exists json["key"]`; never unknown.
  record Exists(FieldRef field) implements FieldPredicate {}

  /// `json_contains(field, value)` and its `_all`, `_any` forms.
  record Contains(FieldRef field, ContainsMode mode, List<Value> values) implements FieldPredicate {
    public Contains {
      values = List.copyOf(values);
    }
  }

  /// `string_to_double(predicate)`: a comparison of a JSON value with numbers, in which a string
  /// counts as the number that it starts with.
  record StringToDouble(FieldPredicate predicate) implements FieldPredicate {
    /// The name of the function in a filter.
    public static final String FUNCTION = "string_to_double";

    /// Returns whether `predicate` is such a comparison.
    public static boolean appliesTo(FieldPredicate predicate) {
      return predicate.field().isJson()
          && switch (predicate) {
            case Compare e -> e.value().isNumber();
            case Range e -> e.lower().isNumber();
            case In e -> e.values().stream().anyMatch(Value::isNumber);
            case Arithmetic _ -> true;
            default -> false;
          };
    }

    @Override
    public FieldRef field() {
      return predicate.field();
    }
  }

  /// Marks a predicate as applying to an ARRAY column rather than a scalar or JSON column.
  record ArrayPredicate(Expr predicate) implements Expr {}

  /// A quantifier over a struct array, such as `match_any(struct, predicate)`.
  ///
  /// @param threshold the element count that `mode` compares with; 0 if the mode has none
  /// @param predicate a condition whose fields were created by [FieldRef#ofElement]
  record Match(String struct, MatchMode mode, long threshold, Expr predicate) implements Expr {}

  /// `text_match(field, query, minimum_should_match=N, fuzziness=F, prefix=P)`.
  record TextMatch(FieldRef field, String query, int minimumShouldMatch, Tolerance tolerance)
      implements FieldPredicate {
    public TextMatch(FieldRef field, String query, int minimumShouldMatch) {
      this(field, query, minimumShouldMatch, Tolerance.NONE);
    }

    /// Returns whether only the query's own terms match.
    public boolean isExact() {
      return tolerance.equals(Tolerance.NONE);
    }
  }

  /// `text_match_fuzzy(field, query, max_edit_distance=N)` with 1 or 2 edits.
  record FuzzyMatch(FieldRef field, String query, int maxEdits) implements FieldPredicate {}

  /// `phrase_match(field, query, slop)`.
  record PhraseMatch(FieldRef field, String query, long slop) implements FieldPredicate {}

  /// `predicate and random_sample(factor)`. Occurs only as the root. A null predicate samples all
  /// rows.
  record RandomSample(@Nullable Expr predicate, double factor) implements Expr {}

  /// A spatial predicate such as `st_within(field, wkt)`.
  ///
  /// @param function the lowercase function name
  /// @param wkt the second geometry; empty for `st_isvalid`
  /// @param distance the radius in meters; used only by `st_dwithin`
  record Spatial(FieldRef field, String function, String wkt, double distance)
      implements FieldPredicate {}

  /// `field + shift op instant` on a TIMESTAMPTZ field. A comparison without a shift is a [Compare]
  /// on epoch microseconds.
  record TimestampCompare(FieldRef field, TimeShift shift, CompareOp op, long instantMicros)
      implements FieldPredicate {}
}
