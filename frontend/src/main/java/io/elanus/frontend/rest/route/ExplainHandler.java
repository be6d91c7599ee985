package io.elanus.frontend.rest.route;

import static io.elanus.frontend.rest.convert.RestJson.NODES;

import io.elanus.base.time.Clock;
import io.elanus.base.trace.FilterProfile;
import io.elanus.base.trace.RecordedSpan;
import io.elanus.frontend.rest.convert.RestCall;
import java.util.concurrent.CompletableFuture;
import tools.jackson.databind.node.ArrayNode;
import tools.jackson.databind.node.ObjectNode;

/// Decorates a read handler. If the request has `"explain": true`, the response includes the span
/// tree of the request, with the duration and attributes of each span.
///
/// Thread-safe.
record ExplainHandler(Clock clock, RouteHandler read) implements RouteHandler {
  @Override
  public CompletableFuture<ObjectNode> handle(RestCall call) {
    if (!call.getBoolean("explain", false)) {
      return read.handle(call);
    }
    RecordedSpan root = RecordedSpan.begin("Read", clock, call.context().span());
    return root.endAfter(read.handle(call.withSpan(root)))
        .thenApply(members ->
            members.set(
                "explain",
                call.context().caller().account().isRestricted()
                    ? timesOf(root.snapshot())
                    : toJson(root)));
  }

  private static ObjectNode toJson(RecordedSpan root) {
    ObjectNode node = toJson(root.snapshot());
    for (FilterProfile.Entry entry : root.filterProfile().entries()) {
      node.withArrayProperty("filter.conditions")
          .addObject()
          .put("condition", entry.condition())
          .put("method", entry.method())
          .put("rows", entry.rows())
          .put("bytes", entry.bytes());
    }
    return node;
  }

  /// Under row policies, the counts of a step or a condition would describe the rows of others.
  private static ObjectNode timesOf(RecordedSpan.Step step) {
    ObjectNode node =
        NODES
            .objectNode()
            .put("step", step.name())
            .put("startUs", step.startUs())
            .put("us", step.us());
    step.steps().forEach(child -> node.withArrayProperty("steps").add(timesOf(child)));
    return node;
  }

  /// Renders a span with its attributes (`"facts"`) and children (`"steps"`). `"us"` is its
  /// duration in microseconds.
  private static ObjectNode toJson(RecordedSpan.Step step) {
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
      step.steps().forEach(child -> steps.add(toJson(child)));
    }
    return node;
  }
}
