package io.elanus.engine.expr.parse;

import io.elanus.base.error.DbException;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.FieldSchema;
import io.elanus.engine.expr.tree.FieldRef;
import java.time.ZoneOffset;
import java.util.Map;

/// Resolves field references outside filters: group-by fields, order-by fields and the paths of
/// JSON indexes.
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
        throw ParseFailure.planError("invalid expression: " + text);
      }
      return found;
    } catch (ParseFailure failure) {
      throw DbException.invalid("cannot parse identifier: " + text + ": " + failure.getMessage());
    }
  }
}
