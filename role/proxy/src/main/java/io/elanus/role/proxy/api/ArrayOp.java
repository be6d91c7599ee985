package io.elanus.role.proxy.api;

import io.elanus.base.column.ArrayRows;
import io.elanus.base.error.DbException;
import io.elanus.base.schema.DataType;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/// An operation with which a partial upsert modifies a stored array instead of replacing it.
public enum ArrayOp {
  /// Appends the supplied elements to the stored ones.
  APPEND,
  /// Removes every stored element that equals a supplied one.
  REMOVE;

  /// Parses the per-field operations of an upsert.
  ///
  /// @param requested pairs of a field name and `REPLACE`, `ARRAY_APPEND` or `ARRAY_REMOVE`
  /// @return the operations by field name, without `REPLACE`, which is the default
  /// @throws DbException PARAMETER_MISSING for an empty field name, PARAMETER_INVALID for a
  ///   duplicate field or an unknown operation
  public static Map<String, ArrayOp> byField(List<Map.Entry<String, String>> requested) {
    Map<String, ArrayOp> ops = new TreeMap<>();
    Set<String> seenFields = new HashSet<>();
    for (Map.Entry<String, String> entry : requested) {
      String field = entry.getKey();
      if (field.isEmpty()) {
        throw DbException.missing("FieldPartialUpdateOp.field_name is required");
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

  /// Applies the operation. Both arrays and the result are in the encoding of [ArrayRows].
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
