package io.elanus.engine.segment;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Condition;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.format.ZonePredicate;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A filter expression compiled for evaluation on segments. It consists of a predicate, an optional
/// primary key lookup, and the conditions that prune zones of sealed segments.
///
/// A *zone* is a run of 4,096 rows with a recorded minimum and maximum; see [ZonePredicate].
///
/// Immutable.
public final class SegmentFilter {
  /// Candidates are fetched individually if at most one in this many rows is a candidate. Otherwise
  /// they are tested in place.
  private static final int SPARSE_CANDIDATE_RATIO = 64;

  /// The same for JSON, because fetched documents are parsed, while those in place are shredded.
  private static final int SPARSE_JSON_CANDIDATE_RATIO = 2048;

  private final CompiledFilter predicate;
  private final List<FieldSchema> fields;
  private final @Nullable HashedKeys lookup;
  private final @Nullable CompiledFilter residual;
  private final List<FieldSchema> residualFields;
  private final List<ZonePredicate> zonePredicates = new ArrayList<>();

  /// The condition from which each zone predicate is derived.
  private final List<Condition> zoneConditions = new ArrayList<>();

  private final Condition whole;

  /// The condition that lists the keys of `lookup`, if there are any.
  private final Condition keyCondition;

  private final @Nullable ElementFilter elementFilter;

  private SegmentFilter(Expr parsed, CollectionSchema schema) {
    Expr expr = FilterRewriter.rewrite(parsed);
    this.predicate = FilterCompiler.compile(expr);
    this.fields = fieldsOf(expr, schema);
    PrimaryKeyLookup byKey = ExprAnalysis.primaryKeyLookup(expr);
    this.lookup = byKey == null ? null : new HashedKeys(byKey.keys());
    Expr rest = byKey == null ? null : byKey.residual();
    this.residual = rest == null ? null : FilterCompiler.compile(rest);
    this.residualFields = rest == null ? List.of() : fieldsOf(rest, schema);
    this.whole = new Condition(expr);
    this.keyCondition = byKey == null ? whole : new Condition(byKey.condition());
    for (Expr conjunct : expr instanceof Expr.And(List<Expr> operands) ? operands : List.of(expr)) {
      List<ZonePredicate> derived = ZonePredicate.of(conjunct);
      zonePredicates.addAll(derived);
      zoneConditions.addAll(Collections.nCopies(derived.size(), new Condition(conjunct)));
    }
    Expr.Match filter = ExprAnalysis.elementFilter(parsed);
    this.elementFilter = filter == null ? null : FilterCompiler.compileElements(filter);
  }

  private static List<FieldSchema> fieldsOf(Expr expr, CollectionSchema schema) {
    List<FieldSchema> fields = new ArrayList<>();
    for (FieldId id : ExprAnalysis.referencedFields(expr)) {
      FieldSchema field = schema.field(id);
      if (field != null) {
        fields.add(field);
      }
    }
    return List.copyOf(fields);
  }

  /// Parses and compiles an expression. Returns null if it matches every row, and fails with the
  /// parser's error if it is invalid.
  public static @Nullable SegmentFilter compile(String text, CollectionSchema schema) {
    return of(FilterExpressions.parseForQuery(text, schema, Map.of()), schema);
  }

  /// Compiles a type-checked expression. Returns null if it matches every row.
  public static @Nullable SegmentFilter of(Expr expr, CollectionSchema schema) {
    return ExprAnalysis.isAlwaysTrue(expr) ? null : new SegmentFilter(expr, schema);
  }

  /// Returns a bit set whose bit `i` is set if `rows[i]` matches.
  public long[] test(Segment segment, int[] rows) {
    return RowBatches.test(segment, rows, fields, predicate);
  }

  /// Clears the candidates in the bit set `words` that do not match.
  ///
  /// @param source the rows of `segment` from `firstRow` on, which `words` refers to
  public void retainMatching(Segment segment, ColumnSource source, int firstRow, long[] words) {
    RowSet found = RowSet.of(words, source.rows());
    boolean readsJson = fields.stream().anyMatch(field -> field.type() == DataType.JSON);
    int ratio = readsJson ? SPARSE_JSON_CANDIDATE_RATIO : SPARSE_CANDIDATE_RATIO;
    if (found.cardinality() > source.rows() / ratio) {
      predicate.retainMatching(source, words);
      return;
    }
    int[] candidates = Selection.of(found).toRows();
    long[] passed = test(segment, Arrays.stream(candidates).map(row -> firstRow + row).toArray());
    for (int i = 0; i < candidates.length; i++) {
      if ((passed[i >> 6] >>> i & 1) == 0) {
        words[candidates[i] >> 6] &= ~(1L << candidates[i]);
      }
    }
  }

  /// Returns the fields that the filter reads.
  public List<FieldSchema> fields() {
    return fields;
  }

  public CompiledFilter predicate() {
    return predicate;
  }

  /// Returns the primary keys to which the filter is restricted, or null if it is not.
  public @Nullable HashedKeys lookup() {
    return lookup;
  }

  /// Returns the conditions that remain after the key lookup, or null if there are none.
  @Nullable CompiledFilter residual() {
    return residual;
  }

  List<FieldSchema> residualFields() {
    return residualFields;
  }

  /// Returns the `element_filter` for an element-level search, or null if there is none.
  @Nullable ElementFilter elementFilter() {
    return elementFilter;
  }

  /// Returns conditions that every matching row satisfies. The list must not be modified.
  public List<ZonePredicate> zonePredicates() {
    return zonePredicates;
  }

  /// Returns the condition from which the zone predicate at `index` is derived.
  public Condition zoneCondition(int index) {
    return zoneConditions.get(index);
  }

  /// Returns the condition that lists the keys of [#lookup].
  public Condition keyCondition() {
    return keyCondition;
  }

  /// Returns the filter as one condition.
  Condition whole() {
    return whole;
  }
}
