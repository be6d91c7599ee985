package io.elanus.engine.expr.tree;

import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.schema.FieldSchema;

/// Builds filter expressions that select rows by primary key.
public final class KeyFilter {
  private KeyFilter() {}

  /// Restricts `filter`, which may be empty. It goes last, as sampling and element filters require.
  public static String and(String keyFilter, String filter) {
    return filter.isEmpty() ? keyFilter : keyFilter + " and (" + filter + ")";
  }

  /// Returns `field > key`, for a `Long` or a `String`.
  public static String after(FieldSchema field, Object key) {
    StringBuilder out = new StringBuilder(field.name()).append(" > ");
    if (key instanceof String text) {
      FilterFormatter.appendQuoted(out, text);
    } else {
      out.append(key);
    }
    return out.toString();
  }

  /// Returns `field in [keys]`, with string keys quoted and escaped.
  public static String expression(FieldSchema field, PrimaryKeys keys) {
    StringBuilder out = new StringBuilder(field.name()).append(" in [");
    switch (keys) {
      case PrimaryKeys.Longs(long[] values) -> {
        for (int i = 0; i < values.length; i++) {
          if (i > 0) {
            out.append(',');
          }
          out.append(values[i]);
        }
      }
      case PrimaryKeys.Strings(String[] values) -> {
        for (int i = 0; i < values.length; i++) {
          if (i > 0) {
            out.append(',');
          }
          FilterFormatter.appendQuoted(out, values[i]);
        }
      }
    }
    return out.append(']').toString();
  }
}
