package io.elanus.engine.expr.parse;

import com.google.re2j.PatternSyntaxException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.ArithOp;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.ExprAnalysis;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.RegexPattern;
import io.elanus.engine.expr.tree.Value;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A Pratt parser for filters (Pratt, "Top Down Operator Precedence", 1973). It resolves names,
/// checks types and folds constants as it parses, so its output is the typed tree.
///
/// Parameters named `from` are the index of a subexpression's first token, used to quote it in
/// errors. Most error messages use Milvus's wording, in which a *term* is an `in` expression and a
/// *placeholder* is a template variable.
///
/// Not thread-safe.
final class Parser {
  /// The maximum nesting depth. Parsing and evaluation are recursive, and a level uses up to 2 KiB
  /// of a network thread's 1 MiB stack. Chains of `and`, `or` and arithmetic do not add depth.
  static final int MAX_DEPTH = 300;

  // Binding powers, from lowest to highest precedence.
  private static final int OR = 1;
  private static final int AND = 2;
  private static final int BIT_OR = 3;
  private static final int BIT_XOR = 4;
  private static final int BIT_AND = 5;
  private static final int EQUALITY = 6;
  private static final int RELATION = 7;
  private static final int RANGE = 8;
  private static final int IN_LIST = 9;
  private static final int SHIFT = 10;
  private static final int SUM = 11;
  private static final int PRODUCT = 12;
  private static final int UNARY = 13;
  private static final int POWER = 14;
  private static final int LIKE = 15;
  private static final int PRIMARY = 16;

  private final TokenBuffer tokens;
  private final NameResolver names;
  private final Map<String, Value> templates;
  private final FunctionParser functions;
  private int position;
  private int depth;

  Parser(TokenBuffer tokens, CollectionSchema schema, Map<String, Value> templates, ZoneId zone) {
    this.tokens = tokens;
    this.names = new NameResolver(schema);
    this.templates = templates;
    this.functions = new FunctionParser(this, zone);
  }

  /// Parses the entire input. `text` is quoted in the error if tokens remain.
  Operand parseToEnd(String text) {
    Operand operand = parse(OR);
    if (peek() != TokenKind.END) {
      throw ParseFailure.planError("invalid expression: " + text);
    }
    return operand;
  }

  Operand parseOperand() {
    return parse(OR);
  }

  TokenKind peek() {
    return tokens.kind(position);
  }

  int position() {
    return position;
  }

  /// Returns the tokens consumed since `from`, concatenated without whitespace.
  String textSince(int from) {
    return tokens.text(from, position);
  }

  /// Consumes a token of `kind` and returns its text, or throws a syntax error.
  String expect(TokenKind kind, String displayName) {
    if (peek() != kind) {
      String verb =
          peek() == TokenKind.END ? "missing " + displayName + " at '" : "mismatched input '";
      String tail = peek() == TokenKind.END ? "'" : "' expecting " + displayName;
      throw tokens.failure(position, verb + tokens.text(position) + tail);
    }
    return tokens.text(position++);
  }

  boolean accept(TokenKind kind) {
    if (peek() != kind) {
      return false;
    }
    position++;
    return true;
  }

  /// Parses an expression, stopping at the first operator that binds less tightly than `minPower`.
  private Operand parse(int minPower) {
    if (++depth > MAX_DEPTH) {
      throw ParseFailure.planError("expression is nested deeper than " + MAX_DEPTH + " levels");
    }
    int from = position;
    Operand left = prefix();
    while (true) {
      // Checked here, because the operand alone would often fail with a misleading type error.
      if (peek() == TokenKind.ASSIGN) {
        throw tokens.failure(
            position, "use '==' instead of '=' to compare: invalid expression: " + tokens.source());
      }
      int power = infixPower();
      if (power < minPower) {
        depth--;
        return left;
      }
      left = infix(left, power, from);
    }
  }

  /// Returns the binding power of the current token, or 0 if it is not an infix operator.
  private int infixPower() {
    return switch (peek()) {
      case OR -> OR;
      case AND -> AND;
      case BIT_OR -> BIT_OR;
      case BIT_XOR -> BIT_XOR;
      case BIT_AND -> BIT_AND;
      case EQ, NE -> EQUALITY;
      case LT, LE, GT, GE -> isRange(position) ? RANGE : RELATION;
      case IN -> IN_LIST;
      case NOT -> tokens.kind(position + 1) == TokenKind.IN ? IN_LIST : 0;
      case SHIFT_LEFT, SHIFT_RIGHT -> SHIFT;
      case PLUS, MINUS -> SUM;
      case STAR, SLASH, PERCENT -> PRODUCT;
      case POWER -> POWER;
      case LIKE, REGEX, NOT_REGEX -> LIKE;
      default -> 0;
    };
  }

  /// Returns whether the tokens at `from` are `op name op` with both operators in the same
  /// direction.
  private boolean isRange(int from) {
    TokenKind name = tokens.kind(from + 1);
    if (name != TokenKind.IDENTIFIER
        && name != TokenKind.PATH
        && name != TokenKind.MEMBER
        && name != TokenKind.ELEMENT) {
      return false;
    }
    TokenKind first = tokens.kind(from);
    TokenKind second = tokens.kind(from + 2);
    return isLess(first) ? isLess(second) : isGreater(first) && isGreater(second);
  }

  private static boolean isGreater(TokenKind kind) {
    return kind == TokenKind.GT || kind == TokenKind.GE;
  }

  private static boolean isLess(TokenKind kind) {
    return kind == TokenKind.LT || kind == TokenKind.LE;
  }

  private Operand infix(Operand left, int power, int from) {
    return switch (power) {
      case OR, AND -> logicalChain(left, power);
      case EQUALITY, RELATION -> comparison(left, power, from);
      case RANGE -> range(left, from);
      case IN_LIST -> inList(left, from);
      case SUM, PRODUCT, BIT_AND, BIT_OR, BIT_XOR -> arithmetic(left, power);
      case POWER -> power(left, from);
      case LIKE -> peek() == TokenKind.LIKE ? like(left) : regex(left);
      default -> throw shift(from);
    };
  }

  /// Consumes a shift and its right operand, so that the returned error can quote them.
  private ParseFailure shift(int from) {
    position++;
    parse(SHIFT + 1);
    return ParseFailure.parameterError("shift is not supported: " + textSince(from));
  }

  private Operand logicalChain(Operand first, int power) {
    TokenKind kind = power == AND ? TokenKind.AND : TokenKind.OR;
    LogicalChain logicalChain = new LogicalChain(power == AND);
    logicalChain.add(first);
    while (accept(kind)) {
      logicalChain.add(parse(power + 1));
    }
    return logicalChain.build();
  }

  private Operand comparison(Operand left, int power, int from) {
    CompareOp op = compareOp(tokens.kind(position));
    String opText = tokens.text(position++);
    Operand right = parse(power + 1);
    if (left instanceof Operand.Constant a && right instanceof Operand.Constant b) {
      rejectPlaceholders(a, b, opText);
      Boolean result = ConstantFolder.compare(op, a.value(), b.value());
      if (result == null) {
        throw ParseFailure.parameterError(
            "comparison operations cannot be applied to two incompatible operands: "
                + textSince(from));
      }
      return new Operand.Constant(Value.of(result));
    }
    if (power == RELATION) {
      TypeChecker.rejectWholeArray(left);
      TypeChecker.rejectWholeArray(right);
    }
    return new Operand.Condition(TypeChecker.compare(op, left, right));
  }

  static CompareOp compareOp(TokenKind kind) {
    return switch (kind) {
      case LT -> CompareOp.LT;
      case LE -> CompareOp.LE;
      case GT -> CompareOp.GT;
      case GE -> CompareOp.GE;
      case EQ -> CompareOp.EQ;
      default -> CompareOp.NE;
    };
  }

  private static void rejectPlaceholders(Operand.Constant a, Operand.Constant b, String op) {
    if (a.template() || b.template()) {
      throw ParseFailure.parameterError(
          "placeholder was not supported between two constants with operator: " + op);
    }
  }

  /// Parses the rest of `a < field < b` or `a > field > b`, where `left` is `a`.
  private Operand range(Operand left, int from) {
    String leftText = textSince(from);
    TokenKind first = tokens.kind(position++);
    FieldRef field = parseName();
    TokenKind second = tokens.kind(position++);
    int rightFrom = position;
    Operand right = parse(RANGE + 1);
    boolean ascending = isLess(first);
    Operand lower = ascending ? left : right;
    Operand upper = ascending ? right : left;
    String rightText = textSince(rightFrom);
    TypeChecker.rejectWholeArray(new Operand.Column(field));
    Value low = bound(lower, "lowerbound", ascending ? leftText : rightText);
    Value high = bound(upper, "upperbound", ascending ? rightText : leftText);
    TokenKind lowOp = ascending ? first : second;
    TokenKind highOp = ascending ? second : first;
    return new Operand.Condition(
        TypeChecker.range(field, low, isInclusive(lowOp), high, isInclusive(highOp)));
  }

  private static boolean isInclusive(TokenKind kind) {
    return kind == TokenKind.LE || kind == TokenKind.GE;
  }

  private static Value bound(Operand operand, String label, String text) {
    if (operand instanceof Operand.Constant(Value value, boolean _)) {
      return value;
    }
    throw ParseFailure.parameterError(label + " cannot be a non-const expression: " + text);
  }

  private Operand inList(Operand left, int from) {
    String leftText = textSince(from);
    boolean negated = accept(TokenKind.NOT);
    position++;
    int rightFrom = position;
    Operand right = parse(IN_LIST + 1);
    if (left instanceof Operand.Constant) {
      throw ParseFailure.parameterError(
          "'term' can only be used on non-const expression, but got: " + leftText);
    }
    if (!(left instanceof Operand.Column(FieldRef field))) {
      throw ParseFailure.parameterError(
          "'term' can only be used on single field, but got: " + leftText);
    }
    if (!(right instanceof Operand.Constant(Value value, boolean template))) {
      throw ParseFailure.parameterError(
          "value '" + textSince(rightFrom) + "' in list cannot be a non-const expression");
    }
    if (!(value instanceof Value.ListOf(List<Value> elements))) {
      throw template
          ? ParseFailure.wholeFilterError(
              "the value of term expression template variable "
                  + textSince(rightFrom)
                  + " is not array")
          : ParseFailure.parameterError(
              "the right-hand side of 'in' must be a list, but got: " + textSince(rightFrom));
    }
    Expr in = TypeChecker.in(field, elements);
    return new Operand.Condition(negated ? new Expr.Not(in) : in);
  }

  private Operand arithmetic(Operand left, int power) {
    ArithOp op =
        switch (tokens.kind(position)) {
          case PLUS -> ArithOp.ADD;
          case MINUS -> ArithOp.SUB;
          case STAR -> ArithOp.MUL;
          case SLASH -> ArithOp.DIV;
          case BIT_AND -> ArithOp.BIT_AND;
          case BIT_OR -> ArithOp.BIT_OR;
          case BIT_XOR -> ArithOp.BIT_XOR;
          default -> ArithOp.MOD;
        };
    position++;
    Operand right = parse(power + 1);
    if (left instanceof Operand.Constant a && right instanceof Operand.Constant b) {
      rejectPlaceholders(a, b, op.symbol());
      return new Operand.Constant(ConstantFolder.arithmetic(op, a.value(), b.value()));
    }
    return TypeChecker.arithmetic(op, left, right);
  }

  private Operand power(Operand left, int from) {
    position++;
    Operand right = parse(POWER + 1);
    if (!(left instanceof Operand.Constant a) || !(right instanceof Operand.Constant b)) {
      throw ParseFailure.parameterError("power can only apply on constants: " + textSince(from));
    }
    Value result = ConstantFolder.power(a.value(), b.value());
    if (result == null) {
      throw ParseFailure.planError("power can only apply on numbers: " + textSince(from));
    }
    return new Operand.Constant(result);
  }

  private Operand like(Operand left) {
    position++;
    int rightFrom = position;
    Operand right = parse(LIKE + 1);
    FieldRef field =
        requireStringField(
            left,
            "like operation on complicated expr is unsupported",
            "like operation on non-string or no-json field is unsupported");
    String pattern = requireString(right, "like pattern", "like expression", rightFrom);
    return new Operand.Condition(
        TypeChecker.wrapIfArray(field, new Expr.Like(field, LikePattern.of(pattern))));
  }

  private static FieldRef requireStringField(
      Operand operand, String notFieldMessage, String notStringMessage) {
    if (!(operand instanceof Operand.Column(FieldRef field))) {
      throw ParseFailure.planError(notFieldMessage);
    }
    TypeChecker.rejectWholeArray(operand);
    DataType type = field.scalarType();
    if (type != DataType.VARCHAR && type != DataType.STRING && type != DataType.JSON) {
      throw ParseFailure.planError(notStringMessage);
    }
    return field;
  }

  /// Parses `=~` and `!~`. In a literal pattern, both `"\\d"` and `"\d"` match a digit.
  private Operand regex(Operand left) {
    boolean negated = tokens.kind(position++) == TokenKind.NOT_REGEX;
    int rightFrom = position;
    String literal = peek() == TokenKind.STRING ? Literals.regex(tokens.text(position)) : null;
    Operand right = parse(LIKE + 1);
    FieldRef field =
        requireStringField(
            left,
            "regex match on complicated expr is unsupported",
            "regex match on non-string or non-json field is unsupported");
    String text = requireString(right, "regex pattern", "regex expression", rightFrom);
    try {
      RegexPattern pattern = RegexPattern.of(literal == null ? text : literal);
      Expr match = TypeChecker.wrapIfArray(field, new Expr.Regex(field, pattern));
      return new Operand.Condition(negated ? new Expr.Not(match) : match);
    } catch (PatternSyntaxException e) {
      throw ParseFailure.planError("invalid regex pattern: " + e.getMessage());
    }
  }

  /// Returns the value of a string literal or template variable. `label` and `templateLabel`
  /// describe the operand in errors.
  String requireString(Operand operand, String label, String templateLabel, int from) {
    if (operand instanceof Operand.Constant(Value value, boolean template)) {
      if (value instanceof Value.Text(String text)) {
        return text;
      }
      if (template) {
        throw ParseFailure.wholeFilterError(
            "the value of "
                + templateLabel
                + " template variable "
                + textSince(from)
                + " is not string");
      }
    }
    throw ParseFailure.parameterError(
        label + " should be a string literal or template variable, got: " + textSince(from));
  }

  private Operand prefix() {
    int from = position;
    return switch (peek()) {
      case INTEGER -> new Operand.Constant(integerLiteral(/* negative= */ false));
      case FLOATING -> new Operand.Constant(Value.of(Literals.floating(tokens.text(position++))));
      case STRING -> new Operand.Constant(Value.of(Literals.string(tokens.text(position++))));
      case BOOLEAN ->
          new Operand.Constant(
              Value.of(Character.toLowerCase(tokens.text(position++).charAt(0)) == 't'));
      case IDENTIFIER, META, PATH, MEMBER, ELEMENT -> nameOrCall();
      case LBRACE -> template();
      case LPAREN -> {
        position++;
        Operand inner = parse(OR);
        expect(TokenKind.RPAREN, "')'");
        yield inner;
      }
      case LBRACKET -> new Operand.Constant(Value.of(array()));
      case EXISTS -> {
        position++;
        int operandFrom = position;
        yield functions.exists(parse(PRIMARY), operandFrom);
      }
      case PLUS, MINUS, BIT_NOT, NOT -> unary();
      case TEXT_MATCH,
          FUZZY_MATCH,
          PHRASE_MATCH,
          RANDOM_SAMPLE,
          CONTAINS,
          CONTAINS_ALL,
          CONTAINS_ANY,
          ARRAY_LENGTH,
          SPATIAL ->
          functions.call();
      case ISO -> functions.timestampLiteralFirst();
      case END -> throw tokens.failure(position, "mismatched input '<EOF>' expecting an operand");
      default ->
          throw tokens.failure(from, "no viable alternative at input '" + tokens.text(from) + "'");
    };
  }

  /// Parses a field name, a path, a struct member or `$meta`.
  FieldRef parseName() {
    return switch (peek()) {
      case PATH -> names.path(tokens.text(position++));
      case MEMBER -> names.member(tokens.text(position++));
      case ELEMENT -> names.element(tokens.text(position++));
      case IDENTIFIER, META -> names.name(tokens.text(position++));
      default ->
          throw tokens.failure(
              position, "mismatched input '" + tokens.text(position) + "' expecting Identifier");
    };
  }

  /// Like [#parseName], but also accepts a TEXT field.
  FieldRef parseNameOrText() {
    return peek() == TokenKind.IDENTIFIER ? names.nameOrText(tokens.text(position++)) : parseName();
  }

  /// Like [#parseName], but also accepts a struct array, which resolves to one of its members.
  FieldRef parseNameOrStruct() {
    FieldRef field = peek() == TokenKind.IDENTIFIER ? names.ofStruct(tokens.text(position)) : null;
    if (field == null) {
      return parseName();
    }
    position++;
    return field;
  }

  /// Parses a predicate in the element scope of the struct array `name`.
  Operand parseElementPredicate(String name) {
    names.enterStruct(name);
    Operand predicate = parse(OR);
    names.leaveStruct();
    return predicate;
  }

  private Operand nameOrCall() {
    TokenKind next = tokens.kind(position + 1);
    boolean identifier = peek() == TokenKind.IDENTIFIER;
    if (identifier && next == TokenKind.LPAREN) {
      return functions.namedCall(tokens.text(position++));
    }
    if (identifier && functions.isTimestampCompare(tokens, position)) {
      return functions.timestampFieldFirst();
    }
    int from = position;
    boolean isNullCheck = next == TokenKind.IS_NULL || next == TokenKind.IS_NOT_NULL;
    FieldRef field = isNullCheck ? parseNameOrStruct() : parseName();
    if (accept(TokenKind.IS_NULL)) {
      return functions.isNull(field, /* negated= */ false, from);
    }
    if (accept(TokenKind.IS_NOT_NULL)) {
      return functions.isNull(field, /* negated= */ true, from);
    }
    return new Operand.Column(field);
  }

  private Operand template() {
    position++;
    String name = expect(TokenKind.IDENTIFIER, "Identifier");
    expect(TokenKind.RBRACE, "'}'");
    Value value = templates.get(name);
    if (value == null) {
      throw ParseFailure.wholeFilterError(
          "the "
              + boundName()
              + "value of expression template variable name {"
              + name
              + "} is not found");
    }
    WorkScope.reserve(FilterSizeEstimator.of(value));
    return new Operand.Constant(value, /* template= */ true);
  }

  /// Returns `lower ` or `upper ` if the placeholder just consumed is a bound of a range, and
  /// otherwise an empty string.
  private String boundName() {
    if (isRange(position)) {
      return isLess(peek()) ? "lower " : "upper ";
    }
    int first = position - 6; // The tokens of `op name op { name }`.
    if (first >= 0 && isRange(first)) {
      return isLess(tokens.kind(first)) ? "upper " : "lower ";
    }
    return "";
  }

  private List<Value> array() {
    position++;
    List<Value> elements = new ArrayList<>();
    while (peek() != TokenKind.RBRACKET) {
      elements.add(element());
      if (!accept(TokenKind.COMMA)) {
        break;
      }
    }
    expect(TokenKind.RBRACKET, "']'");
    return elements;
  }

  /// Parses a list element. Plain literals take a fast path because lists can be very long.
  private Value element() {
    TokenKind next = tokens.kind(position + 1);
    if (next == TokenKind.COMMA || next == TokenKind.RBRACKET) {
      if (peek() == TokenKind.INTEGER) {
        return integerLiteral(/* negative= */ false);
      }
      if (peek() == TokenKind.STRING) {
        return Value.of(Literals.string(tokens.text(position++)));
      }
    }
    int from = position;
    Operand operand = parse(OR);
    if (operand instanceof Operand.Constant(Value value, boolean template) && !template) {
      return value;
    }
    throw ParseFailure.parameterError(
        "array element type must be generic value, but got: " + textSince(from));
  }

  private Operand unary() {
    TokenKind op = peek();
    String opText = tokens.text(position++);
    // The sign joins the literal so that Long.MIN_VALUE parses, except in cases like `-2 ** 2`.
    if (op == TokenKind.MINUS && peek() == TokenKind.INTEGER && infixPowerAfterNext() < UNARY) {
      return new Operand.Constant(integerLiteral(/* negative= */ true));
    }
    Operand operand = parse(UNARY);
    if (operand instanceof Operand.Constant(Value value, boolean template) && !template) {
      return new Operand.Constant(foldUnary(op, opText, value));
    }
    if (operand instanceof Operand.Condition(Expr predicate)
        && predicate instanceof Expr.RandomSample) {
      throw ParseFailure.planError("random sample expression cannot be used in unary expression");
    }
    if (operand instanceof Operand.Condition(Expr predicate)
        && ExprAnalysis.elementFilter(predicate) != null) {
      throw ParseFailure.planError("element filter expression cannot be used in unary expression");
    }
    TypeChecker.rejectWholeArray(operand);
    if (op == TokenKind.PLUS) {
      return operand;
    }
    if (op != TokenKind.NOT) {
      throw ParseFailure.parameterError("unexpected op: " + opText);
    }
    Expr predicate = LogicalChain.asPredicate(operand);
    if (predicate == null) {
      throw ParseFailure.parameterError("not op can only be applied on boolean expression");
    }
    return new Operand.Condition(new Expr.Not(predicate));
  }

  private int infixPowerAfterNext() {
    position++;
    int power = infixPower();
    position--;
    return power;
  }

  private static Value foldUnary(TokenKind op, String opText, Value value) {
    return switch (op) {
      case PLUS -> value;
      case NOT -> {
        if (value instanceof Value.Bool(boolean truth)) {
          yield Value.of(!truth);
        }
        throw ParseFailure.planError("not can only apply on boolean");
      }
      case MINUS -> negative(value);
      default -> throw ParseFailure.parameterError("unexpected op: " + opText);
    };
  }

  private static Value negative(Value value) {
    @Nullable Value result =
        switch (value) {
          case Value.Int(long v) -> Value.of(-v);
          case Value.Real(double v) -> Value.of(-v);
          case Value.Bool _, Value.Text _, Value.ListOf _ -> null;
        };
    if (result == null) {
      throw ParseFailure.planError("minus can only apply on numbers");
    }
    return result;
  }

  private Value integerLiteral(boolean negative) {
    return Value.of(Literals.integer(tokens.text(position++), negative));
  }
}
