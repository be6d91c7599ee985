package io.elanus.engine.expr.tree;

import java.util.List;

/// Formats a tree in prefix notation with field ids, so that tests can assert on its structure.
///
/// Not thread-safe.
public final class CanonicalFormatter {
  private final StringBuilder out = new StringBuilder();

  private CanonicalFormatter() {}

  /// Returns a string that is equal for equal trees.
  public static String format(Expr expr) {
    CanonicalFormatter formatter = new CanonicalFormatter();
    formatter.write(expr);
    return formatter.out.toString();
  }

  private void write(Expr expr) {
    switch (expr) {
      case Expr.Constant(boolean value) -> out.append(value);
      case Expr.And(List<Expr> operands) -> nested("and", operands);
      case Expr.Or(List<Expr> operands) -> nested("or", operands);
      case Expr.Not(Expr operand) -> nested("not", List.of(operand));
      case Expr.Compare e -> open(e.op().symbol()).field(e.field()).value(e.value()).close();
      case Expr.CompareFields e -> open(e.op().symbol()).field(e.left()).field(e.right()).close();
      case Expr.Arithmetic e ->
          open(e.op().symbol() + " " + e.arith().symbol())
              .field(e.field())
              .value(e.operand())
              .value(e.value())
              .close();
      case Expr.ArrayLength e ->
          open("length " + e.op().symbol()).field(e.field()).value(e.value()).close();
      case Expr.Range e ->
          open("range " + (e.lowerIncluded() ? "[" : "]") + (e.upperIncluded() ? "]" : "["))
              .field(e.field())
              .value(e.lower())
              .value(e.upper())
              .close();
      case Expr.In e -> open("in").field(e.field()).values(e.values()).close();
      case Expr.Like e -> open("like").field(e.field()).text(e.pattern().canonical()).close();
      case Expr.Regex e -> open("regex").field(e.field()).text(e.pattern().text()).close();
      case Expr.IsNull e -> open(e.negated() ? "present" : "null").field(e.field()).close();
      case Expr.Exists e -> open("exists").field(e.field()).close();
      case Expr.Contains e -> open(e.mode().function()).field(e.field()).values(e.values()).close();
      case Expr.StringToDouble e -> nested("string_to_double", List.of(e.predicate()));
      case Expr.ArrayPredicate(Expr inner) -> nested("array", List.of(inner));
      case Expr.Match e ->
          nested(e.mode().function() + " " + e.threshold(), List.of(e.predicate()));
      case Expr.TextMatch e ->
          open("text_match " + e.minimumShouldMatch() + (e.isExact() ? "" : " " + e.tolerance()))
              .field(e.field())
              .text(e.query())
              .close();
      case Expr.FuzzyMatch e ->
          open("fuzzy_match " + e.maxEdits()).field(e.field()).text(e.query()).close();
      case Expr.PhraseMatch e ->
          open("phrase_match " + e.slop()).field(e.field()).text(e.query()).close();
      case Expr.RandomSample(Expr predicate, double factor) ->
          nested("sample " + factor, predicate == null ? List.of() : List.of(predicate));
      case Expr.Spatial e ->
          open(e.function() + " " + e.distance()).field(e.field()).text(e.wkt()).close();
      case Expr.TimestampCompare e ->
          open("ts " + e.op().symbol())
              .field(e.field())
              .text(e.shift().toString())
              .value(Value.of(e.instantMicros()))
              .close();
    }
  }

  private void nested(String head, List<Expr> operands) {
    out.append('(').append(head);
    for (Expr operand : operands) {
      out.append(' ');
      write(operand);
    }
    out.append(')');
  }

  private CanonicalFormatter open(String head) {
    out.append('(').append(head);
    return this;
  }

  private CanonicalFormatter field(FieldRef field) {
    out.append(" f").append(field.id().value());
    for (String key : field.path()) {
      out.append('/');
      quoted(key);
    }
    return this;
  }

  private CanonicalFormatter text(String text) {
    out.append(' ');
    quoted(text);
    return this;
  }

  private CanonicalFormatter values(List<Value> values) {
    for (Value value : values) {
      value(value);
    }
    return this;
  }

  private CanonicalFormatter value(Value value) {
    out.append(' ');
    switch (value) {
      case Value.Bool(boolean v) -> out.append(v);
      case Value.Int(long v) -> out.append(v);
      case Value.Real(double v) -> out.append(v).append('d');
      case Value.Text(String v) -> quoted(v);
      case Value.ListOf(List<Value> elements) -> {
        out.append('[');
        values(elements);
        out.append(']');
      }
    }
    return this;
  }

  /// Appends a length-prefixed string, which needs no escaping.
  private void quoted(String text) {
    out.append(text.length()).append(':').append(text);
  }

  private void close() {
    out.append(')');
  }
}
