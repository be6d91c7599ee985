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
  public static Map<String, ArrayOp> byField(List<Map.Entry<String, String>> requested) {
    Map<String, ArrayOp> ops = new TreeMap<>();
    Set<String> seenFields = new HashSet<>();
    for (Map.Entry<String, String> entry : requested) {
      String field = entry.getKey();
      if (field.isEmpty()) {
        throw DbException.of(
            ErrorCode.PARAMETER_MISSING, "FieldPartialUpdateOp.field_name is required");
      }
      if (!seenFields.add(field)) {
        throw DbException.invalid("duplicate partial-update op for field \"" + field + "\"");
      }
      switch (entry.getValue()) {
        case "REPLACE" -> {}
        case "ARRAY_APPEND" -> ops.put(field, APPEND);
        case "ARRAY_REMOVE" -> ops.put(field, REMOVE);
        default -> throw DbException.invalid("unsupported partial update op: " + entry.getValue());
      }
    }
    return ops;
  }

  /// The new array, of [io.elanus.base.column.ArrayRows]' bytes as both others.
  public byte[] apply(DataType element, byte[] stored, byte[] operand) {
    ArrayRows.Writer out = new ArrayRows.Writer(element);
    List<ByteBuffer> operands = ArrayRows.elements(element, operand);
    Set<ByteBuffer> removed = this == REMOVE ? new HashSet<>(operands) : Set.of();
    for (ByteBuffer entry : ArrayRows.elements(element, stored)) {
      if (!removed.contains(entry)) {
        out.add(entry);
      }
    }
    if (this == APPEND) {
      operands.forEach(out::add);
    }
    return out.finish();
  }
}
