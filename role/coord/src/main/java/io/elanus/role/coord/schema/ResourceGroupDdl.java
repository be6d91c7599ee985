package io.elanus.role.coord.schema;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.time.HybridTs;
import io.elanus.wire.message.KeyShape;
import io.elanus.wire.message.Message;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.meta.LoadMeta;
import io.elanus.wire.meta.ResourceGroupMeta;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.CatalogService.DdlReply;
import io.elanus.wire.service.DdlRequest;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;

/// Changes of resource groups, and of the groups that replicas are in (ops.md, section 6).
///
/// Thread-safe: checks run on the broadcaster's loop.
final class ResourceGroupDdl {
  private final Catalog catalog;
  private final ResourceGroups groups;
  private final DdlRunner runner;
  private final int maxGroups;

  ResourceGroupDdl(Catalog catalog, ResourceGroups groups, DdlRunner runner, int maxGroups) {
    this.catalog = catalog;
    this.groups = groups;
    this.runner = runner;
    this.maxGroups = maxGroups;
  }

  CompletableFuture<DdlReply> alter(CallContext context, DdlRequest.ResourceGroups request) {
    return runner.run(context, request, () -> KeyShape.CLUSTER.of("", ""), () -> check(request));
  }

  private Plan check(DdlRequest.ResourceGroups request) {
    return switch (request) {
      case DdlRequest.CreateResourceGroup create -> checkCreate(create);
      case DdlRequest.UpdateResourceGroups update -> checkUpdate(update.configs());
      case DdlRequest.DropResourceGroup drop -> checkDrop(drop.name());
      case DdlRequest.TransferNode transfer -> checkTransfer(transfer);
    };
  }

  private Plan checkCreate(DdlRequest.CreateResourceGroup create) {
    String name = create.name();
    ResourceGroupMeta existing = catalog.resourceGroup(name);
    if (existing != null) {
      // The default group is always there, made with the configuration that it had first.
      ResourceGroupMeta made = existing.isDefault() ? ResourceGroupMeta.DEFAULT : existing;
      if (made.config().equals(create.config())) {
        return Plan.NOTHING;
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

  private Plan checkUpdate(Map<String, ResourceGroupMeta.Config> configs) {
    List<ResourceGroupMeta> changed = new ArrayList<>();
    configs.forEach((name, config) -> {
      ResourceGroupMeta before = groups.require(name);
      checkConfig(name, config);
      if (!before.config().equals(config)) {
        changed.add(before.withConfig(config));
      }
    });
    return changed.isEmpty() ? Plan.NOTHING : put(changed);
  }

  private Plan put(List<ResourceGroupMeta> changed) {
    return Plan.change(runner.address(new Message.AlterResourceGroups(changed)));
  }

  private void checkConfig(String name, ResourceGroupMeta.Config config) {
    if (config.requests() < 0 || config.limits() < 0) {
      throw illegal(name, config, "node num in `requests` or `limits` should not less than 0");
    }
    if (config.limits() < config.requests()) {
      throw illegal(name, config, "limits node num should not less than requests node num");
    }
    checkOthers(name, config, "TransferFrom", config.transferFrom());
    checkOthers(name, config, "TransferTo", config.transferTo());
  }

  private void checkOthers(
      String name, ResourceGroupMeta.Config config, String list, List<String> others) {
    for (String other : others) {
      String named = "resource group in `" + list + "` " + other;
      if (other.equals(name)) {
        throw illegal(name, config, named + " should not be itself");
      }
      if (catalog.resourceGroup(other) == null) {
        throw illegal(name, config, named + " not exist");
      }
    }
  }

  private static DbException illegal(String name, ResourceGroupMeta.Config config, String why) {
    return DbException.withFields(
            ErrorCode.RESOURCE_GROUP_ILLEGAL_CONFIG, "rg", name, "config", config)
        .inContext(why);
  }

  private Plan checkDrop(String name) {
    Map<String, Integer> loaded = groups.replicas().getOrDefault(name, Map.of());
    if (!loaded.isEmpty()) {
      throw DbException.invalid(
          "some replicas still loaded in resource group[" + name + "], release it first",
          "empty resource group",
          "resource group " + name + " has collections " + loaded.keySet() + " loaded");
    }
    ResourceGroupMeta group = catalog.resourceGroup(name);
    if (group == null) {
      return Plan.NOTHING;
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
      refuseNamed(name, other, "TransferFrom", other.config().transferFrom());
      refuseNamed(name, other, "TransferTo", other.config().transferTo());
    }
    return Plan.change(runner.address(new Message.DropResourceGroup(name)));
  }

  private static void refuseNamed(
      String name, ResourceGroupMeta other, String list, List<String> named) {
    if (named.contains(name)) {
      throw DbException.invalid(
          "resource group %s is used by %s's `%s`, remove that configuration first"
              .formatted(name, other.name(), list),
          "not `" + list + "` of resource group",
          name);
    }
  }

  private Plan checkTransfer(DdlRequest.TransferNode transfer) {
    refuseSame(transfer.source(), transfer.target());
    int count = transfer.nodes();
    if (count <= 0) {
      throw DbException.invalid("", "NumNode > 0", "invalid NumNode " + count);
    }
    ResourceGroupMeta source = groups.require(transfer.source());
    ResourceGroupMeta target = groups.require(transfer.target());
    int there = groups.nodes().getOrDefault(source.name(), List.of()).size();
    if (there < count) {
      throw CatalogErrors.notEnoughNodes(source.name(), there, count);
    }
    ResourceGroupMeta.Config less = source.config();
    ResourceGroupMeta.Config more = target.config();
    int limits = source.isDefault() ? less.limits() : Math.max(0, less.limits() - count);
    int requests = more.requests() + count;
    Map<String, ResourceGroupMeta.Config> configs = new TreeMap<>();
    configs.put(source.name(), less.withNodes(Math.max(0, less.requests() - count), limits));
    configs.put(target.name(), more.withNodes(requests, Math.max(requests, more.limits())));
    return checkUpdate(configs);
  }

  private static void refuseSame(String source, String target) {
    if (source.equals(target)) {
      throw DbException.invalid(
          "source resource group and target resource group should not be the same, resource group: "
              + source);
    }
  }

  CompletableFuture<DdlReply> transfer(CallContext context, DdlRequest.TransferReplica request) {
    return runner.run(
        context,
        request,
        () -> PartitionDdl.keys(catalog, request.database(), request.collection()),
        () -> checkTransfer(request));
  }

  private Plan checkTransfer(DdlRequest.TransferReplica request) {
    groups.require(request.source());
    groups.require(request.target());
    refuseSame(request.source(), request.target());
    int count = request.replicas();
    if (count <= 0) {
      throw DbException.invalid("", "NumReplica > 0", "invalid NumReplica " + count);
    }
    CollectionMeta collection = catalog.require(request.database(), request.collection());
    LoadMeta load = catalog.load(collection.id());
    if (load == null) {
      throw DbException.withFields(
          ErrorCode.COLLECTION_NOT_LOADED, "collection", collection.name());
    }
    List<String> after = new ArrayList<>(load.groupsOfReplicas());
    for (int i = 0; i < count; i++) {
      if (!after.remove(request.source())) {
        throw DbException.invalid(
            "",
            "NumReplica not greater than the number of replica in source resource group",
            "only found [%d] replicas of collection [%s] in source resource group [%s], but %d require"
                .formatted(i, collection.name(), request.source(), count));
      }
    }
    after.addAll(Collections.nCopies(count, request.target()));
    after.sort(null);
    return Plan.change(runner.address(new Message.AlterLoadConfig(load.withGroups(after))));
  }
}
