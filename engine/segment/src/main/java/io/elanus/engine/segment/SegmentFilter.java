package io.elanus.engine.segment;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.eval.CompiledFilter;
import io.elanus.engine.expr.eval.ElementFilter;
import io.elanus.engine.expr.eval.FilterCompiler;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.PrimaryKeyLookup;
import io.elanus.engine.segment.format.ZonePredicate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A filter made ready for segments: a predicate, the primary keys that it pins down if it does,
/// and tests by which zones of a sealed segment are left out unread.
///
/// Immutable.
public final class SegmentFilter {
  private final CompiledFilter predicate;
  private final List<FieldSchema> fields;
  private final @Nullable PrimaryKeyLookup lookup;
  private final @Nullable CompiledFilter residual;
  private final List<FieldSchema> residualFields;
  private final List<ZonePredicate> zonePredicates;
  private final @Nullable ElementFilter elementFilter;

  private SegmentFilter(Expr expr, CollectionSchema schema) {
    this.predicate = FilterCompiler.compile(expr);
    this.fields = fieldsOf(expr, schema);
    this.lookup = ExprAnalysis.primaryKeyLookup(expr);
    Expr rest = lookup == null ? null : lookup.remainder();
    this.residual = rest == null ? null : FilterCompiler.compile(rest);
    this.residualFields = rest == null ? List.of() : fieldsOf(rest, schema);
    this.zonePredicates = ZonePredicate.of(expr);
    Expr.Match filter = ExprAnalysis.elementFilter(expr);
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

  /// Parses and compiles; null when every row passes. Errors as in
  /// [io.elanus.engine.expr.parse.FilterExpressions].
  public static @Nullable SegmentFilter compile(String text, CollectionSchema schema) {
    return of(FilterExpressions.parseForQuery(text, schema, Map.of()), schema);
  }

  /// Compiles a checked filter; null when every row passes.
  public static @Nullable SegmentFilter of(Expr expr, CollectionSchema schema) {
    return ExprAnalysis.isAlwaysTrue(expr) ? null : new SegmentFilter(expr, schema);
  }

  /// Which of `rows` pass, a bit each.
  public long[] test(Segment segment, int[] rows) {
    return RowBatches.test(segment, rows, fields, predicate);
  }

  public CompiledFilter predicate() {
    return predicate;
  }

  public @Nullable PrimaryKeyLookup lookup() {
    return lookup;
  }

  /// What is asked besides the keys of the lookup; null when nothing.
  @Nullable CompiledFilter residual() {
    return residual;
  }

  List<FieldSchema> residualFields() {
    return residualFields;
  }

  /// What a search by single elements asks of these; null when nothing.
  @Nullable ElementFilter elementFilter() {
    return elementFilter;
  }

  public List<ZonePredicate> zonePredicates() {
    return zonePredicates;
  }
}
