package io.elanus.role.coord.broadcast;

import io.elanus.wire.message.ResourceKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/// Operations on the resource key set of a broadcast.
final class ResourceKeys {
  private ResourceKeys() {}

  /// Returns `keys` sorted by domain and name, without duplicates (exclusive wins over shared).
  /// Adds the shared cluster key unless a cluster key is present (rule B-10).
  static List<ResourceKey> normalize(Collection<ResourceKey> keys) {
    List<ResourceKey> sorted = new ArrayList<>(keys);
    if (keys.stream().noneMatch(key -> key.domain() == ResourceKey.Domain.CLUSTER)) {
      sorted.add(ResourceKey.sharedCluster());
    }
    sorted.sort(null); // For equal names, the exclusive key sorts first.
    List<ResourceKey> unique = new ArrayList<>(sorted.size());
    for (ResourceKey key : sorted) {
      if (unique.isEmpty() || !sameName(unique.getLast(), key)) {
        unique.add(key);
      }
    }
    return List.copyOf(unique);
  }

  static boolean sameName(ResourceKey a, ResourceKey b) {
    return a.domain() == b.domain() && a.key().equals(b.key());
  }

  /// Returns whether two key sets have a name in common that at least one locks exclusively.
  static boolean conflict(List<ResourceKey> a, List<ResourceKey> b) {
    for (ResourceKey left : a) {
      for (ResourceKey right : b) {
        if (sameName(left, right) && !(left.shared() && right.shared())) {
          return true;
        }
      }
    }
    return false;
  }
}
