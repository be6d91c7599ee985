package io.elanus.engine.expr.parse;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.FieldRef;
import java.time.ZoneOffset;
import java.util.List;
import java.util.Map;

/// Resolves field references outside filters: output, group-by and order-by fields.
///
/// Thread-safe.
public final class FieldNames {
  private FieldNames() {}

  /// Resolves a field name, a dynamic key, or a path such as `json["k"]["l"]` or `$meta["k"]`.
  ///
  /// @throws DbException `PARAMETER_INVALID` if the name is malformed or unknown
  public static FieldRef resolve(String name, CollectionSchema schema) {
    String text = name.strip();
    FieldSchema field = schema.field(text);
    if (field != null) {
      return new FieldRef(field);
    }
    try {
      TokenBuffer tokens = Lexer.tokenize(text);
      Parser parser = new Parser(tokens, schema, Map.of(), ZoneOffset.UTC);
      FieldRef found = parser.parseName();
      if (parser.peek() != TokenKind.END) {
        throw ParseFailure.plan("invalid expression: " + text);
      }
      return found;
    } catch (ParseFailure failure) {
      throw DbException.invalid("cannot parse identifier: " + text + ": " + failure.getMessage());
    }
  }

  /// Resolves an output field to a field or a top-level key of the dynamic field.
  ///
  /// @throws DbException `PARAMETER_INVALID` for nested paths, keys of other JSON fields and
  ///   unknown names
  public static FieldRef resolveOutput(String name, CollectionSchema schema) {
    String text = name.strip();
    FieldSchema field = schema.field(text);
    if (field != null) {
      return new FieldRef(field);
    }
    if (schema.dynamicField() == null) {
      throw DbException.invalid("field " + text + " not exist");
    }
    FieldRef found;
    try {
      found = resolve(text, schema);
    } catch (DbException e) {
      throw unreadable(text).causedBy(e);
    }
    List<String> path = found.path();
    if (!found.field().isDynamic() || path.size() != 1) {
      throw unreadable(text);
    }
    return found;
  }

  private static DbException unreadable(String name) {
    return DbException.invalid("parse output field name failed: " + name);
  }
}
