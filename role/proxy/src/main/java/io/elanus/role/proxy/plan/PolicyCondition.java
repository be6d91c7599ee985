package io.elanus.role.proxy.plan;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.parse.FilterExpressions;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.math.BigDecimal;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// The `using` or `check` condition of a row policy. As in Milvus, it is one test of one field,
/// possibly negated, with at most one variable: the principal's name or one of its tags.
///
/// Immutable.
public final class PolicyCondition {
  private static final int MAX_CHARS = 4096;
  private static final String PLACEHOLDER = "value";
  private static final String ERROR_PREFIX = "invalid row policy: ";

  /// A string literal, in which nothing is replaced, or else a variable and its tag key.
  private static final Pattern TOKEN =
      Pattern.compile(
          "([\"'])(?:(?!\\1)[^\\\\]|\\\\.)*+\\1"
              + "|(?<variable>\\$current_principal(?:_tags\\s*\\[\\s*'(?<key>[^']+)'\\s*\\]|\\b))");

  /// Stand-ins for the variable. The first one that parses tells which type it needs.
  private static final List<Value> PROBES =
      List.of(
          Value.of("a"),
          Value.of(113),
          Value.of(List.of(Value.of("a"), Value.of("b"))),
          Value.of(List.of(Value.of(113), Value.of(114))));

  private final CollectionSchema schema;

  /// The condition with a template placeholder for its variable.
  private final String template;

  /// The condition with `probe` for its variable.
  private final Expr sample;

  private final @Nullable Value probe;
  private final @Nullable String tagKey;

  private PolicyCondition(
      CollectionSchema schema, String template, @Nullable Value probe, @Nullable String tagKey) {
    this.schema = schema;
    this.template = template;
    this.probe = probe;
    this.tagKey = tagKey;
    this.sample = parseWith(probe);
  }

  /// Parses a condition. Throws PARAMETER_INVALID unless it has a supported form.
  public static PolicyCondition parse(String text, CollectionSchema schema) {
    if (text.isBlank() || text.length() > MAX_CHARS) {
      throw DbException.outOfRange(
          "length of a row policy's condition", text.strip().length(), 1, MAX_CHARS);
    }
    List<MatchResult> variables =
        TOKEN.matcher(text).results().filter(token -> token.group("variable") != null).toList();
    if (variables.isEmpty()) {
      return new PolicyCondition(schema, text, /* probe= */ null, /* tagKey= */ null).checked(text);
    }
    if (variables.size() > 1) {
      throw unsupported(text);
    }
    var variable = variables.getFirst();
    String template =
        text.substring(0, variable.start())
            + "{"
            + PLACEHOLDER
            + "}"
            + text.substring(variable.end());
    String key = variable.group("key");
    DbException first = null;
    for (Value probe : key == null ? PROBES.subList(0, 1) : PROBES) {
      try {
        return new PolicyCondition(schema, template, probe, key).checked(text);
      } catch (DbException e) {
        first = Objects.requireNonNullElse(first, e);
      }
    }
    throw Objects.requireNonNull(first);
  }

  private Expr parseWith(@Nullable Value value) {
    return FilterExpressions.parse(
        template, schema, value == null ? Map.of() : Map.of(PLACEHOLDER, value), ERROR_PREFIX);
  }

  private PolicyCondition checked(String text) {
    Expr test = testOf(sample);
    if (test instanceof Expr.Constant && probe == null) {
      return this;
    }
    List<Value> operands =
        switch (test) {
          case Expr.Compare e when e.op() == CompareOp.EQ && !e.field().isArray() ->
              List.of(e.value());
          case Expr.In e when !e.field().isArray() -> e.values();
          case Expr.Contains e -> e.values();
          default -> throw unsupported(text);
        };
    FieldRef field = fieldOf(sample);
    if (field.isJson() || !field.path().isEmpty() || schema.structOf(field.field()) != null) {
      throw DbException.invalid(
          ERROR_PREFIX
              + text
              + " must test a scalar or array field of the schema, not JSON, a dynamic key or an element");
    }
    if (probe != null) {
      // The variable must be the whole operand, and have the type of the field.
      Value expected = convert(probe, field.scalarType());
      List<Value> actual =
          operands.stream().map(each -> convert(each, field.scalarType())).toList();
      if (expected == null
          || !actual.equals(expected instanceof Value.ListOf(var all) ? all : List.of(expected))) {
        throw unsupported(text);
      }
    }
    return this;
  }

  private static Expr testOf(Expr condition) {
    Expr test = condition instanceof Expr.Not(Expr operand) ? operand : condition;
    return test instanceof Expr.ArrayPredicate(Expr inner) ? inner : test;
  }

  /// Returns the field of a condition that is not constant.
  static FieldRef fieldOf(Expr condition) {
    return ((Expr.FieldPredicate) testOf(condition)).field();
  }

  private static DbException unsupported(String text) {
    return DbException.invalid(
        ERROR_PREFIX
            + text
            + " must be true, false, or one ==, in or array_contains test of a field, possibly with not;"
            + " combine tests with several permissive or restrictive policies");
  }

  /// Returns the field that the condition tests, or null for a constant.
  public @Nullable FieldSchema field() {
    return testOf(sample) instanceof Expr.FieldPredicate test ? test.field().field() : null;
  }

  boolean readsTags() {
    return tagKey != null;
  }

  /// Returns the condition for one principal. It is false, even if negated, if the tag is missing
  /// or does not fit the field.
  Expr bind(String principal, Map<String, String> tags) {
    if (probe == null) {
      return sample;
    }
    String json = tagKey == null ? null : tags.get(tagKey);
    Value value =
        tagKey == null ? Value.of(principal) : json == null ? null : TagValues.parse(json);
    if (value == null || (value instanceof Value.ListOf) != (probe instanceof Value.ListOf)) {
      return Expr.FALSE;
    }
    Value converted = convert(value, fieldOf(sample).scalarType());
    return converted == null ? Expr.FALSE : parseWith(converted);
  }

  /// Returns `value` in the form that a field of `type` compares with, or null if that would change
  /// it.
  private static @Nullable Value convert(Value value, DataType type) {
    return switch (value) {
      case Value.Text _ -> type.isString() ? value : null;
      case Value.Int(long number) -> convert(new BigDecimal(number), type);
      case Value.Real(double number) -> convert(new BigDecimal(number), type);
      case Value.Bool _ -> null;
      case Value.ListOf(List<Value> elements) -> {
        List<Value> converted =
            elements.stream().map(each -> convert(each, type)).filter(Objects::nonNull).toList();
        yield converted.size() == elements.size() ? Value.of(converted) : null;
      }
    };
  }

  private static @Nullable Value convert(BigDecimal number, DataType type) {
    if (type.isInteger()) {
      long whole = number.longValue();
      boolean fits = whole >= type.minValue() && whole <= type.maxValue();
      return fits && new BigDecimal(whole).compareTo(number) == 0 ? Value.of(whole) : null;
    }
    double real = type == DataType.FLOAT ? number.floatValue() : number.doubleValue();
    return type.isFloating() && Double.isFinite(real) && new BigDecimal(real).compareTo(number) == 0
        ? Value.of(real)
        : null;
  }
}
