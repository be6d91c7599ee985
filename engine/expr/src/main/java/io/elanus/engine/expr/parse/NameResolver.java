package io.elanus.engine.expr.parse;

import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.StructSchema;
import io.elanus.engine.expr.tree.FieldRef;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Resolves identifiers and paths against a schema. An unknown name is a key of the dynamic field,
/// if the schema has one. Most error messages use Milvus's wording.
///
/// Not thread-safe.
final class NameResolver {
  private final CollectionSchema schema;
  private @Nullable StructSchema currentStruct;

  NameResolver(CollectionSchema schema) {
    this.schema = schema;
  }

  /// Enters the element scope of a struct array. Until [#leaveStruct], only `$[member]` references
  /// are valid.
  void enterStruct(String name) {
    if (currentStruct != null) {
      throw ParseFailure.parameterError(
          "element predicates cannot be nested, already inside a predicate on "
              + currentStruct.name());
    }
    currentStruct = schema.struct(name);
    if (currentStruct == null) {
      throw ParseFailure.parameterError("struct array field " + name + " not exist");
    }
  }

  void leaveStruct() {
    currentStruct = null;
  }

  /// Resolves `$[member]`, a member of the current struct element.
  FieldRef element(String text) {
    String member = text.substring(2, text.length() - 1);
    if (currentStruct == null) {
      throw ParseFailure.parameterError(
          text + " syntax can only be used inside element_filter or match_*");
    }
    FieldSchema field = memberOf(currentStruct.fieldName(member));
    if (field.type() != DataType.ARRAY) {
      throw ParseFailure.parameterError(
          "filter on vector field (" + field.name() + ") is unsupported");
    }
    return FieldRef.ofElement(field);
  }

  /// Resolves `struct[member]`, the array of a member's values, or `struct[0][member]`, one of
  /// them.
  FieldRef member(String text) {
    checkRowScope(text);
    int last = text.lastIndexOf('[');
    int first = text.indexOf('[');
    FieldSchema field = memberOf(text.substring(0, first) + text.substring(last));
    if (first == last) {
      return new FieldRef(field);
    }
    String index = text.substring(first + 1, last - 1);
    if (field.type() != DataType.ARRAY || !index.chars().allMatch(Character::isDigit)) {
      throw ParseFailure.parameterError("invalid struct index field identifier: " + text);
    }
    return new FieldRef(field, List.of(index));
  }

  private FieldSchema memberOf(String name) {
    FieldSchema field = schema.field(name);
    if (field == null) {
      throw ParseFailure.parameterError("struct field not found: " + name);
    }
    return field;
  }

  /// Returns a member field to represent a struct array in null and length checks, or null if
  /// `name` is not a struct array. All members have the same nulls and lengths.
  @Nullable FieldRef ofStruct(String name) {
    StructSchema struct = schema.struct(name);
    if (struct == null) {
      return null;
    }
    checkRowScope(name);
    List<FieldSchema> members = schema.membersOf(struct);
    // Prefer a scalar member, which is cheaper to read than a vector.
    return members.stream()
        .filter(field -> field.type() == DataType.ARRAY)
        .findFirst()
        .or(() -> members.stream().findFirst())
        .map(FieldRef::new)
        .orElseThrow();
  }

  private void checkRowScope(String name) {
    if (currentStruct != null) {
      throw ParseFailure.parameterError(
          "a predicate on elements of "
              + currentStruct.name()
              + " must use element-level fields, got: "
              + name);
    }
  }

  /// Resolves a bare identifier to a key of the dynamic field, or to a field that is not TEXT.
  FieldRef name(String name) {
    FieldRef field = nameOrText(name);
    if (field.type() == DataType.TEXT) {
      throw ParseFailure.parameterError("filter on text field (" + name + ") is not supported yet");
    }
    return field;
  }

  /// Like [#name], but also accepts a TEXT field, which only the text match functions can read.
  FieldRef nameOrText(String name) {
    checkRowScope(name);
    FieldSchema field = fieldOrDynamic(name);
    // If the names differ, `field` is the dynamic field and `name` is a key in it.
    return new FieldRef(field, field.name().equals(name) ? List.of() : List.of(name));
  }

  /// Resolves a [TokenKind#PATH] token.
  FieldRef path(String text) {
    checkRowScope(text);
    int bracket = text.indexOf('[');
    String name = text.substring(0, bracket);
    FieldSchema field = fieldOrDynamic(name);
    if (field.type() != DataType.JSON && field.type() != DataType.ARRAY) {
      throw ParseFailure.parameterError(
          field.type().wireName() + " data type not supported accessed with []");
    }
    List<String> path = new ArrayList<>();
    if (!field.name().equals(name)) {
      path.add(name);
    }
    int offset = bracket;
    while (offset < text.length()) {
      int end = keyEnd(text, offset + 1);
      path.add(key(text, text.substring(offset + 1, end), field));
      offset = end + 1;
    }
    if (field.type() == DataType.ARRAY && path.size() > 1) {
      throw ParseFailure.planError("an array field has one index only: " + text);
    }
    return new FieldRef(field, path);
  }

  private static String key(String identifier, String key, FieldSchema field) {
    if (Character.isDigit(key.charAt(0))) {
      return key;
    }
    String text = Literals.string(key);
    if (text.isEmpty()) {
      throw ParseFailure.parameterError("invalid identifier: " + identifier);
    }
    if (field.type() == DataType.ARRAY) {
      throw ParseFailure.planError("can only access array field with integer index");
    }
    return text;
  }

  /// Returns the offset of the `]` that closes the key starting at `from`.
  private static int keyEnd(String text, int from) {
    int i = from;
    while (text.charAt(i) != '"' && text.charAt(i) != '\'') {
      if (text.charAt(i) == ']') {
        return i;
      }
      i++;
    }
    char quote = text.charAt(i++);
    while (text.charAt(i) != quote) {
      i += text.charAt(i) == '\\' ? 2 : 1;
    }
    return i + 1;
  }

  private FieldSchema fieldOrDynamic(String name) {
    FieldSchema field = schema.field(name);
    if (field == null && schema.struct(name) != null) {
      throw ParseFailure.parameterError(
          "struct array field "
              + name
              + " must be filtered through its members: "
              + name
              + "[..], match_any");
    }
    if (field == null) {
      field = schema.dynamicField();
    }
    if (field == null) {
      throw ParseFailure.parameterError("field " + name + " not exist");
    }
    return field;
  }
}
