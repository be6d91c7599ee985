package io.elanus.wire.meta;

import io.elanus.base.time.HybridTs;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// A named set of QueryNodes. Its members are derived from the configurations of all groups, the
/// live nodes and their previous assignment.
///
/// @param name unique within the cluster
/// @param config the desired size and the placement constraints
/// @param createdTs the time tick of the creating broadcast
public record ResourceGroupMeta(String name, Config config, HybridTs createdTs) {
  /// The group of all nodes that no other group claims. It cannot be dropped.
  public static final ResourceGroupMeta DEFAULT =
      new ResourceGroupMeta(
          "__default_resource_group",
          new Config(/* requests= */ 0, /* limits= */ 1_000_000, List.of(), List.of(), Map.of()),
          HybridTs.ZERO);

  /// The declarative configuration of a resource group.
  ///
  /// @param requests the number of nodes that the group should have at least
  /// @param limits the number of nodes that the group should have at most
  /// @param transferFrom the preferred sources of missing nodes
  /// @param transferTo the preferred recipients of surplus nodes
  /// @param nodeLabels the labels that member nodes must have
  public record Config(
      int requests,
      int limits,
      List<String> transferFrom,
      List<String> transferTo,
      Map<String, String> nodeLabels) {
    public static final Config EMPTY = new Config(0, 0, List.of(), List.of(), Map.of());

    public Config {
      transferFrom = List.copyOf(transferFrom);
      transferTo = List.copyOf(transferTo);
      nodeLabels = Collections.unmodifiableMap(new TreeMap<>(nodeLabels));
    }

    public Config withNodes(int newRequests, int newLimits) {
      return new Config(newRequests, newLimits, transferFrom, transferTo, nodeLabels);
    }
  }

  public boolean isDefault() {
    return name.equals(DEFAULT.name);
  }

  public ResourceGroupMeta withConfig(Config newConfig) {
    return new ResourceGroupMeta(name, newConfig, createdTs);
  }

  public ResourceGroupMeta withCreatedTs(HybridTs newCreatedTs) {
    return new ResourceGroupMeta(name, config, newCreatedTs);
  }
}
