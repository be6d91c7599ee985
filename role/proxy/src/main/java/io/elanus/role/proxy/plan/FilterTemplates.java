package io.elanus.role.proxy.plan;

import io.elanus.engine.expr.tree.FilterFormatter;
import io.elanus.engine.expr.tree.Value;
import io.elanus.role.proxy.api.TemplateArgument;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Converts the arguments of `{name}` placeholders for the parser, and substitutes them into the
/// expression that is sent to the shards.
final class FilterTemplates {
  private FilterTemplates() {}

  static Map<String, Value> values(Map<String, TemplateArgument> templates) {
    if (templates.isEmpty()) {
      return Map.of();
    }
    Map<String, Value> values = new TreeMap<>();
    templates.forEach((name, argument) -> values.put(name, value(argument)));
    return values;
  }

  private static Value value(TemplateArgument argument) {
    return switch (argument) {
      case TemplateArgument.Bool(boolean v) -> Value.of(v);
      case TemplateArgument.Int64(long v) -> Value.of(v);
      case TemplateArgument.Float64(double v) -> Value.of(v);
      case TemplateArgument.Text(String v) -> Value.of(v);
      case TemplateArgument.ListOf(List<TemplateArgument> list) ->
          Value.of(list.stream().map(FilterTemplates::value).toList());
    };
  }

  /// Replaces every placeholder outside string literals with its value. The filter must already
  /// have been parsed, which guarantees that every placeholder has one.
  static String substitute(String filter, Map<String, Value> values) {
    StringBuilder out = new StringBuilder(filter.length() + 64);
    int i = 0;
    while (i < filter.length()) {
      char c = filter.charAt(i);
      if (c == '"' || c == '\'') {
        int end = stringEnd(filter, i);
        out.append(filter, i, end);
        i = end;
      } else if (c == '{') {
        int end = filter.indexOf('}', i);
        @Nullable Value value = end < 0 ? null : values.get(filter.substring(i + 1, end).strip());
        if (value == null) {
          out.append(c);
          i++;
        } else {
          FilterFormatter.appendLiteral(out, value);
          i = end + 1;
        }
      } else {
        out.append(c);
        i++;
      }
    }
    return out.toString();
  }

  /// Returns the offset after the closing quote of the string literal that starts at `from`.
  private static int stringEnd(String filter, int from) {
    char quote = filter.charAt(from);
    int i = from + 1;
    while (i < filter.length() && filter.charAt(i) != quote) {
      i += filter.charAt(i) == '\\' ? 2 : 1;
    }
    return Math.min(filter.length(), i + 1);
  }
}
