package io.elanus.sim;

import io.elanus.base.id.PChannel;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.StreamingService;
import io.elanus.wire.service.StreamingService.FindOpenChannels;
import io.elanus.wire.service.StreamingService.OpenChannel;
import io.elanus.wire.service.StreamingService.OpenChannels;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;

/// Checks that no two StreamingNodes with a valid session serve one PChannel (rule W-15), and that
/// the channels end up balanced (rule W-14). The WAL's fencing would hide a violation of the first
/// rule from the clients' histories.
///
/// Confined to the simulation thread.
final class ChannelOwnership {
  private final Violations violations;
  private final Map<SimMachine, StreamingService> nodes = new LinkedHashMap<>();

  /// The assignments that were revoked while their node was serving them.
  private final TreeSet<String> handedOver = new TreeSet<>();

  ChannelOwnership(Violations violations) {
    this.violations = violations;
  }

  /// Replaces the [StreamingService] among a process's `services`, if any, with one that is
  /// checked. The service must reject calls while the process has no valid session.
  void observe(SimMachine machine, Map<Class<?>, Object> services) {
    if (!(services.get(StreamingService.class) instanceof StreamingService node)) {
      return;
    }
    nodes.put(machine, node);
    services.put(
        StreamingService.class,
        Interceptors.wrap(
            StreamingService.class,
            node,
            call -> {
              if (call.arguments()[1] instanceof StreamingService.CloseChannel close) {
                OpenChannel revoked = new OpenChannel(close.pchannel(), close.term());
                if (servedByNode().getOrDefault(machine.name(), List.of()).contains(revoked)) {
                  handedOver.add(revoked.toString());
                }
              }
              CompletableFuture<?> response = (CompletableFuture<?>) call.invoke();
              return call.arguments()[1] instanceof OpenChannel open
                  ? response.whenComplete((_, _) -> checkSingleOwner(open.pchannel()))
                  : response;
            }));
  }

  private void checkSingleOwner(PChannel pchannel) {
    List<String> owners = new ArrayList<>();
    servedByNode()
        .forEach((name, served) -> {
          if (served.stream().anyMatch(channel -> channel.pchannel().equals(pchannel))) {
            owners.add(name);
          }
        });
    if (owners.size() > 1) {
      violations.report(
          Checker.CHANNEL_OWNERSHIP, pchannel + " is served by " + owners + " at the same time");
    }
  }

  /// Returns the channels of each node that has a valid session.
  private Map<String, List<OpenChannel>> servedByNode() {
    nodes.keySet().removeIf(SimMachine::isDead);
    Map<String, List<OpenChannel>> served = new LinkedHashMap<>();
    nodes.forEach((machine, node) -> {
      CompletableFuture<OpenChannels> response =
          node.openChannels(CallContext.background("ownership"), FindOpenChannels.ALL);
      if (!response.isCompletedExceptionally()) {
        served.put(
            machine.name(),
            response.resultNow().channels().stream()
                .map(StreamingService.ServedChannel::channel)
                .toList());
      }
    });
    return served;
  }

  /// Returns a future that has failed unless the nodes' channel counts differ by at most one.
  CompletableFuture<?> checkBalance() {
    List<Integer> counts = servedByNode().values().stream().map(List::size).toList();
    return !counts.isEmpty() && Collections.max(counts) - Collections.min(counts) <= 1
        ? CompletableFuture.completedFuture(counts)
        : CompletableFuture.failedFuture(new IllegalStateException("channels by node: " + counts));
  }

  /// Returns the number of channels that were taken from a node that was serving them.
  int handovers() {
    return handedOver.size();
  }
}
