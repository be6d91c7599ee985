package io.elanus.frontend.grpc.service;

import io.elanus.frontend.grpc.ProxyInfo;
import io.elanus.wire.service.NodeService.NodeReport;
import io.elanus.wire.service.NodeService.Resources;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/// Derives the responses of CheckHealth and GetMetrics from the reports of all processes (rule
///
record Topology(ProxyInfo local, List<NodeReport> nodes) {
  private static final String COORDINATOR = "coordinator";
  private static final String PROXY = "proxy";
  private static final List<String> WORKERS = List.of("streamingnode", "querynode", "datanode");

  /// Milvus lists the parts of the active coordinator as separate nodes, and Attu looks them up.
  private static final List<String> COORDINATOR_PARTS =
      List.of("rootcoord", "datacoord", "querycoord");

  /// The node types that each type is connected to.
  private static final Map<String, List<String>> EDGES =
      Map.of(
          PROXY,
          COORDINATOR_PARTS,
          "rootcoord",
          List.of("datacoord", "querycoord"),
          "datacoord",
          List.of("datanode"),
          "querycoord",
          List.of("querynode", "streamingnode"));

  /// One role of a process.
  private record Component(String type, NodeReport process) {}

  /// Returns everything that is wrong with the deployment; empty if it is healthy.
  List<String> problems() {
    List<String> problems = new ArrayList<>();
    if (nodes.stream().noneMatch(NodeReport::leader)) {
      problems.add("no coordinator is active");
    }
    for (String role : WORKERS) {
      if (nodes.stream().noneMatch(node -> node.roles().contains(role))) {
        problems.add("no " + role + " is running");
      }
    }
    // A standalone server, or the only process with all roles, needs no name.
    boolean namesAll = nodes.stream().filter(node -> node.roles().size() > 1).count() > 1;
    for (NodeReport node : nodes) {
      problems.addAll(node.clusterProblems());
      String kind = node.roles().size() == 1 ? node.roles().getFirst() : "node";
      String name = namesAll || node.roles().size() == 1 ? kind + node.id() + ": " : "";
      node.problems().forEach(problem -> problems.add(name + problem));
    }
    // A proxy without a session is missing from the list.
    if (nodes.stream().noneMatch(this::isLocal)) {
      problems.addAll(local.problems().get());
    }
    return problems;
  }

  private boolean isLocal(NodeReport node) {
    return node.id().equals(local.nodeId().get());
  }

  /// Returns Milvus's `system_info` JSON, whose first node is this proxy.
  String systemInfo() {
    List<Component> components =
        nodes.stream()
            .flatMap(node -> types(node).map(type -> new Component(type, node)))
            .sorted(
                Comparator.comparing(each -> !(isLocal(each.process) && each.type.equals(PROXY))))
            .toList();
    ObjectNode root = JsonNodeFactory.instance.objectNode();
    ArrayNode list = root.putArray("nodes_info");
    for (Component component : components) {
      ObjectNode node = list.addObject().put("identifier", component.process.id().value());
      addEdges(node.putArray("connected"), component, components);
      addInfos(node.putObject("infos"), component);
    }
    return root.toString();
  }

  private static Stream<String> types(NodeReport node) {
    Stream<String> others = node.roles().stream().filter(role -> !role.equals(COORDINATOR));
    if (!node.roles().contains(COORDINATOR)) {
      return others;
    }
    // Attu takes every type that contains "coord" for a part of the active coordinator.
    return Stream.concat(node.leader() ? COORDINATOR_PARTS.stream() : Stream.of("standby"), others);
  }

  private static void addEdges(ArrayNode edges, Component from, List<Component> components) {
    List<String> targets = EDGES.getOrDefault(from.type, List.of());
    for (Component to : targets.isEmpty() ? List.<Component>of() : components) {
      if (targets.contains(to.type)) {
        edges
            .addObject()
            .put("connected_identifier", to.process.id().value())
            .put("type", WORKERS.contains(to.type) ? "manage" : "forward")
            .put("target_type", to.type);
      }
    }
  }

  private void addInfos(ObjectNode infos, Component component) {
    NodeReport process = component.process;
    Resources resources = process.resources();
    String started = Instant.ofEpochMilli(resources.startedMs()).toString();
    infos
        .put("has_error", !process.problems().isEmpty())
        .put("error_reason", String.join("; ", process.problems()))
        .put("name", component.type + process.id())
        .put("type", component.type)
        .put("id", process.id().value())
        .put("created_time", started)
        .put("updated_time", started);
    infos
        .putObject("hardware_infos")
        .put("ip", process.address())
        .put("cpu_core_count", resources.cores())
        .put("cpu_core_usage", resources.cpuPercent())
        .put("memory", resources.memoryBytes())
        .put("memory_usage", resources.usedMemoryBytes())
        .put("disk", 0)
        .put("disk_usage", 0);
    infos
        .putObject("system_info")
        .put("deploy_mode", local.deployMode())
        .put("build_version", local.milvusVersion())
        .put("system_version", "elanus-" + resources.version());
    infos.putObject("system_configurations");
  }
}
