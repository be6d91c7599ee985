package io.elanus.engine.expr.parse;

import static java.util.stream.Collectors.joining;

import io.elanus.base.config.Booleans;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.TypeParamKeys;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.ContainsMode;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Geometries;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.MatchMode;
import io.elanus.engine.expr.tree.TimeShift;
import io.elanus.engine.expr.tree.Value;
import io.elanus.engine.text.fuzzy.Tolerance;
import io.elanus.engine.text.fuzzy.Tolerance.Fuzziness;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.locationtech.jts.geom.Geometry;
import org.locationtech.jts.geom.Point;

/// Parses function calls, null checks and timestamp comparisons on behalf of a [Parser]. Most error
/// messages use Milvus's wording, including its misspellings, because clients match on them.
///
/// Not thread-safe.
final class FunctionParser {
  private static final double SAMPLE_MARGIN = 1e-10;
  private static final long MAX_SLOP = 0xffff_ffffL;
  private static final int MAX_EDITS = 2;

  private final Parser parser;
  private final ZoneId zone;

  FunctionParser(Parser parser, ZoneId zone) {
    this.parser = parser;
    this.zone = zone;
  }

  /// Builds `exists x` from its parsed operand, which starts at token `from`.
  Operand exists(Operand operand, int from) {
    if (!(operand instanceof Operand.Column(FieldRef field))) {
      throw ParseFailure.parameterError(
          "exists operations are only supported on single fields now, got: "
              + parser.textSince(from));
    }
    if (!field.isJson()) {
      throw ParseFailure.parameterError(
          "exists operations are only supportted on json field, got:" + field.type().wireName());
    }
    if (field.path().isEmpty()) {
      throw ParseFailure.parameterError("exists operations are only supportted on json key");
    }
    return new Operand.Condition(new Expr.Exists(field));
  }

  /// Builds `x is [not] null`. On a JSON path, this is rewritten in terms of `exists`.
  Operand isNull(FieldRef field, boolean negated, int from) {
    if (field.type().isVector() && field.type() != DataType.ARRAY_OF_VECTOR) {
      throw ParseFailure.parameterError(
          "IsNull/IsNotNull operations are not supported on vector fields");
    }
    if (field.path().isEmpty()) {
      return new Operand.Condition(new Expr.IsNull(field, negated));
    }
    if (field.isArray()) {
      throw ParseFailure.parameterError(
          "IsNull/IsNotNull operations are not supported on array element access, got: "
              + parser.textSince(from));
    }
    Expr exists = new Expr.Exists(field);
    return new Operand.Condition(negated ? exists : new Expr.Not(exists));
  }

  /// Parses a call of a function whose name is a keyword.
  Operand call() {
    TokenKind kind = parser.peek();
    int from = parser.position();
    String name = parser.expect(kind, "a function").toLowerCase(Locale.ROOT);
    parser.expect(TokenKind.LPAREN, "'('");
    return switch (kind) {
      case CONTAINS -> contains(ContainsMode.ONE, "contains");
      case CONTAINS_ALL -> contains(ContainsMode.ALL, "contains_all");
      case CONTAINS_ANY -> contains(ContainsMode.ANY, "contains_any");
      case ARRAY_LENGTH -> arrayLength(from);
      case TEXT_MATCH -> textMatch();
      case FUZZY_MATCH -> fuzzyMatch();
      case PHRASE_MATCH -> phraseMatch();
      case RANDOM_SAMPLE -> randomSample();
      default -> spatial(name, from);
    };
  }

  private void expectClose() {
    parser.expect(TokenKind.RPAREN, "')'");
  }

  private void expectComma() {
    parser.expect(TokenKind.COMMA, "','");
  }

  private Operand contains(ContainsMode mode, String displayName) {
    int from = parser.position();
    Operand target = parser.parseOperand();
    String targetText = parser.textSince(from);
    expectComma();
    int elementFrom = parser.position();
    Operand element = parser.parseOperand();
    String elementText = parser.textSince(elementFrom);
    expectClose();
    if (!(target instanceof Operand.Column(FieldRef field))
        || (!field.isJson() && !field.isArray())) {
      throw ParseFailure.parameterError(
          displayName
              + " operation are only supported on json or array fields now, got: "
              + targetText);
    }
    if (!(element instanceof Operand.Constant(Value value, boolean _))) {
      throw ParseFailure.parameterError(
          displayName
              + " operation are only supported explicitly specified element, got: "
              + elementText);
    }
    return new Operand.Condition(TypeChecker.contains(field, mode, value));
  }

  private Operand arrayLength(int from) {
    FieldRef field = parser.parseNameOrStruct();
    expectClose();
    if (!field.isJson() && !field.isArray() && field.type() != DataType.ARRAY_OF_VECTOR) {
      throw ParseFailure.parameterError(
          "array_length operation are only supported on json or array fields now, got: "
              + parser.textSince(from));
    }
    return new Operand.Length(field);
  }

  /// Consumes the first argument of a text match function and its comma. The field must have
  /// `enable_match`.
  private FieldRef matchedField(String matchKind) {
    int from = parser.position();
    FieldRef field = parser.parseNameOrText();
    if (!field.type().isString()) {
      throw ParseFailure.planError(matchKind + " match operation on non-string is unsupported");
    }
    String enabled = field.field().typeParams().getOrDefault(TypeParamKeys.ENABLE_MATCH, "false");
    if (!Booleans.isTrue(enabled)) {
      throw ParseFailure.parameterError(
          "field \"" + parser.textSince(from) + "\" does not enable match");
    }
    expectComma();
    return field;
  }

  private Operand textMatch() {
    FieldRef field = matchedField("text");
    int from = parser.position();
    String query =
        parser.requireString(
            parser.parseOperand(), "text_match query", "text_match expression", from);
    int minimum = 1;
    Fuzziness fuzziness = Fuzziness.ZERO;
    boolean prefix = false;
    Set<String> options = new HashSet<>();
    while (parser.accept(TokenKind.COMMA)) {
      String option =
          parser.accept(TokenKind.MINIMUM_SHOULD_MATCH)
              ? "minimum_should_match"
              : parser
                  .expect(TokenKind.IDENTIFIER, "minimum_should_match")
                  .toLowerCase(Locale.ROOT);
      if (!options.add(option)) {
        throw ParseFailure.parameterError("text_match has the option " + option + " twice");
      }
      parser.expect(TokenKind.ASSIGN, "'='");
      switch (option) {
        case "minimum_should_match" ->
            minimum = minimumShouldMatch(parser.expect(TokenKind.INTEGER, "IntegerConstant"));
        case "fuzziness" -> fuzziness = fuzziness();
        case "prefix" ->
            prefix = Booleans.isTrue(parser.expect(TokenKind.BOOLEAN, "true or false"));
        default ->
            throw ParseFailure.parameterError(
                "invalid option \"%s\" for text_match, expected minimum_should_match, fuzziness or prefix"
                    .formatted(option));
      }
    }
    expectClose();
    return new Operand.Condition(
        new Expr.TextMatch(field, query, minimum, new Tolerance(fuzziness, prefix)));
  }

  /// Consumes a number or `auto`, with or without quotes.
  private Fuzziness fuzziness() {
    String text =
        parser.expect(
            parser.peek() == TokenKind.END ? TokenKind.INTEGER : parser.peek(), "fuzziness");
    Fuzziness fuzziness = Fuzziness.parse(text.replace("\"", "").replace("'", ""));
    if (fuzziness == null) {
      throw ParseFailure.parameterError(
          "fuzziness should be " + Fuzziness.VALUES + ", got " + text);
    }
    return fuzziness;
  }

  private static int minimumShouldMatch(String literal) {
    long value;
    try {
      value = Literals.integer(literal, /* negative= */ false);
    } catch (ParseFailure e) {
      throw ParseFailure.parameterError("invalid minimum_should_match value: " + literal);
    }
    if (value < 1) {
      throw ParseFailure.parameterError("minimum_should_match should be >= 1, got: " + value);
    }
    if (value > 1000) {
      throw ParseFailure.parameterError("minimum_should_match should be <= 1000, got: " + value);
    }
    return (int) value;
  }

  private Operand fuzzyMatch() {
    FieldRef field = matchedField("fuzzy");
    int from = parser.position();
    Operand operand = parser.parseOperand();
    String query =
        parser.requireString(operand, "text_match_fuzzy query", "text_match_fuzzy", from);
    expectComma();
    String option = parser.expect(TokenKind.IDENTIFIER, "max_edit_distance");
    if (!option.equalsIgnoreCase("max_edit_distance")) {
      throw ParseFailure.parameterError(
          "invalid option \"" + option + "\" for text_match_fuzzy, expected max_edit_distance");
    }
    parser.expect(TokenKind.ASSIGN, "'='");
    long edits =
        Literals.integer(
            parser.expect(TokenKind.INTEGER, "IntegerConstant"), /* negative= */ false);
    if (edits > MAX_EDITS) {
      throw ParseFailure.parameterError("max_edit_distance should be in [0, 2], got " + edits);
    }
    expectClose();
    return new Operand.Condition(
        edits == 0
            ? new Expr.TextMatch(field, query, /* minimumShouldMatch= */ 1)
            : new Expr.FuzzyMatch(field, query, (int) edits));
  }

  private Operand phraseMatch() {
    FieldRef field = matchedField("phrase");
    int from = parser.position();
    String query =
        parser.requireString(
            parser.parseOperand(), "phrase_match query", "phrase_match expression", from);
    long slop = 0;
    if (parser.accept(TokenKind.COMMA)) {
      int slopFrom = parser.position();
      Operand operand = parser.parseOperand();
      String text = parser.textSince(slopFrom);
      if (!(operand instanceof Operand.Constant(Value.Int(long value), boolean _))) {
        throw ParseFailure.parameterError(
            "\"slop\" should be a const integer expression with \"uint32\" value. \"slop\""
                + " expression passed: "
                + text);
      }
      if (value < 0) {
        throw ParseFailure.parameterError(
            "\"slop\" should not be a negative interger. \"slop\" passed: " + text);
      }
      if (value > MAX_SLOP) {
        throw ParseFailure.parameterError(
            "\"slop\" exceeds the range of \"uint32\". \"slop\" expression passed: " + text);
      }
      slop = value;
    }
    expectClose();
    return new Operand.Condition(new Expr.PhraseMatch(field, query, slop));
  }

  private Operand randomSample() {
    int from = parser.position();
    Operand operand = parser.parseOperand();
    String text = parser.textSince(from);
    expectClose();
    if (!(operand instanceof Operand.Constant(Value value, boolean _)) || !value.isNumber()) {
      throw ParseFailure.parameterError(
          "\"float factor\" should be a const float expression: \"float factor\" passed: " + text);
    }
    // No integer is a valid factor, so it is treated as 0 and rejected below.
    double factor = value instanceof Value.Real(double real) ? real : 0;
    if (factor <= SAMPLE_MARGIN || factor >= 1 - SAMPLE_MARGIN) {
      throw ParseFailure.parameterError(
          "the sample factor should be between 0 and 1 and not too close to 0 or 1(the difference"
              + " should be larger than 1e-10), but got "
              + text);
    }
    return new Operand.Condition(new Expr.RandomSample(null, factor));
  }

  /// Returns the name that Milvus uses in error messages, such as `STWithin` for `st_within`.
  private static String displayName(String function) {
    return function.equals("st_dwithin")
        ? "ST_DWITHIN"
        : "ST" + Character.toUpperCase(function.charAt(3)) + function.substring(4);
  }

  private Operand spatial(String name, int from) {
    FieldRef field = parser.parseName();
    if (name.equals("st_isvalid")) {
      expectClose();
      if (field.type() != DataType.GEOMETRY) {
        throw notSpatial("STIsValid", from);
      }
      return new Operand.Condition(new Expr.Spatial(field, name, "", /* distance= */ 0));
    }
    expectComma();
    int wktFrom = parser.position();
    Operand geometry = parser.parseOperand();
    if (field.type() != DataType.GEOMETRY) {
      parser.accept(TokenKind.RPAREN);
      throw notSpatial(displayName(name), from);
    }
    String wkt = parser.requireString(geometry, "WKT string", "GIS WKT", wktFrom);
    checkGeometry(name, wkt);
    double distance = 0;
    if (name.equals("st_dwithin")) {
      expectComma();
      int distanceFrom = parser.position();
      Operand operand = parser.parseOperand();
      if (!(operand instanceof Operand.Constant(Value value, boolean _))
          || !value.isNumber()
          || value.asDouble() < 0) {
        throw ParseFailure.parameterError(
            "distance parameter must be a non-negative number, got: "
                + parser.textSince(distanceFrom));
      }
      distance = value.asDouble();
    }
    expectClose();
    return new Operand.Condition(new Expr.Spatial(field, name, wkt, distance));
  }

  private ParseFailure notSpatial(String displayName, int from) {
    return ParseFailure.parameterError(
        displayName
            + " operation are only supported on geometry fields now, got: "
            + parser.textSince(from));
  }

  private static void checkGeometry(String function, String wkt) {
    Geometry geometry;
    try {
      geometry = Geometries.readWkt(wkt);
    } catch (IllegalArgumentException e) {
      throw ParseFailure.parameterError("invalid WKT '" + wkt + "': " + e.getMessage());
    }
    if (function.equals("st_dwithin") && !(geometry instanceof Point)) {
      throw ParseFailure.planError("only supports POINT geometry: " + wkt);
    }
  }

  /// Parses a quantifier such as `match_any(struct, predicate)` after its opening parenthesis.
  private Operand match(MatchMode mode) {
    String struct = parser.expect(TokenKind.IDENTIFIER, "Identifier");
    expectComma();
    int from = parser.position();
    Expr predicate = LogicalChain.asPredicate(parser.parseElementPredicate(struct));
    if (predicate == null
        || predicate instanceof Expr.Constant
        || predicate instanceof Expr.RandomSample) {
      throw ParseFailure.parameterError(
          "predicate expression in "
              + mode.function()
              + " must be a condition on element-level fields, got: "
              + parser.textSince(from));
    }
    long threshold = mode.hasThreshold() ? threshold(mode) : 0;
    expectClose();
    return new Operand.Condition(new Expr.Match(struct, mode, threshold, predicate));
  }

  private long threshold(MatchMode mode) {
    expectComma();
    String word = parser.expect(TokenKind.IDENTIFIER, "THRESHOLD");
    if (!word.equals("threshold") && !word.equals("THRESHOLD")) {
      throw ParseFailure.planError("mismatched input '" + word + "' expecting THRESHOLD");
    }
    parser.expect(TokenKind.ASSIGN, "'='");
    long threshold =
        Literals.integer(
            parser.expect(TokenKind.INTEGER, "IntegerConstant"), /* negative= */ false);
    if (mode == MatchMode.LEAST && threshold == 0) {
      throw ParseFailure.parameterError("count in MATCH_LEAST must be positive, got: 0");
    }
    return threshold;
  }

  /// Parses a call of a function that is not a keyword. The name has already been consumed.
  Operand namedCall(String name) {
    parser.expect(TokenKind.LPAREN, "'('");
    for (MatchMode mode : MatchMode.values()) {
      if (name.equals(mode.function()) || name.equals(mode.function().toUpperCase(Locale.ROOT))) {
        return match(mode);
      }
    }
    List<Operand> arguments = new ArrayList<>();
    while (parser.peek() != TokenKind.RPAREN) {
      arguments.add(parser.parseOperand());
      if (!parser.accept(TokenKind.COMMA)) {
        break;
      }
    }
    expectClose();
    String function = name.toLowerCase(Locale.ROOT);
    if (function.equals("empty") && arguments.size() == 1) {
      FieldRef field = stringField(arguments.get(0));
      if (field != null) {
        return new Operand.Condition(new Expr.Compare(field, CompareOp.EQ, Value.of("")));
      }
    }
    if (function.equals("starts_with") && arguments.size() == 2) {
      FieldRef field = stringField(arguments.get(0));
      if (field != null
          && arguments.get(1) instanceof Operand.Constant(Value.Text(String prefix), boolean _)) {
        return new Operand.Condition(new Expr.Like(field, LikePattern.startingWith(prefix)));
      }
    }
    if (function.equals(Expr.StringToDouble.FUNCTION)
        && arguments.size() == 1
        && arguments.getFirst() instanceof Operand.Condition(Expr.FieldPredicate predicate)
        && Expr.StringToDouble.appliesTo(predicate)) {
      return new Operand.Condition(new Expr.StringToDouble(predicate));
    }
    String types = arguments.stream().map(FunctionParser::signatureType).collect(joining(", "));
    throw ParseFailure.planError("function " + function + "(" + types + ") not found.");
  }

  private static @Nullable FieldRef stringField(Operand operand) {
    return operand instanceof Operand.Column(FieldRef field)
            && (field.type() == DataType.VARCHAR || field.type() == DataType.STRING)
        ? field
        : null;
  }

  /// Returns an argument's type as spelled in Milvus's error messages: `int64_t`, `float`,
  /// `string`.
  private static String signatureType(Operand operand) {
    String name = operand.typeName();
    return switch (name) {
      case "Int8", "Int16", "Int32", "Int64" -> name.toLowerCase(Locale.ROOT) + "_t";
      case "VarChar", "String" -> "string";
      default -> name.toLowerCase(Locale.ROOT);
    };
  }

  /// Returns whether the tokens at `position` are `name op ISO` or `name ± INTERVAL`.
  boolean isTimestampCompare(TokenBuffer tokens, int position) {
    TokenKind next = tokens.kind(position + 1);
    TokenKind after = tokens.kind(position + 2);
    return after == TokenKind.INTERVAL
        ? next == TokenKind.PLUS || next == TokenKind.MINUS
        : after == TokenKind.ISO && isComparison(next);
  }

  private static boolean isComparison(TokenKind kind) {
    return kind == TokenKind.LT
        || kind == TokenKind.LE
        || kind == TokenKind.GT
        || kind == TokenKind.GE
        || kind == TokenKind.EQ
        || kind == TokenKind.NE;
  }

  /// Parses `field [± INTERVAL '...'] op ISO '...'`.
  Operand timestampFieldFirst() {
    FieldRef field = timestampField();
    TimeShift shift = shift();
    CompareOp op = comparison();
    return timestampCompare(field, shift, op, instant());
  }

  /// Parses `ISO '...' op field [± INTERVAL '...']`.
  Operand timestampLiteralFirst() {
    long instant = instant();
    CompareOp op = comparison().swapped();
    FieldRef field = timestampField();
    return timestampCompare(field, shift(), op, instant);
  }

  private static Operand timestampCompare(
      FieldRef field, @Nullable TimeShift shift, CompareOp op, long instant) {
    return new Operand.Condition(
        shift == null
            ? new Expr.Compare(field, op, Value.of(instant))
            : new Expr.TimestampCompare(field, shift, op, instant));
  }

  private FieldRef timestampField() {
    FieldRef field = parser.parseName();
    if (field.type() != DataType.TIMESTAMPTZ) {
      throw ParseFailure.parameterError(
          "field '" + field.field().name() + "' is not a timestamptz datatype");
    }
    return field;
  }

  private @Nullable TimeShift shift() {
    TokenKind sign = parser.peek();
    if (sign != TokenKind.PLUS && sign != TokenKind.MINUS) {
      return null;
    }
    parser.expect(sign, "'+'");
    parser.expect(TokenKind.INTERVAL, "INTERVAL");
    String text = Literals.string(parser.expect(TokenKind.STRING, "StringLiteral"));
    return TimestampLiterals.shift(text, sign == TokenKind.MINUS);
  }

  private CompareOp comparison() {
    TokenKind kind = parser.peek();
    // For any other token, expecting EQ raises the syntax error.
    parser.expect(isComparison(kind) ? kind : TokenKind.EQ, "a comparison");
    return Parser.compareOp(kind);
  }

  private long instant() {
    parser.expect(TokenKind.ISO, "ISO");
    String text = Literals.string(parser.expect(TokenKind.STRING, "StringLiteral"));
    return TimestampLiterals.instantMicros(text, zone);
  }
}
