package io.elanus.engine.expr.eval;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.json.JsonPathReader;
import io.elanus.engine.expr.json.JsonPredicates;
import io.elanus.engine.expr.json.StringToDouble;
import io.elanus.engine.expr.node.ArrayNodes;
import io.elanus.engine.expr.node.CompareFieldsNode;
import io.elanus.engine.expr.node.ConditionNode;
import io.elanus.engine.expr.node.FilterNode;
import io.elanus.engine.expr.node.FuzzyMatchNode;
import io.elanus.engine.expr.node.IsNullNode;
import io.elanus.engine.expr.node.JsonPathNode;
import io.elanus.engine.expr.node.LogicNodes;
import io.elanus.engine.expr.node.ScalarNodes;
import io.elanus.engine.expr.node.SpatialNode;
import io.elanus.engine.expr.node.StringNodes;
import io.elanus.engine.expr.node.TextMatchNode;
import io.elanus.engine.expr.node.TimestampNode;
import io.elanus.engine.expr.rewrite.FilterRewriter;
import io.elanus.engine.expr.tree.Condition;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Compiles an expression tree into a [CompiledFilter]. Each referenced field is assigned a slot,
/// the index by which nodes address its column.
///
/// The static methods are thread-safe.
public final class FilterCompiler {
  private final Map<FieldId, Integer> slots = new TreeMap<>();
  private final List<FieldSchema> fields = new ArrayList<>();

  /// Whether the node being compiled is below an odd number of negations. A regular expression on
  /// anything but a string is unknown, which selects the same rows as evaluating to this value.
  private boolean negated;

  private FilterCompiler() {}

  /// Compiles a filter as it is; see [FilterRewriter].
  ///
  /// @throws DbException `UNIMPLEMENTED` if the filter contains an unsupported predicate
  public static CompiledFilter compile(Expr expr) {
    String unsupported = ExprAnalysis.unsupported(expr);
    if (unsupported != null) {
      throw DbException.withMessagePrefix(
          ErrorCode.UNIMPLEMENTED, unsupported + " is not supported yet");
    }
    FilterCompiler compiler = new FilterCompiler();
    if (expr instanceof Expr.RandomSample(Expr predicate, double factor)) {
      FilterNode root = compiler.node(predicate == null ? Expr.TRUE : predicate);
      return new CompiledFilter(root, compiler.fields, factor);
    }
    FilterNode root = compiler.node(expr);
    return new CompiledFilter(root, compiler.fields, /* sampleFactor= */ 1);
  }

  private int slot(FieldRef field) {
    Integer existing = slots.get(field.id());
    if (existing != null) {
      return existing;
    }
    int slot = fields.size();
    slots.put(field.id(), slot);
    fields.add(field.field());
    return slot;
  }

  private FilterNode node(Expr expr) {
    return switch (expr) {
      case Expr.Constant _, Expr.And _, Expr.Or _, Expr.Not _ -> operator(expr);
      default -> new ConditionNode(new Condition(expr), operator(expr));
    };
  }

  private FilterNode operator(Expr expr) {
    return switch (expr) {
      case Expr.Constant(boolean value) -> new LogicNodes.Constant(value);
      case Expr.And(List<Expr> operands) ->
          new LogicNodes.Junction(/* isAnd= */ true, nodes(operands));
      case Expr.Or(List<Expr> operands) ->
          new LogicNodes.Junction(/* isAnd= */ false, nodes(operands));
      case Expr.Not(Expr operand) -> not(operand);
      case Expr.Compare e ->
          e.field().isJson()
              ? json(e.field(), numeric(e))
              : ScalarNodes.compare(slot(e.field()), e.field().type(), e.op(), e.value());
      case Expr.CompareFields e -> new CompareFieldsNode(slot(e.left()), e.op(), slot(e.right()));
      case Expr.Arithmetic e ->
          e.field().isJson()
              ? json(e.field(), numeric(e))
              : ScalarNodes.arithmetic(slot(e.field()), e);
      case Expr.ArrayLength e ->
          json(e.field(), new JsonPredicates.Length(e.op(), ScalarNodes.longValue(e.value())));
      case Expr.Range e ->
          e.field().isJson() ? json(e.field(), numeric(e)) : ScalarNodes.range(slot(e.field()), e);
      case Expr.In e ->
          e.field().isJson()
              ? json(e.field(), numeric(e))
              : ScalarNodes.in(slot(e.field()), e.field().type(), e.values());
      case Expr.StringToDouble e -> json(e.field(), new StringToDouble(numeric(e.predicate())));
      case Expr.Like e ->
          e.field().isJson()
              ? json(e.field(), new JsonPredicates.Matches(e.pattern(), /* whenNoString= */ false))
              : new StringNodes.Matches(slot(e.field()), e.pattern());
      case Expr.Regex e ->
          e.field().isJson()
              ? json(
                  e.field(), new JsonPredicates.Matches(e.pattern(), /* whenNoString= */ negated))
              : new StringNodes.Matches(slot(e.field()), e.pattern());
      case Expr.IsNull e -> new IsNullNode(slot(e.field()), e.negated());
      case Expr.Exists e -> json(e.field(), new JsonPredicates.Exists());
      case Expr.Contains e -> json(e.field(), new JsonPredicates.Contains(e.mode(), e.values()));
      case Expr.Match e -> new StructMatchNode(e.mode(), e.threshold(), elements(e));
      case Expr.ArrayPredicate(Expr inner) ->
          ArrayNodes.of(slot(((Expr.FieldPredicate) inner).field()), inner, negated);
      case Expr.TimestampCompare e ->
          new TimestampNode(slot(e.field()), e.shift(), e.op(), e.instantMicros());
      case Expr.Spatial e -> new SpatialNode(slot(e.field()), e);
      case Expr.TextMatch e when !e.isExact() ->
          FuzzyMatchNode.textMatch(
              slot(e.field()), e.field().field(), e.query(), e.minimumShouldMatch(), e.tolerance());
      case Expr.TextMatch e ->
          TextMatchNode.textMatch(
              slot(e.field()), e.field().field(), e.query(), e.minimumShouldMatch());
      case Expr.FuzzyMatch e ->
          FuzzyMatchNode.withinEdits(slot(e.field()), e.field().field(), e.query(), e.maxEdits());
      case Expr.PhraseMatch e ->
          TextMatchNode.phraseMatch(slot(e.field()), e.field().field(), e.query(), e.slop());
      case Expr.RandomSample _ -> throw new IllegalStateException("random_sample must be the root");
    };
  }

  private static JsonPredicates.Numeric numeric(Expr.FieldPredicate predicate) {
    return switch (predicate) {
      case Expr.Compare e -> new JsonPredicates.Compare(e.op(), e.value());
      case Expr.Arithmetic e ->
          new JsonPredicates.Arithmetic(e.arith(), e.operand(), e.op(), e.value());
      case Expr.Range e ->
          new JsonPredicates.Range(e.lower(), e.lowerIncluded(), e.upper(), e.upperIncluded());
      case Expr.In e -> new JsonPredicates.In(e.values());
      default -> throw new IllegalStateException("not a comparison: " + predicate);
    };
  }

  /// Rewrites and compiles an `element_filter` for an element-level search.
  public static ElementFilter compileElements(Expr.Match filter) {
    return new FilterCompiler().elements((Expr.Match) FilterRewriter.rewrite(filter));
  }

  private ElementFilter elements(Expr.Match e) {
    CompiledFilter predicate = compile(e.predicate());
    int[] memberSlots = new int[predicate.fields().size()];
    for (int i = 0; i < memberSlots.length; i++) {
      memberSlots[i] = slot(new FieldRef(arrayFieldOf(e.struct(), predicate.fields().get(i))));
    }
    return new ElementFilter(predicate, memberSlots, fields);
  }

  /// Returns the ARRAY field that stores a struct member for all elements of a row.
  private static FieldSchema arrayFieldOf(String struct, FieldSchema element) {
    // Turns `$[member]` into `struct[member]`.
    String name = struct + element.name().substring(1);
    return new FieldSchema(
        element.id(),
        name,
        "",
        DataType.ARRAY,
        element.type(),
        FieldSchema.Flags.NONE,
        element.typeParams(),
        /* defaultValue= */ null);
  }

  private FilterNode json(FieldRef field, JsonPathReader.ValuePredicate predicate) {
    return new JsonPathNode(slot(field), field.path(), predicate);
  }

  private List<FilterNode> nodes(List<Expr> operands) {
    List<FilterNode> nodes = new ArrayList<>(operands.size());
    for (Expr operand : operands) {
      nodes.add(node(operand));
    }
    return nodes;
  }

  private FilterNode not(Expr operand) {
    negated = !negated;
    FilterNode node = node(operand);
    negated = !negated;
    return new LogicNodes.Not(node);
  }
}
