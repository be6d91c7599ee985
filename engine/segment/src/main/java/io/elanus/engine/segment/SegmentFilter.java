package io.elanus.engine.segment;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.plan.IndexPlan;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.source.ColumnSource;
import io.elanus.engine.expr.tree.Condition;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.engine.index.vector.RowSet;
import io.elanus.engine.segment.format.HashedKeys;
import io.elanus.engine.segment.format.ZonePredicate;
import io.elanus.engine.segment.memory.OnDemandIndexes;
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

  /// Only this many of a filter's fields earn an index.
  private static final int MAX_AUTOMATIC_INDEXES = 8;

  /// A scan earns an index only if at most one in this many of its rows has matched.
  private static final int MIN_SELECTIVITY_RATIO = 4;

  /// Bounds the cost per row that a scan earns, because an index may replace only a part of it.
  private static final int MAX_EARNED_COST = 8;

  /// The cost of fetching a row and testing it, measured in comparisons of numbers.
  private static final int FETCH_COST = 256;

  /// The same if its JSON must be parsed.
  private static final int JSON_FETCH_COST = 2048;

  /// The cost per row of comparing a string key, which every scan of an iterator must do.
  private static final int STRING_KEY_COST = 32;

  /// However expensive a scan is, at most one in this many rows is tested in key order instead.
  private static final int MIN_KEY_ORDER_RATIO = 8;

  private final CompiledFilter predicate;
  private final List<OnDemandIndexes.Scalar> automaticIndexes;
  private final @Nullable PrimaryKeys lowestKey;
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
    this.lowestKey = ExprAnalysis.lowestKey(expr);
    PrimaryKeyLookup byKey = ExprAnalysis.primaryKeyLookup(expr);
    this.automaticIndexes = byKey == null ? automaticIndexesOf(expr) : List.of();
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

  private static List<OnDemandIndexes.Scalar> automaticIndexesOf(Expr expr) {
    return ExprAnalysis.indexableFields(expr)
        .distinct()
        .limit(MAX_AUTOMATIC_INDEXES)
        .map(field -> new OnDemandIndexes.Scalar(field, /* params= */ null))
        .toList();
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

  /// Returns the indexes that could serve this filter without one of the user's.
  public List<OnDemandIndexes.Scalar> automaticIndexes() {
    return automaticIndexes;
  }

  /// Returns the cost that counts towards an index after `testedRows` rows were tested.
  public long scanCost(long testedRows) {
    return testedRows * Math.min(predicate.cost(), MAX_EARNED_COST);
  }

  /// Returns whether an automatic index would have avoided most of the tests of a scan.
  public static boolean isSelective(long matches, long testedRows) {
    return testedRows > 0 && matches <= testedRows / MIN_SELECTIVITY_RATIO;
  }

  /// Returns how many of a segment's `rows` can be fetched and tested for the cost of a scan. It is
  /// 0 if the filter has a better way, or applies only to a whole segment.
  int maxRowsInKeyOrder(int rows) {
    if (lookup != null || predicate.samples() || ExprAnalysis.matchesTerms(whole.expr())) {
      return 0;
    }
    int scanCost =
        Math.max(1, predicate.cost())
            + (lowestKey instanceof PrimaryKeys.Strings ? STRING_KEY_COST : 0);
    int fetchCost = readsJson(fields) ? JSON_FETCH_COST : FETCH_COST;
    return rows / Math.max(MIN_KEY_ORDER_RATIO, fetchCost / scanCost);
  }

  private static boolean readsJson(List<FieldSchema> read) {
    return read.stream().anyMatch(field -> field.type() == DataType.JSON);
  }

  /// Returns one primary key that no match is below, or null if none is known.
  @Nullable PrimaryKeys lowestKey() {
    return lowestKey;
  }

  /// Clears the candidates of `plan` in the bit set `words` that do not match. Tests only the
  /// conditions that the plan leaves open.
  ///
  /// @param source the rows of `segment` from `firstRow` on, which `words` refers to
  /// @return the number of rows that were tested
  public int retainMatching(
      IndexPlan plan, Segment segment, ColumnSource source, int firstRow, long[] words) {
    if (plan.isExact()) {
      return 0;
    }
    RowSet found = RowSet.of(words, source.rows());
    int count = found.cardinality();
    if (count == 0) {
      return 0;
    }
    CompiledFilter rest = predicate.residual(plan);
    List<FieldSchema> read = rest.readFields();
    int ratio = readsJson(read) ? SPARSE_JSON_CANDIDATE_RATIO : SPARSE_CANDIDATE_RATIO;
    if (count > source.rows() / ratio) {
      rest.retainMatching(source, words);
      return count;
    }
    int[] candidates = Selection.of(found).toRows();
    long[] passed =
        RowBatches.test(
            segment, Arrays.stream(candidates).map(row -> firstRow + row).toArray(), read, rest);
    for (int i = 0; i < candidates.length; i++) {
      if ((passed[i >> 6] >>> i & 1) == 0) {
        words[candidates[i] >> 6] &= ~(1L << candidates[i]);
      }
    }
    return count;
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
