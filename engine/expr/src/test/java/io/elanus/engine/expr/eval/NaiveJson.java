package io.elanus.engine.expr.eval;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Reads the JSON that [RandomFilters] writes into maps, lists, strings, longs, doubles and
/// booleans.
final class NaiveJson {
  static final Object NULL = new Object();

  private final String text;
  private int position;

  NaiveJson(String text) {
    this.text = text;
  }

  Object read() {
    skipSpaces();
    char c = text.charAt(position);
    if (c == '{') {
      Map<String, Object> map = new LinkedHashMap<>();
      position++;
      while (!accept('}')) {
        String key = (String) read();
        accept(':');
        map.put(key, read());
        accept(',');
      }
      return map;
    }
    if (c == '[') {
      List<Object> list = new ArrayList<>();
      position++;
      while (!accept(']')) {
        list.add(read());
        accept(',');
      }
      return list;
    }
    if (c == '"') {
      int end = text.indexOf('"', position + 1);
      // The generator writes no other escape sequence.
      String value = text.substring(position + 1, end).replace("\\\\", "\\");
      position = end + 1;
      return value;
    }
    int from = position;
    while (position < text.length() && ",]} ".indexOf(text.charAt(position)) < 0) {
      position++;
    }
    String word = text.substring(from, position);
    return switch (word) {
      case "null" -> NULL;
      case "true" -> true;
      case "false" -> false;
      default -> word.indexOf('.') < 0 ? (Object) Long.valueOf(word) : Double.valueOf(word);
    };
  }

  private void skipSpaces() {
    while (position < text.length() && text.charAt(position) == ' ') {
      position++;
    }
  }

  private boolean accept(char c) {
    skipSpaces();
    if (text.charAt(position) != c) {
      return false;
    }
    position++;
    return true;
  }
}
