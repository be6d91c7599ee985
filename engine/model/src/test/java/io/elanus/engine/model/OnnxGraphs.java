package io.elanus.engine.model;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;

/// Encodes faulty ONNX models. The numbers are the fields of `onnx.proto`.
final class OnnxGraphs {
  private static final int FLOAT = 1;
  private static final int INT64 = 7;
  private static final int BOOL = 9;

  /// Four rows of two zeros.
  private static final byte[] TABLE =
      field(
          5,
          number(1, 4),
          number(1, 2),
          number(2, FLOAT),
          text(8, "table"),
          field(9, new byte[32]));

  private OnnxGraphs() {}

  /// Returns a model that repeats the embeddings of its input `copies` times.
  static byte[] expanding(long copies) {
    byte[] shape =
        field(
            5,
            number(1, 4),
            number(2, INT64),
            text(8, "shape"),
            number(7, copies),
            number(7, 1),
            number(7, 1),
            number(7, 1));
    return model(
        TABLE,
        shape,
        node("Gather", "rows", "table", "input_ids"),
        node("Expand", "out", "rows", "shape"));
  }

  /// Returns a model with a loop whose condition stays true.
  static byte[] looping() {
    byte[] body =
        field(
            6,
            text(2, "body"),
            node("Identity", "go2", "go"),
            node("Identity", "v2", "v"),
            scalar(11, "i", INT64),
            scalar(11, "go", BOOL),
            value(11, "v", FLOAT),
            scalar(12, "go2", BOOL),
            value(12, "v2", FLOAT));
    byte[] loop =
        field(
            1,
            text(1, ""),
            text(1, ""),
            text(1, "rows"),
            text(2, "out"),
            text(4, "Loop"),
            field(5, text(1, "body"), body, number(20, 5)));
    return model(TABLE, node("Gather", "rows", "table", "input_ids"), loop);
  }

  /// Returns a model that divides zero by zero.
  static byte[] notANumber() {
    return model(
        TABLE, node("Gather", "rows", "table", "input_ids"), node("Div", "out", "rows", "rows"));
  }

  /// Returns a model whose table is the first 32 bytes of the file `location`.
  static byte[] external(String location) {
    byte[] table =
        field(
            5,
            number(1, 4),
            number(1, 2),
            number(2, FLOAT),
            text(8, "table"),
            field(13, text(1, "location"), text(2, location)),
            number(14, 1));
    return model(table, node("Gather", "out", "table", "input_ids"));
  }

  private static byte[] model(byte[]... parts) {
    byte[] graph =
        field(
            7, concat(parts), text(2, "g"), value(11, "input_ids", INT64), value(12, "out", FLOAT));
    return concat(number(1, 8), field(8, number(2, 13)), graph);
  }

  private static byte[] node(String operator, String output, String... inputs) {
    byte[] node = concat(text(2, output), text(4, operator));
    for (String input : inputs) {
      node = concat(node, text(1, input));
    }
    return field(1, node);
  }

  private static byte[] value(int field, String name, int type) {
    return field(field, text(1, name), field(2, field(1, number(1, type))));
  }

  private static byte[] scalar(int field, String name, int type) {
    return field(field, text(1, name), field(2, field(1, number(1, type), field(2))));
  }

  private static byte[] text(int field, String value) {
    return field(field, value.getBytes(StandardCharsets.UTF_8));
  }

  private static byte[] number(int field, long value) {
    return concat(varint(field << 3), varint(value));
  }

  private static byte[] field(int field, byte[]... parts) {
    byte[] content = concat(parts);
    return concat(varint(field << 3 | 2), varint(content.length), content);
  }

  private static byte[] varint(long value) {
    return value < 128
        ? new byte[] {(byte) value}
        : concat(new byte[] {(byte) (value | 128)}, varint(value >> 7));
  }

  private static byte[] concat(byte[]... parts) {
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      out.writeBytes(part);
    }
    return out.toByteArray();
  }
}
