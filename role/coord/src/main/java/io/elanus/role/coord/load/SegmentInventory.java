package io.elanus.role.coord.load;

import io.elanus.base.id.NodeId;
import io.elanus.base.id.SegmentId;
import io.elanus.base.loop.RetryPolicy;
import io.elanus.wire.service.QueryNodeService.HeldSegment;
import io.elanus.wire.service.QueryNodeService.HeldSegments;
import io.elanus.wire.service.QueryNodeService.ListHeldSegments;
import io.elanus.wire.service.QueryNodeService.SegmentState;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Asks the QueryNodes which segments they hold.
///
/// Every node is *surveyed* when this coordinator first sees it, because it may have copies from a
/// previous coordinator or from before it rejoined. Placement waits for the survey and prefers
/// these copies. The survey also reports their indexes and delta logs, so that only an outdated
/// copy needs a load. Such a state stays true until this coordinator changes the copy, because the
/// survey makes the node reject the releases of previous coordinators.
///
/// Confined to the coordinator's data loop.
final class SegmentInventory {
  /// Longer than a session lasts, so that placement rarely proceeds without a live node's response.
  private static final Duration SURVEY_TIMEOUT = Duration.ofSeconds(5);

  private static final Duration SURVEY_RETRY_DELAY = Duration.ofMillis(100);

  /// How long the balancer has to claim the copies of a new node before they count as strays.
  private static final Duration CLAIM_PERIOD = Duration.ofSeconds(10);

  private static final class Node {
    final long seenNanos;
    List<SegmentId> segments = List.of();
    boolean isListing;
    boolean isUrgent;

    /// The states from the survey, of the copies that have not been loaded or released since.
    final Map<SegmentId, SegmentState> states = new HashMap<>();

    /// Whether a load or release may have overtaken the response to the survey.
    boolean isSurveyStale;

    Node(long seenNanos) {
      this.seenNanos = seenNanos;
    }
  }

  private final LoadContext context;
  private final TreeMap<NodeId, Node> nodes = new TreeMap<>();
  private final TreeMap<SegmentId, List<NodeId>> holders = new TreeMap<>();
  private final TreeSet<NodeId> surveying = new TreeSet<>();
  private final LinkedHashSet<ShardLoad> waiting = new LinkedHashSet<>();

  SegmentInventory(LoadContext context) {
    this.context = context;
  }

  /// Surveys the nodes that have joined, and forgets those that have left.
  void setLiveNodes(SortedSet<NodeId> live) {
    for (NodeId id : live) {
      if (!nodes.containsKey(id)) {
        Node node = new Node(context.loop.nanoTime());
        nodes.put(id, node);
        surveying.add(id);
        survey(id, node.seenNanos + SURVEY_TIMEOUT.toNanos());
      }
    }
    for (NodeId id : List.copyOf(nodes.keySet())) {
      if (!live.contains(id)) {
        record(id, List.of());
        nodes.remove(id);
        context.loop.post(() -> onSurveyed(id));
      }
    }
  }

  private void survey(NodeId id, long untilNanos) {
    Supplier<Duration> remaining =
        () -> Duration.ofNanos(Math.max(0, untilNanos - context.loop.nanoTime()));
    RetryPolicy policy =
        (_, _) ->
            nodes.containsKey(id) && remaining.get().compareTo(SURVEY_RETRY_DELAY) > 0
                ? SURVEY_RETRY_DELAY
                : null;
    context.loop.finish(
        context
            .loop
            .scheduler()
            .retry(() -> list(id, remaining.get(), /* withState= */ true), policy),
        (held, error) -> {
          if (error == null) {
            onListed(id, held);
            recordStates(id, held.segments());
          }
          onSurveyed(id);
        });
  }

  private void recordStates(NodeId id, List<HeldSegment> held) {
    Node node = nodes.get(id);
    if (node == null || node.isSurveyStale || !surveying.contains(id)) {
      return;
    }
    for (HeldSegment segment : held) {
      if (segment.state() != null) {
        node.states.put(segment.id(), segment.state());
      }
    }
  }

  /// Returns and forgets the surveyed state of a copy, or returns null if there is none. Must be
  /// called before the copy is loaded.
  @Nullable SegmentState takeState(SegmentId segment, NodeId id) {
    Node node = nodes.get(id);
    if (node == null) {
      return null;
    }
    node.isSurveyStale |= surveying.contains(id);
    return node.states.remove(segment);
  }

  private void onSurveyed(NodeId id) {
    if (surveying.remove(id) && surveying.isEmpty()) {
      List<ShardLoad> shards = List.copyOf(waiting);
      waiting.clear();
      shards.forEach(ShardLoad::step);
    }
  }

  boolean isSurveying() {
    return !surveying.isEmpty();
  }

  /// Steps `shard` once no survey is in progress.
  void stepAfterSurvey(ShardLoad shard) {
    waiting.add(shard);
  }

  /// Returns the nodes that held a segment when they were last asked.
  List<NodeId> holders(SegmentId segment) {
    return holders.getOrDefault(segment, List.of());
  }

  /// Returns whether a stopping node has reported that it cannot wait for warm-ups.
  boolean isUrgent(NodeId id) {
    Node node = nodes.get(id);
    return node != null && node.isUrgent;
  }

  /// Forgets a copy that is about to be released.
  void forget(SegmentId segment, NodeId node) {
    takeState(segment, node);
    removeHolder(segment, node);
  }

  private void removeHolder(SegmentId segment, NodeId node) {
    holders.computeIfPresent(
        segment,
        (_, holding) -> {
          holding.remove(node);
          return holding.isEmpty() ? null : holding;
        });
  }

  /// Passes a node's segments to `findStrays`. Does nothing if the node fails to respond, is being
  /// asked already, or is too new and not stopping.
  void listForStrays(NodeId id, Duration timeout, Consumer<List<HeldSegment>> findStrays) {
    Node node = nodes.get(id);
    if (node == null
        || node.isListing
        || (context.loop.nanoTime() - node.seenNanos < CLAIM_PERIOD.toNanos()
            && !context.topology.stoppingNodes().contains(id))) {
      return;
    }
    node.isListing = true;
    context.loop.finish(
        list(id, timeout, /* withState= */ false),
        (held, error) -> {
          node.isListing = false;
          if (error == null) {
            onListed(id, held);
            node.states.clear(); // Copies that are still unclaimed may be released as strays.
            findStrays.accept(held.segments());
          }
        });
  }

  private CompletableFuture<HeldSegments> list(NodeId id, Duration timeout, boolean withState) {
    ListHeldSegments request = new ListHeldSegments(context.epoch, withState);
    return context.loop.rpc(
        "segments of node " + id,
        timeout,
        call -> context.queryNodes.node(id).segments(call, request));
  }

  private void onListed(NodeId id, HeldSegments listing) {
    Node node = nodes.get(id);
    if (node != null) {
      node.isUrgent |= listing.urgent();
    }
    List<HeldSegment> held = listing.segments();
    record(id, held.stream().map(HeldSegment::id).toList());
    held.stream()
        .filter(HeldSegment::suspect)
        .collect(
            Collectors.groupingBy(
                each -> each.location().collectionId(),
                TreeMap::new,
                Collectors.mapping(HeldSegment::id, Collectors.toSet())))
        .forEach(context.dataCoord.scrubber()::suspect);
  }

  private void record(NodeId id, List<SegmentId> segments) {
    Node node = nodes.get(id);
    if (node != null) {
      node.segments.forEach(segment -> removeHolder(segment, id));
      node.segments = segments;
      segments.forEach(
          segment -> holders.computeIfAbsent(segment, _ -> new ArrayList<>(1)).add(id));
    }
  }
}
