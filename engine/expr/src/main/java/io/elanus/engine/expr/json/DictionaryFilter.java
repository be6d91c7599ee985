package io.elanus.engine.expr.json;

import static io.elanus.engine.expr.json.RowResults.NO;
import static io.elanus.engine.expr.json.RowResults.UNDECIDED;
import static io.elanus.engine.expr.json.RowResults.YES;
import static io.elanus.engine.expr.json.Subcolumn.ARRAY;
import static io.elanus.engine.expr.json.Subcolumn.INTEGER;
import static io.elanus.engine.expr.json.Subcolumn.REAL;
import static io.elanus.engine.expr.json.Subcolumn.SIMPLE;
import static io.elanus.engine.expr.json.Subcolumn.STRING;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.elanus.base.work.WorkScope;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.LikePattern;
import io.elanus.engine.expr.tree.NumericOps;
import io.elanus.engine.expr.tree.TextPattern;
import io.elanus.engine.expr.tree.Value;
import java.util.Arrays;
import java.util.function.IntUnaryOperator;
import java.util.function.LongPredicate;

/// Evaluates one of the [JsonPredicates] on the dictionary of a [Subcolumn], by binary search where
/// it can. Codes get the same results as rows; see [RowResults].
///
/// Not thread-safe.
final class DictionaryFilter {
  /// A binary search costs about as much as looking up this many entries in a hash set.
  private static final int ENTRIES_PER_SEARCH = 8;

  /// Parsing a document costs about as much as testing this many entries.
  private static final int ENTRIES_PER_DOCUMENT = 32;

  private final Subcolumn values;
  private final int maxEntries;
  private final byte[] results;

  private DictionaryFilter(Subcolumn values, int wantedRows, boolean initial) {
    this.maxEntries = ENTRIES_PER_DOCUMENT * wantedRows;
    this.values = values;
    this.results = new byte[values.codes()];
    Arrays.fill(results, RowResults.of(initial));
  }

  /// Returns the result for each code. For [JsonPredicates.Contains], it only tells the arrays from
  /// the other values.
  ///
  /// @param wantedRows the number of documents that would be parsed instead; codes stay undecided
  ///   if that is cheaper
  static byte[] evaluate(
      JsonPathReader.ValuePredicate predicate, Subcolumn values, int wantedRows) {
    DictionaryFilter filter = new DictionaryFilter(values, wantedRows, predicate.whenMissing());
    switch (predicate) {
      case JsonPredicates.Compare compare -> filter.compare(compare.op, compare.constant);
      case JsonPredicates.Range range -> {
        filter.compare(range.lower.op, range.lower.constant);
        RowResults.and(filter.results, evaluate(range.upper, values, wantedRows));
      }
      case JsonPredicates.In in -> filter.in(in);
      case JsonPredicates.Matches matches -> filter.match(matches.pattern);
      case JsonPredicates.Exists _ -> {
        Arrays.fill(filter.results, 1, values.codes(), YES);
        filter.test(SIMPLE, value -> value != Subcolumn.EMPTY);
        filter.test(ARRAY, value -> value % 2 == 1);
      }
      case JsonPredicates.Contains contains ->
          filter.fill(ARRAY, contains.areElementTestsExact() ? YES : UNDECIDED);
      case JsonPredicates.Length length -> filter.test(ARRAY, value -> length.test(value / 2));
      case JsonPredicates.Arithmetic arithmetic -> {
        filter.test(INTEGER, arithmetic::testInteger);
        filter.test(
            REAL,
            value -> arithmetic.testReal(Double.longBitsToDouble(Subcolumn.flipNegative(value))));
      }
      case StringToDouble cast -> {
        byte[] plain = evaluate(cast.predicate, values, wantedRows);
        System.arraycopy(plain, 0, filter.results, 0, plain.length);
        filter.castStrings(cast);
      }
      default -> Arrays.fill(filter.results, UNDECIDED);
    }
    return filter.results;
  }

  private void fill(int kind, byte result) {
    Arrays.fill(results, values.start(kind), values.end(kind), result);
  }

  private void test(int kind, LongPredicate predicate) {
    for (int code = values.start(kind); code < values.end(kind); code++) {
      results[code] = RowResults.of(predicate.test(values.value(kind, code)));
    }
  }

  /// Sets the results of the values that can be compared with `constant`. For `==`, it sets no
  /// result to [RowResults#NO], so several calls evaluate `in`.
  private void compare(CompareOp op, Value constant) {
    switch (constant) {
      case Value.Bool(boolean expected) -> {
        for (int code = values.start(SIMPLE); code < values.end(SIMPLE); code++) {
          long value = values.value(SIMPLE, code);
          if (value >= Subcolumn.FALSE) {
            set(
                op,
                code,
                RowResults.of(op.holds(Boolean.compare(value == Subcolumn.TRUE, expected))));
          }
        }
      }
      case Value.Int(long expected) -> {
        compare(op, INTEGER, code -> Long.compare(values.value(INTEGER, code), expected));
        compare(op, REAL, code -> -NumericOps.compare(expected, values.real(code)));
      }
      case Value.Real(double expected) when !Double.isNaN(expected) -> {
        compare(op, INTEGER, code -> NumericOps.compare(values.value(INTEGER, code), expected));
        // Adding zero makes -0.0 equal to 0.0.
        compare(op, REAL, code -> Double.compare(values.real(code) + 0.0, expected + 0.0));
      }
      case Value.Real _ -> {} // NaN compares like a value of another type.
      case Value.Text(String expected) -> compareStrings(op, expected);
      case Value.ListOf _ -> fill(ARRAY, UNDECIDED);
    }
  }

  private void set(CompareOp op, int code, byte result) {
    results[code] = op == CompareOp.EQ ? (byte) (results[code] | result) : result;
  }

  private void compare(CompareOp op, int kind, IntUnaryOperator order) {
    Codes equal = compareUnequal(op, kind, order);
    Arrays.fill(results, equal.from, equal.to, RowResults.of(op.holds(0)));
  }

  private record Codes(int from, int to) {}

  /// Sets the results of the codes for which `order` is not 0, and returns the others.
  private Codes compareUnequal(CompareOp op, int kind, IntUnaryOperator order) {
    int end = values.end(kind);
    int from = Subcolumn.search(values.start(kind), end, code -> order.applyAsInt(code) >= 0);
    int to =
        from == end || order.applyAsInt(from) > 0
            ? from
            : Subcolumn.search(from + 1, end, code -> order.applyAsInt(code) > 0);
    if (op != CompareOp.EQ) {
      Arrays.fill(results, values.start(kind), from, RowResults.of(op.holds(-1)));
      Arrays.fill(results, to, end, RowResults.of(op.holds(1)));
    }
    return new Codes(from, to);
  }

  private void compareStrings(CompareOp op, String expected) {
    byte[] utf8 = SubcolumnWriter.encode(expected);
    if (utf8 == null) {
      fill(STRING, UNDECIDED);
    } else if (utf8.length < values.stringLimit()) {
      compare(op, STRING, code -> order(code, utf8, Integer.MAX_VALUE));
    } else {
      Codes tied = compareUnequal(op, STRING, code -> order(code, utf8, values.stringLimit()));
      boolean isEquality = op == CompareOp.EQ || op == CompareOp.NE;
      for (int code = tied.from; code < tied.to; code++) {
        if (!isEquality || values.hashOfTruncated(code) == expected.hashCode()) {
          set(op, code, UNDECIDED);
        }
      }
    }
  }

  /// Compares at most `limit` leading bytes of a stored string and of `other`.
  private int order(int code, byte[] other, int limit) {
    int length = Math.min(values.loadString(code), limit);
    return Arrays.compareUnsigned(
        values.text(), 0, length, other, 0, Math.min(other.length, limit));
  }

  private void in(JsonPredicates.In in) {
    if (Math.min(values.codes(), ENTRIES_PER_SEARCH * in.values.size()) > maxEntries) {
      Arrays.fill(results, 1, values.codes(), UNDECIDED);
      return;
    }
    if (in.values.size() <= values.codes() / ENTRIES_PER_SEARCH) {
      in.values.forEach(constant -> compare(CompareOp.EQ, constant));
      return;
    }
    JsonEquality.ConstantSet set = in.set;
    test(SIMPLE, value -> value >= Subcolumn.FALSE && set.contains(value == Subcolumn.TRUE));
    fill(ARRAY, set.hasLists() ? UNDECIDED : NO);
    test(INTEGER, set::contains);
    for (int code = values.start(REAL); code < values.end(REAL); code++) {
      results[code] =
          RowResults.of(set.contains(JsonEquality.ConstantSet.realKey(values.real(code))));
    }
    for (int code = values.start(STRING); code < values.end(STRING); code++) {
      int length = values.loadString(code);
      if (length < values.stringLimit()) {
        results[code] = RowResults.of(set.contains(new String(values.text(), 0, length, UTF_8)));
      } else if (set.hasStringWithHash(values.hashOfTruncated(code))) {
        results[code] = UNDECIDED;
      }
    }
  }

  private void castStrings(StringToDouble cast) {
    fill(STRING, UNDECIDED);
    if (values.end(STRING) - values.start(STRING) > maxEntries) {
      return;
    }
    for (int code = values.start(STRING); code < values.end(STRING); code++) {
      int length = values.loadString(code);
      if (length < values.stringLimit()) {
        results[code] = RowResults.of(cast.test(new String(values.text(), 0, length, UTF_8)));
      }
    }
  }

  private void match(TextPattern pattern) {
    fill(STRING, NO);
    byte[] prefix = pattern instanceof LikePattern like ? like.prefix() : new byte[0];
    int compared = Math.min(prefix.length, values.stringLimit());
    Codes candidates = compareUnequal(CompareOp.EQ, STRING, code -> order(code, prefix, compared));
    if (compared == prefix.length
        && pattern.equals(LikePattern.startingWith(new String(prefix, UTF_8)))) {
      Arrays.fill(results, candidates.from, candidates.to, YES);
      return;
    }
    if (candidates.to - candidates.from > maxEntries) {
      Arrays.fill(results, candidates.from, candidates.to, UNDECIDED);
      return;
    }
    for (int code = candidates.from; code < candidates.to; code++) {
      WorkScope.checkCancelled();
      int length = values.loadString(code);
      results[code] =
          length < values.stringLimit()
              ? RowResults.of(pattern.matches(values.text(), 0, length))
              : UNDECIDED;
    }
  }
}
