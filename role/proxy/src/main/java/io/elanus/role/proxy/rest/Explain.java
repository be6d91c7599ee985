package io.elanus.role.proxy.rest;

import static io.elanus.role.proxy.rest.RestJson.NODES;

import io.elanus.base.time.Clock;
import io.elanus.base.trace.RecordedSpan;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Reads with `"explain": true` answer what they did beside their rows: the steps of the request's
/// trace, with how long each took and what is known of it (docs/guides/operations.md).
///
/// Thread-safe: immutable.
record Explain(Clock clock) {
  RouteHandler when(RouteHandler read) {
    return call -> {
      if (!call.flag("explain", false)) {
        return read.handle(call);
      }
      RecordedSpan root = RecordedSpan.begin("Read", clock, call.context().span());
      return root.until(read.handle(call.within(root)))
          .thenApply(members -> members.set("explain", json(root.step())));
    };
  }

  private static ObjectNode json(RecordedSpan.Step step) {
    ObjectNode node = NODES.objectNode();
    node.put("step", step.name());
    node.put("startUs", step.startUs());
    node.put("us", step.us());
    step.facts()
        .forEach((key, value) -> {
          if (value instanceof Long number) {
            node.put(key, number);
          } else {
            node.put(key, value.toString());
          }
        });
    if (step.failure() != null) {
      node.put("failure", step.failure());
    }
    if (!step.steps().isEmpty()) {
      ArrayNode steps = node.putArray("steps");
      step.steps().forEach(inner -> steps.add(json(inner)));
    }
    return node;
  }
}
