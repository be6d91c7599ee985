package io.elanus.role.query.reduce;

import java.util.HashMap;
import java.util.Map;

/// Which hits of a grouped search are taken when they come best first: those of the first `groups`
/// groups, `size` of each.
///
/// Confined to the caller, for one query.
public final class GroupQuota {
  private final int maxGroups;
  private final int groupSize;
  private final Map<Object, Integer> counts = new HashMap<>();

  public GroupQuota(int maxGroups, int groupSize) {
    this.maxGroups = maxGroups;
    this.groupSize = groupSize;
  }

  /// Whether a hit of the group would be taken.
  public boolean hasRoom(Object group) {
    Integer count = counts.get(group);
    return count == null ? counts.size() < maxGroups : count < groupSize;
  }

  public void add(Object group) {
    counts.merge(group, 1, Integer::sum);
  }
}
