package io.elanus.base.merge;

import java.util.HashMap;
import java.util.Map;

/// Enforces the limits of a grouping search for one query. Given hits in rank order, it admits the
/// first `maxGroups` groups and `groupSize` hits of each.
///
/// Not thread-safe.
final class GroupQuota {
  private final int maxGroups;
  private final int groupSize;
  private final Map<Object, Integer> counts = new HashMap<>();

  GroupQuota(int maxGroups, int groupSize) {
    this.maxGroups = maxGroups;
    this.groupSize = groupSize;
  }

  /// Returns whether another hit of `group` can be admitted.
  boolean hasRoom(Object group) {
    Integer count = counts.get(group);
    return count == null ? counts.size() < maxGroups : count < groupSize;
  }

  /// Counts an admitted hit of `group`.
  void add(Object group) {
    counts.merge(group, 1, Integer::sum);
  }
}
