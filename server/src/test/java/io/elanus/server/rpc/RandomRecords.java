package io.elanus.server.rpc;

import io.elanus.base.column.Column;
import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.id.FieldId;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.ChangeSet;
import io.elanus.wire.message.Message;
import io.elanus.wire.message.MessageHeader;
import io.elanus.wire.message.WalMessage;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Array;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Generates records with random component values. [#describe] converts them to strings for
/// comparison, because many contain arrays, which `equals` compares by identity.
///
/// Not thread-safe.
final class RandomRecords {
  private static final List<String> STRINGS =
      List.of("", "plain", "quote \" slash \\ line\n", "žluťoučký 千 🐎", "a_7v0", "100%");
  private static final float[] FLOATS = {
    0f,
    -0f,
    1.5f,
    -2.25e-30f,
    Float.MIN_VALUE,
    Float.MAX_VALUE,
    Float.NaN,
    Float.POSITIVE_INFINITY,
    Float.NEGATIVE_INFINITY
  };

  private final Rng rng;

  RandomRecords(long seed) {
    rng = new Rng(seed);
  }

  /// Returns one sample of a record type, or one of each subtype of a sealed type.
  List<Object> generateEachSubtype(Class<?> type) {
    if (!type.isSealed()) {
      return List.of(generate(type));
    }
    List<Object> samples = new ArrayList<>();
    for (Class<?> member : subtypes(type)) {
      samples.add(generate(member));
    }
    return samples;
  }

  /// Returns a random value of `type`.
  Object generate(Type type) {
    if (type instanceof ParameterizedType generic) {
      Type[] arguments = generic.getActualTypeArguments();
      if (generic.getRawType() == ChangeSet.class) {
        List<String> dropped = list(String.class).stream().map(String::valueOf).toList();
        return new ChangeSet<>(list(arguments[0]), dropped);
      }
      return generic.getRawType() == List.class ? list(arguments[0]) : map(arguments);
    }
    Class<?> raw = (Class<?>) type;
    if (raw == ColumnBatch.class) {
      return rows();
    }
    if (raw == Column.class) {
      return Objects.requireNonNull(rows().column(new FieldId(100 + rng.nextInt(3))));
    }
    if (raw == WalMessage.class) {
      List<Class<?>> subtypes = subtypes(Message.class);
      return message(subtypes.get(rng.nextInt(subtypes.size())));
    }
    if (raw == ModelId.class) {
      return new ModelId("a/model", "%064x".formatted(rng.nextLong()), "commit");
    }
    if (raw == HybridTs.class) {
      return new HybridTs(rng.nextLong());
    }
    if (raw.isSealed()) {
      Class<?>[] members = raw.getPermittedSubclasses();
      return generate(members[rng.nextInt(members.length)]);
    }
    if (raw.isRecord()) {
      return record(raw);
    }
    if (raw.isArray()) {
      Object array = Array.newInstance(raw.getComponentType(), rng.nextInt(4));
      for (int i = 0; i < Array.getLength(array); i++) {
        Array.set(array, i, generate(raw.getComponentType()));
      }
      return array;
    }
    return simple(raw);
  }

  private Object simple(Class<?> type) {
    if (type == long.class || type == Long.class) {
      return rng.nextLong() >>> 1;
    } else if (type == int.class || type == Integer.class) {
      return rng.nextInt(Integer.MAX_VALUE);
    } else if (type == byte.class) {
      return (byte) rng.nextInt(Integer.MAX_VALUE);
    } else if (type == boolean.class || type == Boolean.class) {
      return rng.nextInt(2) == 0;
    } else if (type == float.class) {
      return FLOATS[rng.nextInt(FLOATS.length)];
    } else if (type == double.class) {
      return (double) FLOATS[rng.nextInt(FLOATS.length)] * 1.1;
    } else if (type == String.class) {
      return STRINGS.get(rng.nextInt(STRINGS.size()));
    } else if (type.isEnum()) {
      return type.getEnumConstants()[rng.nextInt(type.getEnumConstants().length)];
    }
    throw new IllegalArgumentException("no generator for " + type + "; add one to this class");
  }

  private Object record(Class<?> type) {
    RecordComponent[] components = type.getRecordComponents();
    Class<?>[] types = new Class<?>[components.length];
    @Nullable Object[] values = new @Nullable Object[components.length];
    for (int i = 0; i < components.length; i++) {
      types[i] = components[i].getType();
      AnnotatedElement annotations = components[i].getAnnotatedType();
      boolean absent = annotations.isAnnotationPresent(Nullable.class) && rng.nextInt(3) == 0;
      values[i] = absent ? null : generate(components[i].getGenericType());
    }
    try {
      var constructor = type.getDeclaredConstructor(types);
      constructor.setAccessible(true);
      return constructor.newInstance(values);
    } catch (NoSuchMethodException
        | InstantiationException
        | IllegalAccessException
        | InvocationTargetException e) {
      throw new IllegalStateException(type + " can't be made", e);
    }
  }

  /// Returns the concrete subtypes of a sealed type, recursively.
  private static List<Class<?>> subtypes(Class<?> sealedType) {
    List<Class<?>> out = new ArrayList<>();
    for (Class<?> member : sealedType.getPermittedSubclasses()) {
      if (member.isSealed()) {
        out.addAll(subtypes(member));
      } else {
        out.add(member);
      }
    }
    return out;
  }

  private WalMessage message(Class<?> body) {
    return new WalMessage((MessageHeader) generate(MessageHeader.class), (Message) generate(body));
  }

  /// Returns up to three random elements or, for WAL messages, one of every type.
  private List<Object> list(Type elementType) {
    List<Object> out = new ArrayList<>();
    if (elementType == WalMessage.class) {
      subtypes(Message.class).forEach(body -> out.add(message(body)));
      return out;
    }
    int size = rng.nextInt(4);
    for (int i = 0; i < size; i++) {
      out.add(generate(elementType));
    }
    return out;
  }

  private Map<Object, Object> map(Type[] arguments) {
    Map<Object, Object> out = new TreeMap<>();
    for (int i = rng.nextInt(4); i > 0; i--) {
      out.put(generate(arguments[0]), generate(arguments[1]));
    }
    return out;
  }

  /// Returns three rows with the fields 100 (INT64), 101 (nullable VARCHAR) and 102 (FLOAT_VECTOR).
  private ColumnBatch rows() {
    ColumnBuilder numbers = new ColumnBuilder(DataType.INT64, 0, 3);
    ColumnBuilder strings = new ColumnBuilder(DataType.VARCHAR, 0, 3);
    ColumnBuilder vectors = new ColumnBuilder(DataType.FLOAT_VECTOR, 2, 3);
    for (int i = 0; i < 3; i++) {
      numbers.addInteger(rng.nextLong());
      if (rng.nextInt(2) == 0) {
        strings.addNull();
      } else {
        strings.addString(STRINGS.get(rng.nextInt(STRINGS.size())));
      }
      vectors.addFloatVector(new float[] {(float) simple(float.class), i}, 0);
    }
    return new ColumnBatch(
        3,
        Map.of(
            new FieldId(100), numbers.build(),
            new FieldId(101), strings.build(),
            new FieldId(102), vectors.build()));
  }

  /// Returns a deep string representation that is equal exactly for equal values.
  static String describe(@Nullable Object value) {
    StringBuilder out = new StringBuilder();
    describe(value, out);
    return out.toString();
  }

  private static void describe(@Nullable Object value, StringBuilder out) {
    switch (value) {
      case null -> out.append("null");
      case Column column -> describeColumn(column, out);
      case WalMessage message -> {
        describe(message.header(), out);
        describe(message.body(), out.append("\n: "));
      }
      case Record row -> {
        out.append(row.getClass().getName());
        for (RecordComponent component : row.getClass().getRecordComponents()) {
          out.append("\n.").append(component.getName()).append('=');
          describe(read(row, component), out);
        }
      }
      case List<?> list -> {
        out.append("list of ").append(list.size());
        list.forEach(item -> describe(item, out.append("\n- ")));
      }
      case Map<?, ?> map ->
          map.forEach((key, item) -> {
            describe(key, out.append("\n- "));
            describe(item, out.append(" -> "));
          });
      default -> {
        if (value.getClass().isArray()) {
          for (int i = 0; i < Array.getLength(value); i++) {
            describe(Array.get(value, i), out.append("\n- "));
          }
        } else {
          out.append(value);
        }
      }
    }
  }

  private static void describeColumn(Column column, StringBuilder out) {
    out.append(column.type()).append('/').append(column.dim());
    for (int row = 0; row < column.rows(); row++) {
      out.append('|');
      if (column.isNull(row)) {
        out.append("null");
      } else if (column.type().isVariableWidth()) {
        out.append(column.stringAt(row));
      } else if (column.type().isVector()) {
        describe(column.floatVectorAt(row), out);
      } else {
        out.append(column.integerAt(row));
      }
    }
  }

  private static Object read(Record row, RecordComponent component) {
    try {
      var accessor = component.getAccessor();
      accessor.setAccessible(true);
      return accessor.invoke(row);
    } catch (IllegalAccessException | InvocationTargetException e) {
      throw new IllegalStateException(component + " can't be read", e);
    }
  }
}
