package io.elanus.engine.expr.eval;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.Analysis;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Turns a typed tree into a [Predicate].
///
/// Confined to the caller.
public final class Compiler {
  private final Map<FieldId, Integer> slots = new TreeMap<>();
  private final List<FieldSchema> fields = new ArrayList<>();

  private Compiler() {}

  /// Throws [io.elanus.base.error.ErrorCode#UNIMPLEMENTED] for kinds of tests that can't be
  /// evaluated yet.
  public static Predicate compile(Expr expr) {
    String unsupported = Analysis.unsupported(expr);
    if (unsupported != null) {
      throw DbException.of(ErrorCode.UNIMPLEMENTED, unsupported + " is not supported yet");
    }
    Compiler compiler = new Compiler();
    if (expr instanceof Expr.RandomSample(Expr predicate, double factor)) {
      Node root = compiler.node(predicate == null ? Expr.TRUE : predicate);
      return new Predicate(root, compiler.fields, factor);
    }
    Node root = compiler.node(expr);
    return new Predicate(root, compiler.fields, 1);
  }

  private int slot(FieldRef field) {
    Integer known = slots.get(field.id());
    if (known != null) {
      return known;
    }
    int slot = fields.size();
    slots.put(field.id(), slot);
    fields.add(field.field());
    return slot;
  }

  private Node node(Expr expr) {
    return switch (expr) {
      case Expr.Constant(boolean value) -> new LogicNodes.Constant(value);
      case Expr.And(List<Expr> operands) -> new LogicNodes.And(nodes(operands));
      case Expr.Or(List<Expr> operands) -> or(operands);
      case Expr.Not(Expr operand) -> new LogicNodes.Not(node(operand));
      case Expr.Compare e ->
          e.field().isJson()
              ? json(e.field(), new JsonPredicates.Compare(e.op(), e.value()))
              : Leaves.compare(slot(e.field()), e.field().type(), e.op(), e.value());
      case Expr.CompareFields e -> new CompareFieldsNode(slot(e.left()), e.op(), slot(e.right()));
      case Expr.Arithmetic e ->
          e.field().isJson()
              ? json(
                  e.field(),
                  new JsonPredicates.Arithmetic(e.arith(), e.operand(), e.op(), e.value()))
              : Leaves.arithmetic(slot(e.field()), e);
      case Expr.ArrayLength e ->
          json(e.field(), new JsonPredicates.Length(e.op(), Leaves.whole(e.value())));
      case Expr.Range e ->
          e.field().isJson()
              ? json(
                  e.field(),
                  new JsonPredicates.Range(
                      e.lower(), e.lowerIncluded(), e.upper(), e.upperIncluded()))
              : Leaves.range(slot(e.field()), e);
      case Expr.In e ->
          e.field().isJson()
              ? json(e.field(), new JsonPredicates.In(e.values()))
              : Leaves.in(slot(e.field()), e.field().type(), e.values());
      case Expr.Like e ->
          e.field().isJson()
              ? json(e.field(), new JsonPredicates.Matches(e.pattern()))
              : new TextNodes.Matches(slot(e.field()), e.pattern());
      case Expr.Regex e ->
          e.field().isJson()
              ? json(e.field(), new JsonPredicates.Matches(e.pattern()))
              : new TextNodes.Matches(slot(e.field()), e.pattern());
      case Expr.IsNull e -> new NullNode(slot(e.field()), e.negated());
      case Expr.Exists e -> json(e.field(), new JsonPredicates.Exists());
      case Expr.Contains e -> json(e.field(), new JsonPredicates.Contains(e.mode(), e.values()));
      case Expr.Match e -> new MatchNode(e.mode(), e.threshold(), elements(e));
      case Expr.ArrayTest(Expr what) -> ArrayNodes.of(slot(arrayOf(what)), what);
      case Expr.TimestampCompare e ->
          new TimestampNode(slot(e.field()), e.shift(), e.op(), e.instantMicros());
      case Expr.Spatial e -> new SpatialNode(slot(e.field()), e);
      case Expr.TextMatch e ->
          TermsNode.textMatch(
              slot(e.field()), e.field().field(), e.query(), e.minimumShouldMatch());
      case Expr.FuzzyMatch e ->
          new FuzzyNode(slot(e.field()), e.field().field(), e.query(), e.maxEdits());
      case Expr.PhraseMatch e ->
          TermsNode.phraseMatch(slot(e.field()), e.field().field(), e.query(), e.slop());
      case Expr.RandomSample _ -> throw new IllegalStateException("refused before");
    };
  }

  /// The test of single elements that an `element_filter` makes.
  public static ElementFilter compileElements(Expr.Match filter) {
    return new Compiler().elements(filter);
  }

  private ElementFilter elements(Expr.Match e) {
    Predicate test = compile(e.test());
    int[] memberSlots = new int[test.fields().size()];
    for (int i = 0; i < memberSlots.length; i++) {
      memberSlots[i] = slot(new FieldRef(listOf(e.struct(), test.fields().get(i))));
    }
    return new ElementFilter(test, memberSlots, fields);
  }

  /// The field that holds an element's field for all elements.
  private static FieldSchema listOf(String struct, FieldSchema element) {
    String name = struct + element.name().substring(1);
    return new FieldSchema(
        element.id(),
        name,
        "",
        DataType.ARRAY,
        element.type(),
        FieldSchema.Flags.NONE,
        element.typeParams(),
        null);
  }

  private static FieldRef arrayOf(Expr what) {
    return switch (what) {
      case Expr.Compare e -> e.field();
      case Expr.Arithmetic e -> e.field();
      case Expr.ArrayLength e -> e.field();
      case Expr.Range e -> e.field();
      case Expr.In e -> e.field();
      case Expr.Like e -> e.field();
      case Expr.Regex e -> e.field();
      case Expr.Contains e -> e.field();
      default -> throw new IllegalStateException("no test of arrays: " + what);
    };
  }

  private Node json(FieldRef field, Json.Test test) {
    return new JsonNode(slot(field), field.path(), test);
  }

  /// Cheap operands first; a stable sort, so that equal filters compile alike.
  private List<Node> nodes(List<Expr> operands) {
    List<Node> nodes = new ArrayList<>(operands.size());
    for (Expr operand : operands) {
      nodes.add(node(operand));
    }
    nodes.sort(Comparator.comparingInt(Node::cost));
    return nodes;
  }

  private Node or(List<Expr> operands) {
    List<Expr> merged = Leaves.mergeEqualities(operands);
    return merged.size() == 1 ? node(merged.get(0)) : new LogicNodes.Or(nodes(merged));
  }
}
