package io.elanus.role.coord.ddl;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.HybridTs;
import io.elanus.role.coord.catalog.Catalog;
import io.elanus.role.coord.catalog.CatalogErrors;
import io.elanus.role.coord.resourcegroup.ResourceGroupManager;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Creates, updates and drops resource groups, and transfers nodes and replicas between them.
///
/// A group's `requests` and `limits` are its minimum and maximum number of QueryNodes.
///
/// Thread-safe: validation runs on the broadcaster's event loop.
final class ResourceGroupDdl {
  private final Catalog catalog;
  private final ResourceGroupManager groups;
  private final int maxGroups;

  ResourceGroupDdl(Catalog catalog, ResourceGroupManager groups, int maxGroups) {
    this.catalog = catalog;
    this.groups = groups;
    this.maxGroups = maxGroups;
  }

  DdlPlan alter(DdlRequest.ResourceGroups request) {
    return switch (request) {
      case DdlRequest.CreateResourceGroup create -> checkCreate(create);
      case DdlRequest.UpdateResourceGroups update -> checkUpdate(update.configs());
      case DdlRequest.DropResourceGroup drop -> checkDrop(drop.name());
      case DdlRequest.TransferNode transfer -> checkTransfer(transfer);
    };
  }

  private DdlPlan checkCreate(DdlRequest.CreateResourceGroup create) {
    String name = create.name();
    ResourceGroupMeta existing = catalog.resourceGroup(name);
    if (existing != null) {
      // The default group always exists; compare with its initial configuration.
      ResourceGroupMeta original = existing.isDefault() ? ResourceGroupMeta.DEFAULT : existing;
      if (original.config().equals(create.config())) {
        return DdlPlan.NO_OP;
      }
      throw DbException.withFields(ErrorCode.RESOURCE_GROUP_ALREADY_EXIST, "rg", name);
    }
    if (catalog.resourceGroups().size() >= maxGroups) {
      throw DbException.withFields(
          ErrorCode.RESOURCE_GROUP_REACH_LIMIT, "rg", name, "limit", maxGroups);
    }
    checkConfig(name, create.config());
    return put(List.of(new ResourceGroupMeta(name, create.config(), HybridTs.ZERO)));
  }

  private DdlPlan checkUpdate(Map<String, ResourceGroupMeta.Config> configs) {
    List<ResourceGroupMeta> changed = new ArrayList<>();
    configs.forEach((name, config) -> {
      ResourceGroupMeta before = groups.require(name);
      checkConfig(name, config);
      if (!before.config().equals(config)) {
        changed.add(before.withConfig(config));
      }
    });
    return changed.isEmpty() ? DdlPlan.NO_OP : put(changed);
  }

  private DdlPlan put(List<ResourceGroupMeta> changed) {
    return DdlPlan.change(new Message.AlterResourceGroups(changed));
  }

  private void checkConfig(String name, ResourceGroupMeta.Config config) {
    if (config.requests() < 0 || config.limits() < 0) {
      throw illegalConfig(
          name, config, "node num in `requests` or `limits` should not less than 0");
    }
    if (config.limits() < config.requests()) {
      throw illegalConfig(name, config, "limits node num should not less than requests node num");
    }
    checkReferences(name, config, "TransferFrom", config.transferFrom());
    checkReferences(name, config, "TransferTo", config.transferTo());
  }

  private void checkReferences(
      String name, ResourceGroupMeta.Config config, String listName, List<String> references) {
    for (String other : references) {
      String subject = "resource group in `" + listName + "` " + other;
      if (other.equals(name)) {
        throw illegalConfig(name, config, subject + " should not be itself");
      }
      if (catalog.resourceGroup(other) == null) {
        throw illegalConfig(name, config, subject + " not exist");
      }
    }
  }

  private static DbException illegalConfig(
      String name, ResourceGroupMeta.Config config, String reason) {
    return DbException.withFields(
            ErrorCode.RESOURCE_GROUP_ILLEGAL_CONFIG, "rg", name, "config", config)
        .inContext(reason);
  }

  private DdlPlan checkDrop(String name) {
    Map<String, Integer> loaded = groups.replicaCounts().getOrDefault(name, Map.of());
    if (!loaded.isEmpty()) {
      throw DbException.invalid(
          "some replicas still loaded in resource group[" + name + "], release it first",
          "empty resource group",
          "resource group " + name + " has collections " + loaded.keySet() + " loaded");
    }
    ResourceGroupMeta group = catalog.resourceGroup(name);
    if (group == null) {
      return DdlPlan.NO_OP;
    }
    if (group.isDefault()) {
      throw DbException.invalid(
          "default resource group is not deletable", "not default resource group", name);
    }
    if (group.config().limits() != 0) {
      throw DbException.invalid(
          "resource group's limits node num is not 0", "not empty resource group", name);
    }
    for (ResourceGroupMeta other : catalog.resourceGroups()) {
      checkNotReferenced(name, other, "TransferFrom", other.config().transferFrom());
      checkNotReferenced(name, other, "TransferTo", other.config().transferTo());
    }
    return DdlPlan.change(new Message.DropResourceGroup(name));
  }

  private static void checkNotReferenced(
      String name, ResourceGroupMeta other, String listName, List<String> references) {
    if (references.contains(name)) {
      throw DbException.invalid(
          "resource group %s is used by %s's `%s`, remove that configuration first"
              .formatted(name, other.name(), listName),
          "not `" + listName + "` of resource group",
          name);
    }
  }

  /// Expresses a node transfer as new `requests` and `limits` for both groups.
  /// [ResourceGroupManager] then moves the nodes.
  private DdlPlan checkTransfer(DdlRequest.TransferNode transfer) {
    checkDistinct(transfer.source(), transfer.target());
    int count = transfer.nodes();
    if (count <= 0) {
      throw DbException.invalid(/* message= */ "", "NumNode > 0", "invalid NumNode " + count);
    }
    ResourceGroupMeta source = groups.require(transfer.source());
    ResourceGroupMeta target = groups.require(transfer.target());
    int available = groups.nodes().getOrDefault(source.name(), List.of()).size();
    if (available < count) {
      throw CatalogErrors.notEnoughNodes(source.name(), available, count);
    }
    ResourceGroupMeta.Config sourceConfig = source.config();
    ResourceGroupMeta.Config targetConfig = target.config();
    int limits =
        source.isDefault() ? sourceConfig.limits() : Math.max(0, sourceConfig.limits() - count);
    int requests = targetConfig.requests() + count;
    Map<String, ResourceGroupMeta.Config> configs = new TreeMap<>();
    configs.put(
        source.name(),
        sourceConfig.withNodes(Math.max(0, sourceConfig.requests() - count), limits));
    configs.put(
        target.name(), targetConfig.withNodes(requests, Math.max(requests, targetConfig.limits())));
    return checkUpdate(configs);
  }

  private static void checkDistinct(String source, String target) {
    if (source.equals(target)) {
      throw DbException.invalid(
          "source resource group and target resource group should not be the same, resource group: "
              + source);
    }
  }

  DdlPlan transfer(DdlRequest.TransferReplica request) {
    groups.require(request.source());
    groups.require(request.target());
    checkDistinct(request.source(), request.target());
    int count = request.replicas();
    if (count <= 0) {
      throw DbException.invalid(/* message= */ "", "NumReplica > 0", "invalid NumReplica " + count);
    }
    CollectionMeta collection = catalog.requireCollection(request.database(), request.collection());
    LoadMeta load = catalog.load(collection.id());
    if (load == null) {
      throw DbException.withFields(
          ErrorCode.COLLECTION_NOT_LOADED, "collection", collection.name());
    }
    List<String> after = new ArrayList<>(load.replicaGroups());
    for (int i = 0; i < count; i++) {
      if (!after.remove(request.source())) {
        throw DbException.invalid(
            /* message= */ "",
            "NumReplica not greater than the number of replica in source resource group",
            "only found [%d] replicas of collection [%s] in source resource group [%s], but %d require"
                .formatted(i, collection.name(), request.source(), count));
      }
    }
    after.addAll(Collections.nCopies(count, request.target()));
    after.sort(null);
    return DdlPlan.change(new Message.AlterLoadConfig(load.withGroups(after)));
  }
}
