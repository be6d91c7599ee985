package io.elanus.frontend.grpc.convert;

import io.elanus.wire.proto.common.KeyValuePair;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Converts between protobuf key-value lists and maps.
///
/// Thread-safe.
public final class KeyValuePairs {
  private KeyValuePairs() {}

  /// Returns the pairs as a sorted map. The last value of a repeated key wins.
  public static Map<String, String> toMap(List<KeyValuePair> pairs) {
    Map<String, String> map = new TreeMap<>();
    for (KeyValuePair pair : pairs) {
      map.put(pair.getKey(), pair.getValue());
    }
    return map;
  }

  /// Returns the parameters of a search or query. As in Milvus, the first value of a repeated key
  /// wins.
  public static Map<String, String> readParams(List<KeyValuePair> pairs) {
    return toMap(pairs.reversed());
  }

  /// Returns the entries in the iteration order of `map`.
  public static List<KeyValuePair> toList(Map<String, String> map) {
    List<KeyValuePair> pairs = new ArrayList<>(map.size());
    map.forEach((key, value) -> pairs.add(of(key, value)));
    return pairs;
  }

  public static KeyValuePair of(String key, String value) {
    return KeyValuePair.newBuilder().setKey(key).setValue(value).build();
  }
}
