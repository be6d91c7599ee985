package io.elanus.engine.expr.tree;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import io.elanus.base.time.TimestampText;
import java.time.ZoneOffset;
import java.util.List;

/// Formats a tree as a filter string that parses to an equal tree under the same schema. Template
/// values become literals, so the string is self-contained.
///
/// The static method is thread-safe.
public final class FilterFormatter {

  private final StringBuilder out = new StringBuilder();

  private FilterFormatter() {}

  /// Formats `expr`.
  ///
  /// @throws DbException `PARAMETER_INVALID` if a constant is infinite or NaN, which has no literal
  public static String of(Expr expr) {
    FilterFormatter text = new FilterFormatter();
    text.write(expr);
    return text.out.toString();
  }

  private void write(Expr expr) {
    switch (expr) {
      case Expr.Constant(boolean value) -> out.append(value);
      case Expr.And(List<Expr> operands) -> joined(" and ", operands);
      case Expr.Or(List<Expr> operands) -> joined(" or ", operands);
      case Expr.Not(Expr operand) -> {
        out.append("not ");
        parenthesized(operand);
      }
      case Expr.Compare e -> {
        field(e.field()).op(e.op());
        if (e.field().type() == DataType.TIMESTAMPTZ && e.value() instanceof Value.Int(long v)) {
          instant(v);
        } else {
          value(e.value());
        }
      }
      case Expr.CompareFields e -> field(e.left()).op(e.op()).field(e.right());
      case Expr.Arithmetic e ->
          raw("(")
              .field(e.field())
              .raw(" " + e.arith().symbol() + " ")
              .value(e.operand())
              .raw(")")
              .op(e.op())
              .value(e.value());
      case Expr.ArrayLength e ->
          raw("array_length(").field(e.field()).raw(")").op(e.op()).value(e.value());
      case Expr.Range e ->
          value(e.lower())
              .op(e.lowerIncluded() ? CompareOp.LE : CompareOp.LT)
              .field(e.field())
              .op(e.upperIncluded() ? CompareOp.LE : CompareOp.LT)
              .value(e.upper());
      case Expr.In e -> field(e.field()).raw(" in ").value(Value.of(e.values()));
      case Expr.Like e -> like(e);
      case Expr.Regex e -> field(e.field()).raw(" =~ ").text(e.pattern().text());
      case Expr.IsNull e -> field(e.field()).raw(e.negated() ? " is not null" : " is null");
      case Expr.Exists e -> raw("exists ").field(e.field());
      case Expr.Contains e ->
          raw(e.mode().function() + "(")
              .field(e.field())
              .raw(", ")
              .value(e.mode() == ContainsMode.ONE ? e.values().get(0) : Value.of(e.values()))
              .raw(")");
      case Expr.StringToDouble e -> raw(Expr.StringToDouble.FUNCTION).parenthesized(e.predicate());
      case Expr.ArrayPredicate(Expr inner) -> write(inner);
      case Expr.Match e -> match(e);
      case Expr.TextMatch e -> textMatch(e);
      case Expr.FuzzyMatch e ->
          match("text_match_fuzzy", e.field(), e.query(), "max_edit_distance=", e.maxEdits());
      case Expr.PhraseMatch e -> match("phrase_match", e.field(), e.query(), "", e.slop());
      case Expr.RandomSample(Expr predicate, double factor) -> {
        if (predicate != null) {
          parenthesized(predicate);
          out.append(" and ");
        }
        raw("random_sample(").value(Value.of(factor)).raw(")");
      }
      case Expr.Spatial e -> spatial(e);
      case Expr.TimestampCompare e -> timestamp(e);
    }
  }

  private void match(Expr.Match e) {
    raw(e.mode().function() + "(" + e.struct() + ", ").write(e.predicate());
    raw(e.mode().hasThreshold() ? ", threshold=" + e.threshold() + ")" : ")");
  }

  private void textMatch(Expr.TextMatch e) {
    String tolerance =
        e.isExact()
            ? ""
            : "fuzziness=\"%s\", prefix=%s, "
                .formatted(e.tolerance().fuzziness().text(), e.tolerance().prefix());
    String options = tolerance + "minimum_should_match=";
    match("text_match", e.field(), e.query(), options, e.minimumShouldMatch());
  }

  private void like(Expr.Like e) {
    String prefix = e.pattern().literalPrefix();
    if (prefix == null) {
      field(e.field()).raw(" like ").text(e.pattern().text());
    } else {
      raw("starts_with(").field(e.field()).raw(", ").text(prefix).raw(")");
    }
  }

  private void match(String function, FieldRef field, String query, String option, long value) {
    raw(function + "(").field(field).raw(", ").text(query).raw(", " + option + value + ")");
  }

  private void spatial(Expr.Spatial e) {
    raw(e.function() + "(").field(e.field());
    if (!e.wkt().isEmpty()) {
      raw(", ").text(e.wkt());
    }
    if (e.function().equals("st_dwithin")) {
      raw(", ").value(Value.of(e.distance()));
    }
    out.append(')');
  }

  private void timestamp(Expr.TimestampCompare e) {
    TimeShift shift = e.shift();
    boolean minus = shift.months() < 0 || shift.days() < 0 || shift.seconds() < 0;
    field(e.field())
        .raw(minus ? " - INTERVAL " : " + INTERVAL ")
        .text(
            "P"
                + Math.abs(shift.months())
                + "M"
                + Math.abs(shift.days())
                + "DT"
                + Math.abs(shift.seconds())
                + "S")
        .op(e.op())
        .instant(e.instantMicros());
  }

  private FilterFormatter instant(long micros) {
    return raw("ISO ").text(TimestampText.format(micros, ZoneOffset.UTC));
  }

  private void joined(String separator, List<Expr> operands) {
    for (int i = 0; i < operands.size(); i++) {
      if (i > 0) {
        out.append(separator);
      }
      parenthesized(operands.get(i));
    }
  }

  private void parenthesized(Expr expr) {
    out.append('(');
    write(expr);
    out.append(')');
  }

  private FilterFormatter raw(String text) {
    out.append(text);
    return this;
  }

  private FilterFormatter op(CompareOp op) {
    out.append(' ').append(op.symbol()).append(' ');
    return this;
  }

  private FilterFormatter field(FieldRef field) {
    String name = field.field().name();
    int member = name.indexOf('[');
    if (member > 0
        && !field.path().isEmpty()) { // The element index precedes the member: struct[0][member].
      return raw(name.substring(0, member))
          .raw("[" + field.path().getFirst() + "]")
          .raw(name.substring(member));
    }
    out.append(name);
    for (String key : field.path()) {
      out.append('[');
      if (field.isArray()) {
        out.append(key);
      } else {
        text(key);
      }
      out.append(']');
    }
    return this;
  }

  private FilterFormatter value(Value value) {
    appendLiteral(out, value);
    return this;
  }

  private FilterFormatter text(String text) {
    appendQuoted(out, text);
    return this;
  }

  /// Appends the literal of a value. Throws as [#of] does.
  public static void appendLiteral(StringBuilder out, Value value) {
    switch (value) {
      case Value.Bool(boolean v) -> out.append(v);
      case Value.Int(long v) -> out.append(v);
      case Value.Real(double v) -> {
        if (Double.isNaN(v) || Double.isInfinite(v)) {
          throw DbException.invalid("the value " + v + " can't be part of a filter");
        }
        out.append(v);
      }
      case Value.Text(String v) -> appendQuoted(out, v);
      case Value.ListOf(List<Value> elements) -> {
        out.append('[');
        for (int i = 0; i < elements.size(); i++) {
          if (i > 0) {
            out.append(',');
          }
          appendLiteral(out, elements.get(i));
        }
        out.append(']');
      }
    }
  }

  /// Appends a string literal.
  public static void appendQuoted(StringBuilder out, String text) {
    out.append('"');
    for (int i = 0; i < text.length(); i++) {
      char c = text.charAt(i);
      switch (c) {
        case '"' -> out.append("\\\"");
        case '\\' -> out.append("\\\\");
        case '\n' -> out.append("\\n");
        case '\r' -> out.append("\\r");
        case '\t' -> out.append("\\t");
        default -> out.append(c);
      }
    }
    out.append('"');
  }
}
