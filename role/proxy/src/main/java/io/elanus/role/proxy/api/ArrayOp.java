package io.elanus.role.proxy.api;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.schema.DataType;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// What an upsert does with the stored array of a row, other than replace it.
public enum ArrayOp {
  /// The given elements follow the stored ones.
  APPEND,
  /// Every stored element that equals a given one goes.
  REMOVE;

  /// What an upsert asks for, a pair of field and operation each time, as the contract names it;
  /// `REPLACE` is what it does anyway. Refuses a field that is named twice, or not at all.
  public static Map<String, ArrayOp> byField(List<Map.Entry<String, String>> asked) {
    Map<String, ArrayOp> ops = new TreeMap<>();
    Set<String> named = new HashSet<>();
    for (Map.Entry<String, String> one : asked) {
      String field = one.getKey();
      if (field.isEmpty()) {
        throw DbException.of(
            ErrorCode.PARAMETER_MISSING, "FieldPartialUpdateOp.field_name is required");
      }
      if (!named.add(field)) {
        throw DbException.invalid("duplicate partial-update op for field \"" + field + "\"");
      }
      switch (one.getValue()) {
        case "REPLACE" -> {}
        case "ARRAY_APPEND" -> ops.put(field, APPEND);
        case "ARRAY_REMOVE" -> ops.put(field, REMOVE);
        default -> throw DbException.invalid("unsupported partial update op: " + one.getValue());
      }
    }
    return ops;
  }

  /// The new array, of [ArrayRows]' bytes as both others.
  public byte[] apply(DataType element, byte[] stored, byte[] given) {
    ArrayRows.Writer out = new ArrayRows.Writer(element);
    List<ByteBuffer> others = ArrayRows.elements(element, given);
    Set<ByteBuffer> gone = this == REMOVE ? new HashSet<>(others) : Set.of();
    for (ByteBuffer one : ArrayRows.elements(element, stored)) {
      if (!gone.contains(one)) {
        out.add(one);
      }
    }
    if (this == APPEND) {
      others.forEach(out::add);
    }
    return out.finish();
  }
}
