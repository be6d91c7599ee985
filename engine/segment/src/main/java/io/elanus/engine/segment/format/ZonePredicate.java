package io.elanus.engine.segment.format;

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

/// A necessary condition of a filter that can be tested against a [ZoneMap]. A zone that fails it
/// contains no matching row.
///
/// Immutable.
public sealed interface ZonePredicate {
  /// Returns the field whose zone map is tested.
  FieldId field();

  /// Returns whether the zone may contain a matching row.
  boolean mayMatch(ZoneMap zones, int zone);

  /// Requires a null value.
  record IsNull(FieldId field) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      return zones.nulls(zone) > 0;
    }
  }

  /// Requires a value in `[low, high]`, in the `long` encoding of [ZoneMap].
  record LongRange(FieldId field, long low, long high) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      long min = zones.minLong(zone);
      long max = zones.maxLong(zone);
      // A minimum above the maximum marks a zone with only nulls.
      return min <= max && min <= high && max >= low;
    }
  }

  /// Requires one of the ascending `values`, in the `long` encoding of [ZoneMap].
  @SuppressWarnings("ArrayRecordComponent") // Instances are never compared.
  record LongSet(FieldId field, long[] values) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      int position = Arrays.binarySearch(values, zones.minLong(zone));
      int next = position < 0 ? -position - 1 : position;
      return next < values.length && values[next] <= zones.maxLong(zone);
    }
  }

  /// Requires a floating-point value in `[low, high]`.
  record DoubleRange(FieldId field, double low, double high) implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      double min = zones.minDouble(zone);
      double max = zones.maxDouble(zone);
      return min <= max && !(min > high) && !(max < low);
    }
  }

  /// Requires a string in `[low, high]`. Most columns have such bounds only for the whole segment.
  @SuppressWarnings("ArrayRecordComponent") // Instances are never compared.
  record StringRange(FieldId field, byte @Nullable [] low, byte @Nullable [] high)
      implements ZonePredicate {
    @Override
    public boolean mayMatch(ZoneMap zones, int zone) {
      return zones.mayOverlap(zone, low, high);
    }
  }

  /// Derives zone predicates from a top-level conjunct of a filter. A comparison has no lower bound
  /// if it accepts smaller values (`holds(-1)`), and no upper bound if it accepts larger ones.
  static List<ZonePredicate> of(Expr conjunct) {
    List<ZonePredicate> predicates = new ArrayList<>();
    switch (conjunct) {
      case Expr.IsNull e when hasZoneMap(e.field()) ->
          predicates.add(e.negated() ? notNull(e.field()) : new IsNull(e.field().id()));
      case Expr.Compare e when hasZoneMap(e.field()) && e.op() != CompareOp.NE -> {
        List<Value> value = List.of(e.value());
        List<Value> lows = e.op().holds(-1) ? List.of() : value;
        addBetween(e.field(), lows, e.op().holds(1) ? List.of() : value, predicates);
      }
      case Expr.Range e when hasZoneMap(e.field()) ->
          addBetween(e.field(), List.of(e.lower()), List.of(e.upper()), predicates);
      case Expr.In e when hasZoneMap(e.field()) && !e.values().isEmpty() -> {
        addBetween(e.field(), e.values(), e.values(), predicates);
        addLongSet(e, predicates);
      }
      case Expr.Like e when hasZoneMap(e.field()) && e.pattern().prefix().length > 0 ->
          addPrefix(e.field().id(), e.pattern().prefix(), predicates);
      default -> {}
    }
    return List.copyOf(predicates);
  }

  /// Adds the range predicates for a field. Bounds are always inclusive, which for a strict
  /// comparison merely prunes less.
  private static void addBetween(
      FieldRef field, List<Value> lows, List<Value> highs, List<ZonePredicate> to) {
    ZonePredicate predicate = between(field, lows, highs);
    if (predicate == null) {
      return;
    }
    if (field.type() == DataType.VARCHAR) {
      Comparator<byte[]> order = Arrays::compareUnsigned;
      to.add(
          new StringRange(
              field.id(),
              utf8Values(lows).min(order).orElse(null),
              utf8Values(highs).max(order).orElse(null)));
    }
    to.add(predicate);
  }

  private static void addPrefix(FieldId field, byte[] prefix, List<ZonePredicate> to) {
    byte[] high = Arrays.copyOf(prefix, ZoneMap.MAX_BOUND_BYTES);
    Arrays.fill(high, Math.min(prefix.length, high.length), high.length, (byte) 0xff);
    to.add(new StringRange(field, prefix, high));
    to.add(new LongRange(field, ZoneMap.prefixKey(prefix), ZoneMap.prefixKey(high)));
  }

  private static void addLongSet(Expr.In in, List<ZonePredicate> to) {
    List<Long> values = in.values().stream().map(ZonePredicate::toLongKey).toList();
    if (!in.field().type().isFloating() && !values.contains(null)) {
      to.add(
          new LongSet(
              in.field().id(), values.stream().mapToLong(Long::longValue).sorted().toArray()));
    }
  }

  private static Stream<byte[]> utf8Values(List<Value> values) {
    return values.stream()
        .map(value -> ((Value.Text) value).value().getBytes(StandardCharsets.UTF_8));
  }

  private static boolean hasZoneMap(FieldRef field) {
    return field.path().isEmpty() && ZoneMap.supports(field.type());
  }

  private static ZonePredicate notNull(FieldRef field) {
    return field.type().isFloating()
        ? new DoubleRange(field.id(), Double.NEGATIVE_INFINITY, Double.POSITIVE_INFINITY)
        : new LongRange(field.id(), Long.MIN_VALUE, Long.MAX_VALUE);
  }

  /// Returns the range from the minimum of `lows` to the maximum of `highs`; an empty list means
  /// unbounded. Returns null if a constant has no representation in the field's zone map.
  private static @Nullable ZonePredicate between(
      FieldRef field, List<Value> lows, List<Value> highs) {
    if (field.type().isFloating()) {
      double low = lows.isEmpty() ? Double.NEGATIVE_INFINITY : Double.POSITIVE_INFINITY;
      double high = highs.isEmpty() ? Double.POSITIVE_INFINITY : Double.NEGATIVE_INFINITY;
      // A FLOAT comparison may round the constant, so the range must include both forms.
      boolean narrow = field.type() == DataType.FLOAT;
      for (Value value : lows) {
        double bound = value.asDouble();
        low = Math.min(low, narrow ? Math.min(bound, (float) bound) : bound);
      }
      for (Value value : highs) {
        double bound = value.asDouble();
        high = Math.max(high, narrow ? Math.max(bound, (float) bound) : bound);
      }
      return Double.isNaN(low) || Double.isNaN(high)
          ? null
          : new DoubleRange(field.id(), low, high);
    }
    long low = lows.isEmpty() ? Long.MIN_VALUE : Long.MAX_VALUE;
    long high = highs.isEmpty() ? Long.MAX_VALUE : Long.MIN_VALUE;
    for (Value value : lows) {
      Long bound = toLongKey(value);
      if (bound == null) {
        return null;
      }
      low = Math.min(low, bound);
    }
    for (Value value : highs) {
      Long bound = toLongKey(value);
      if (bound == null) {
        return null;
      }
      high = Math.max(high, bound);
    }
    return new LongRange(field.id(), low, high);
  }

  private static @Nullable Long toLongKey(Value value) {
    return switch (value) {
      case Value.Int(long v) -> v;
      case Value.Bool(boolean v) -> v ? 1L : 0L;
      case Value.Text(String v) -> ZoneMap.prefixKey(v.getBytes(StandardCharsets.UTF_8));
      case Value.Real _, Value.ListOf _ -> null;
    };
  }
}
