package io.elanus.engine.segment;

import io.elanus.base.id.FieldId;
import io.elanus.base.schema.DataType;
import io.elanus.engine.expr.tree.CompareOp;
import io.elanus.engine.expr.tree.Expr;
import io.elanus.engine.expr.tree.FieldRef;
import io.elanus.engine.expr.tree.Value;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A necessary condition of a filter: the field is null, or its value lies between two bounds. A
/// zone without such a row holds no match.
///
/// Immutable.
sealed interface ZonePredicate {
  FieldId field();

  /// Whether the zone may hold a match.
  boolean mayMatch(ZoneMap zones, int zone);

  record IsNull(FieldId field) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      return zones.nulls(zone) > 0;
    }
  }

  /// A value as [ZoneMap] counts it.
  record Whole(FieldId field, long low, long high) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      long min = zones.minLong(zone);
      long max = zones.maxLong(zone);
      return min <= max && min <= high && max >= low;
    }
  }

  /// One of several values, rising, as [ZoneMap] counts them.
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  record Points(FieldId field, long[] values) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      int at = Arrays.binarySearch(values, zones.minLong(zone));
      int next = at < 0 ? -at - 1 : at;
      return next < values.length && values[next] <= zones.maxLong(zone);
    }
  }

  record Real(FieldId field, double low, double high) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      double min = zones.minDouble(zone);
      double max = zones.maxDouble(zone);
      return min <= max && !(min > high) && !(max < low);
    }
  }

  /// Texts, compared with those of the whole segment.
  @SuppressWarnings("ArrayRecordComponent") // Never compared.
  record Texts(FieldId field, byte @Nullable [] low, byte @Nullable [] high)
      implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      return zones.mayHold(low, high);
    }
  }

  /// The conditions that all rows of a match must meet.
  static List<ZonePredicate> of(Expr expr) {
    List<ZonePredicate> tests = new ArrayList<>();
    for (Expr operand : expr instanceof Expr.And(List<Expr> operands) ? operands : List.of(expr)) {
      switch (operand) {
        case Expr.IsNull e when covers(e.field()) ->
            tests.add(e.negated() ? anyValue(e.field()) : new IsNull(e.field().id()));
        case Expr.Compare e when covers(e.field()) && e.op() != CompareOp.NE -> {
          List<Value> value = List.of(e.value());
          List<Value> lows = e.op().holds(-1) ? List.of() : value;
          addBetween(e.field(), lows, e.op().holds(1) ? List.of() : value, tests);
        }
        case Expr.Range e when covers(e.field()) ->
            addBetween(e.field(), List.of(e.lower()), List.of(e.upper()), tests);
        case Expr.In e when covers(e.field()) && !e.values().isEmpty() -> {
          addBetween(e.field(), e.values(), e.values(), tests);
          addPoints(e, tests);
        }
        default -> {}
      }
    }
    return List.copyOf(tests);
  }

  private static void addBetween(
      FieldRef field, List<Value> lows, List<Value> highs, List<ZonePredicate> to) {
    ZonePredicate test = between(field, lows, highs);
    if (test == null) {
      return;
    }
    if (field.type() == DataType.VARCHAR) {
      Comparator<byte[]> order = Arrays::compareUnsigned;
      to.add(
          new Texts(
              field.id(),
              texts(lows).min(order).orElse(null),
              texts(highs).max(order).orElse(null)));
    }
    to.add(test);
  }

  private static void addPoints(Expr.In in, List<ZonePredicate> to) {
    List<Long> values = in.values().stream().map(ZonePredicate::whole).toList();
    if (!in.field().type().isFloating() && !values.contains(null)) {
      to.add(
          new Points(
              in.field().id(), values.stream().mapToLong(Long::longValue).sorted().toArray()));
    }
  }

  private static Stream<byte[]> texts(List<Value> values) {
    return values.stream()
        .map(value -> ((Value.Text) value).value().getBytes(StandardCharsets.UTF_8));
  }

  private static boolean covers(FieldRef field) {
    return field.path().isEmpty() && ZoneMap.covers(field.type());
  }

  private static ZonePredicate anyValue(FieldRef field) {
    return field.type().isFloating()
        ? new Real(field.id(), Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY)
        : new Whole(field.id(), Long.MIN_VALUE, Long.MAX_VALUE);
  }

  /// From the smallest of `lows` to the largest of `highs`; an empty list is no bound. Null when
  /// the constants are of another kind than the field.
  private static @Nullable ZonePredicate between(
      FieldRef field, List<Value> lows, List<Value> highs) {
    if (field.type().isFloating()) {
      double low = lows.isEmpty() ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
      double high = highs.isEmpty() ? Double.POSITIVE_INFINITY : Double.NEGATIVE_INFINITY;
      // A FLOAT column may compare with the constant rounded or not: both have to be inside.
      boolean narrow = field.type() == DataType.FLOAT;
      for (Value value : lows) {
        double bound = value.asDouble();
        low = Math.min(low, narrow ? Math.min(bound, (float) bound) : bound);
      }
      for (Value value : highs) {
        double bound = value.asDouble();
        high = Math.max(high, narrow ? Math.max(bound, (float) bound) : bound);
      }
      return Double.isNaN(low) || Double.isNaN(high) ? null : new Real(field.id(), low, high);
    }
    long low = lows.isEmpty() ? Long.MIN_VALUE : Long.MAX_VALUE;
    long high = highs.isEmpty() ? Long.MAX_VALUE : Long.MIN_VALUE;
    for (Value value : lows) {
      Long bound = whole(value);
      if (bound == null) {
        return null;
      }
      low = Math.min(low, bound);
    }
    for (Value value : highs) {
      Long bound = whole(value);
      if (bound == null) {
        return null;
      }
      high = Math.max(high, bound);
    }
    return new Whole(field.id(), low, high);
  }

  private static @Nullable Long whole(Value value) {
    return switch (value) {
      case Value.Int(long v) -> v;
      case Value.Bool(boolean v) -> v ? 1L : 0L;
      case Value.Text(String v) -> ZoneMap.head(v.getBytes(StandardCharsets.UTF_8));
      case Value.Real _, Value.ListOf _ -> null;
    };
  }
}
