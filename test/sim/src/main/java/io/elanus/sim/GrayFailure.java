package io.elanus.sim;

import static io.elanus.server.cluster.Role.COORDINATOR;
import static io.elanus.server.cluster.Role.DATA_NODE;
import static io.elanus.server.cluster.Role.PROXY;
import static io.elanus.server.cluster.Role.QUERY_NODE;
import static io.elanus.server.cluster.Role.STREAMING_NODE;

import io.elanus.base.random.Rng;
import io.elanus.server.cluster.Role;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// A fault that a process survives. It lasts until [SimCluster#heal].
///
/// @param role the role of the process at fault
/// @param patience the time after which service must have returned
record GrayFailure(String name, Role role, Duration patience, Injection injection) {
  private static final Duration CUT_PATIENCE = Duration.ofSeconds(10);
  private static final Duration STALL_PATIENCE = Duration.ofSeconds(15);
  private static final Duration DELAY_PATIENCE = Duration.ofSeconds(30);

  /// Each caller, followed by a role that it calls.
  private static final List<List<Role>> CALLS =
      List.of(
          List.of(STREAMING_NODE, QUERY_NODE),
          List.of(STREAMING_NODE, COORDINATOR),
          List.of(PROXY, STREAMING_NODE),
          List.of(PROXY, COORDINATOR),
          List.of(COORDINATOR, STREAMING_NODE),
          List.of(COORDINATOR, QUERY_NODE),
          List.of(COORDINATOR, DATA_NODE),
          List.of(COORDINATOR, PROXY));

  /// The failures of one process.
  static final List<GrayFailure> ALL = ofOneProcess();

  /// The failures that all processes of a role have, so that none is at fault.
  static final List<GrayFailure> SHARED = ofAllProcesses();

  @FunctionalInterface
  interface Injection {
    void apply(SimCluster cluster, SimMachine victim, Rng rng);
  }

  /// Starts the failure, and returns the address of the process at fault unless its role has none.
  /// Of the coordinators, that is the active one.
  Optional<String> inject(SimCluster cluster, Rng rng) {
    List<SimMachine> running = cluster.machines(role);
    if (running.isEmpty()) {
      return Optional.empty();
    }
    SimMachine victim = running.get(role == COORDINATOR ? 0 : rng.nextInt(running.size()));
    injection.apply(cluster, victim, rng);
    return Optional.of(victim.name());
  }

  /// Returns the latency that remains while the failure lasts. A slow proxy keeps its session, so a
  /// DDL still waits for it to confirm up to three invalidations.
  Duration remainingDelay() {
    return name.equals(PROXY + " is slow") ? SimNetwork.DELAY.multipliedBy(3) : Duration.ZERO;
  }

  private static List<GrayFailure> ofOneProcess() {
    List<GrayFailure> all = new ArrayList<>();
    all.add(cutFromStore(STREAMING_NODE, SimWal.HOST));
    for (List<Role> call : CALLS) {
      Role caller = call.getFirst();
      Role callee = call.getLast();
      all.add(cut(caller, "cannot call " + callee, calling(callee)));
      all.add(cut(callee, "cannot be called by " + caller, calledBy(caller)));
      if (CALLS.contains(call.reversed())) {
        all.add(cut(caller, "is cut from " + callee, both(calling(callee), calledBy(callee))));
      }
    }
    // Either end explains a single link, and the victim is the cheaper one.
    all.add(cut(QUERY_NODE, "cannot be called by one StreamingNode", calledByOne(STREAMING_NODE)));
    all.add(cut(STREAMING_NODE, "cannot be called by the leader", calledByOne(COORDINATOR)));
    for (Role role : Role.values()) {
      all.add(
          cut(
              role,
              "is isolated",
              (cluster, victim, rng) -> {
                for (Role other : Role.values()) {
                  both(calling(other), calledBy(other)).apply(cluster, victim, rng);
                }
              }));
      all.add(cutFromStore(role, SimMetaStore.HOST));
      all.add(
          new GrayFailure(
              role + " cannot confirm its session",
              role,
              DELAY_PATIENCE,
              (cluster, victim, _) -> cluster.network().delayKeepAlives(victim.name())));
      if (role != PROXY) {
        all.add(cutFromStore(role, SimObjects.HOST));
      }
      all.add(
          new GrayFailure(
              role + " has a blocked loop",
              role,
              STALL_PATIENCE,
              (_, victim, rng) -> victim.blockLoop(rng, /* namePrefix= */ "")));
      all.add(
          new GrayFailure(
              role + " is slow",
              role,
              DELAY_PATIENCE,
              (cluster, victim, _) -> cluster.network().delay(victim.name())));
    }
    // Its session then expires, while another loop renews its leadership.
    all.add(
        new GrayFailure(
            COORDINATOR + " has a blocked session loop",
            COORDINATOR,
            CUT_PATIENCE,
            (_, victim, rng) -> victim.blockLoop(rng, "cluster/session")));
    return List.copyOf(all);
  }

  private static List<GrayFailure> ofAllProcesses() {
    List<GrayFailure> all = new ArrayList<>();
    all.add(forAll(cutFromStore(STREAMING_NODE, SimWal.HOST)));
    all.add(forAll(cutFromStore(QUERY_NODE, SimObjects.HOST)));
    for (List<Role> call : CALLS) {
      all.add(
          forAll(cut(call.getFirst(), "cannot call " + call.getLast(), calling(call.getLast()))));
    }
    for (String store : List.of(SimWal.HOST, SimMetaStore.HOST)) {
      all.add(
          new GrayFailure(
              store + " is slow",
              STREAMING_NODE,
              DELAY_PATIENCE,
              (cluster, _, _) -> cluster.network().delay(store)));
    }
    return List.copyOf(all);
  }

  private static GrayFailure forAll(GrayFailure one) {
    return new GrayFailure(
        "every " + one.name,
        one.role,
        one.patience,
        (cluster, _, rng) ->
            cluster.machines(one.role).forEach(each -> one.injection.apply(cluster, each, rng)));
  }

  private static GrayFailure cut(Role role, String description, Injection injection) {
    return new GrayFailure(role + " " + description, role, CUT_PATIENCE, injection);
  }

  private static GrayFailure cutFromStore(Role role, String store) {
    return cut(
        role,
        "is cut from " + store,
        (cluster, victim, _) -> cluster.network().cut(victim.name(), store));
  }

  private static Injection calling(Role callee) {
    return (cluster, victim, _) ->
        cluster.machines(callee).forEach(each -> cluster.network().cut(victim.name(), each.name()));
  }

  private static Injection calledBy(Role caller) {
    return (cluster, victim, _) ->
        cluster.machines(caller).forEach(each -> cluster.network().cut(each.name(), victim.name()));
  }

  private static Injection calledByOne(Role caller) {
    return (cluster, victim, _) ->
        cluster.machines(caller).stream()
            .limit(1)
            .forEach(each -> cluster.network().cut(each.name(), victim.name()));
  }

  private static Injection both(Injection first, Injection second) {
    return (cluster, victim, rng) -> {
      first.apply(cluster, victim, rng);
      second.apply(cluster, victim, rng);
    };
  }
}
