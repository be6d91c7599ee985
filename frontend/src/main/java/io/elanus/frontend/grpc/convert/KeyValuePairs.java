package io.elanus.frontend.grpc.convert;

import io.elanus.wire.proto.common.KeyValuePair;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Key-value lists of the wire.
///
/// Thread-safe: stateless.
public final class KeyValuePairs {
  private KeyValuePairs() {}

  /// As a map; the last of a repeated key wins.
  public static Map<String, String> toMap(List<KeyValuePair> pairs) {
    Map<String, String> map = new TreeMap<>();
    for (KeyValuePair pair : pairs) {
      map.put(pair.getKey(), pair.getValue());
    }
    return map;
  }

  /// Returns the parameters of a search or query, in which the first of a repeated key wins.
  public static Map<String, String> readParams(List<KeyValuePair> pairs) {
    return toMap(pairs.reversed());
  }

  public static List<KeyValuePair> toList(Map<String, String> map) {
    List<KeyValuePair> pairs = new ArrayList<>(map.size());
    map.forEach((key, value) -> pairs.add(of(key, value)));
    return pairs;
  }

  public static KeyValuePair of(String key, String value) {
    return KeyValuePair.newBuilder().setKey(key).setValue(value).build();
  }
}
