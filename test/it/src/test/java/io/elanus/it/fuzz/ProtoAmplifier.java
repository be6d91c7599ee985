package io.elanus.it.fuzz;

import com.google.protobuf.ByteString;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.WireFormat;
import io.elanus.wire.proto.common.PlaceholderGroup;
import io.elanus.wire.proto.schema.CollectionSchema;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;
import java.util.Map;
import java.util.function.IntFunction;

/// Makes one part of a request large, at any depth. It works on the serialized form, where it can
/// also produce encodings that no generated builder does, and relies on the rule that the parser
/// merges concatenated messages.
///
/// Not thread-safe.
final class ProtoAmplifier {
  private static final int MAX_DEPTH = 6;

  /// The types of `bytes` fields that hold a message, by field name.
  private static final Map<String, Descriptor> EMBEDDED =
      Map.of(
          "schema", CollectionSchema.getDescriptor(),
          "placeholder_group", PlaceholderGroup.getDescriptor());

  /// The content of a length-delimited field that is not a valid message.
  private static final List<String> MALFORMED = List.of("0a7f", "0c", "00", "0f", "08ff");

  /// Long strings repeat one of these: plain and wide characters, lists, JSON and filters.
  private static final List<String> UNITS =
      List.of("a", "\u20ac", "a ", "a,", "\n", "\"", "[", "{},", "1,", "id > 1 or ");

  private final FuzzValues values;
  private final int sizeBytes;

  /// Creates an amplifier that adds about `sizeBytes` to a request.
  ProtoAmplifier(FuzzValues values, int sizeBytes) {
    this.values = values;
    this.sizeBytes = sizeBytes;
  }

  ByteString amplify(Message request) {
    ByteString prefix =
        values.oneIn(4) ? malformed(request.getDescriptorForType(), 0) : ByteString.EMPTY;
    return prefix.concat(amplify(request, 0));
  }

  /// Returns fields of `type` that end in a malformed `bytes` field, or nothing if the chosen path
  /// has none.
  private ByteString malformed(Descriptor type, int depth) {
    for (FieldDescriptor field : type.getFields()) {
      if (field.getType() == FieldDescriptor.Type.BYTES) {
        return delimited(field.getNumber(), ByteString.fromHex(values.pick(MALFORMED)));
      }
      if (field.getType() == FieldDescriptor.Type.MESSAGE && depth < 2) {
        ByteString inner = malformed(field.getMessageType(), depth + 1);
        if (!inner.isEmpty()) {
          return delimited(field.getNumber(), inner);
        }
      }
    }
    return ByteString.EMPTY;
  }

  private ByteString amplify(Message message, int depth) {
    List<FieldDescriptor> declared = message.getDescriptorForType().getFields();
    if (declared.isEmpty() || values.oneIn(10)) {
      return message.toByteString().concat(unknownFields());
    }
    List<FieldDescriptor> present = List.copyOf(message.getAllFields().keySet());
    FieldDescriptor field = values.pick(present.isEmpty() || values.oneIn(3) ? declared : present);
    return message.toByteString().concat(enlarged(field, example(message, field), depth));
  }

  private Object example(Message message, FieldDescriptor field) {
    if (!field.isRepeated()) {
      return message.getField(field);
    }
    int count = message.getRepeatedFieldCount(field);
    if (count > 0 && !values.oneIn(4)) {
      return message.getRepeatedField(field, values.nextInt(count));
    }
    return field.getJavaType() == FieldDescriptor.JavaType.MESSAGE
        ? DynamicMessage.getDefaultInstance(field.getMessageType())
        : "";
  }

  private ByteString enlarged(FieldDescriptor field, Object example, int depth) {
    int number = field.getNumber();
    boolean repeats = field.isRepeated() ? values.oneIn(2) : values.oneIn(10);
    if (field.getLiteType().isPackable()) {
      // Zeros are valid numbers of any width. Two runs defeat the extraction of vectors.
      ByteString run = delimited(number, ByteString.copyFrom(new byte[sizeBytes / 16 * 8]));
      return repeats ? repeat(_ -> varints(number << 3, 0)) : run.concat(run);
    }
    if (example instanceof Message inner) {
      ByteString element = delimited(number, inner.toByteString());
      return repeats || depth == MAX_DEPTH
          ? repeat(_ -> element)
          : delimited(number, amplify(inner, depth + 1));
    }
    ByteString content =
        example instanceof ByteString bytes ? bytes : ByteString.copyFromUtf8(example.toString());
    if (repeats) {
      boolean distinct = values.oneIn(2);
      return repeat(i ->
          delimited(number, distinct ? content.concat(ByteString.copyFromUtf8("_" + i)) : content));
    }
    Descriptor embedded = EMBEDDED.get(field.getName());
    return delimited(
        number,
        embedded == null ? longString(content) : amplify(parse(embedded, content), depth + 1));
  }

  private static Message parse(Descriptor type, ByteString bytes) {
    try {
      return DynamicMessage.parseFrom(type, bytes);
    } catch (InvalidProtocolBufferException e) {
      return DynamicMessage.getDefaultInstance(type);
    }
  }

  /// Returns a long string, which may be a list of the field's valid `content`.
  private ByteString longString(ByteString content) {
    if (content.isValidUtf8() && values.oneIn(3)) {
      ByteString element =
          content.concat(
              ByteString.copyFromUtf8(values.pick(List.of("", " ", ",", ":", "/", " or "))));
      return element.isEmpty() ? element : repeat(_ -> element);
    }
    String unit = values.pick(UNITS);
    String first = values.pick(List.of("", "[", "{\"a\":[", "\u20ac"));
    return ByteString.copyFromUtf8(first + unit.repeat(sizeBytes / (unit.length() + 2)));
  }

  /// Returns undeclared fields, declared ones with another wire type, or groups.
  private ByteString unknownFields() {
    int number = 1 + values.nextInt(30);
    ByteString start = varints(number << 3 | WireFormat.WIRETYPE_START_GROUP);
    ByteString end = varints(number << 3 | WireFormat.WIRETYPE_END_GROUP);
    return switch (values.nextInt(5)) {
      case 0 -> repeat(i -> varints((1000 + i) << 3, 0));
      case 1 -> repeat(_ -> varints(number << 3, 1000));
      case 2 -> repeat(_ -> delimited(number, ByteString.EMPTY));
      case 3 -> repeat(_ -> start.concat(end));
      default -> repeat(_ -> start).concat(repeat(_ -> end));
    };
  }

  /// Concatenates parts up to the size. Beyond 65,536 parts, they repeat.
  private ByteString repeat(IntFunction<ByteString> part) {
    ByteString.Output out = ByteString.newOutput();
    try {
      for (int i = 0; i < 1 << 16 && out.size() < sizeBytes; i++) {
        part.apply(i).writeTo(out);
      }
      ByteString block = out.toByteString();
      while (out.size() + block.size() <= sizeBytes) {
        block.writeTo(out);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return out.toByteString();
  }

  private static ByteString delimited(int number, ByteString content) {
    return varints(number << 3 | WireFormat.WIRETYPE_LENGTH_DELIMITED, content.size())
        .concat(content);
  }

  private static ByteString varints(int... numbers) {
    byte[] bytes = new byte[5 * numbers.length];
    CodedOutputStream out = CodedOutputStream.newInstance(bytes);
    try {
      for (int number : numbers) {
        out.writeUInt32NoTag(number);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return ByteString.copyFrom(bytes, 0, out.getTotalBytesWritten());
  }
}
