package io.elanus.sim;

import java.util.stream.Stream;

/// Command-line tool that runs a range of seeds and prints each outcome.
public final class RunSeeds {
  private RunSeeds() {}

  /// Usage: `RunSeeds FIRST LAST [MODE [STEP]]`. The mode is a [Scenario] or a [Mutation].
  public static void main(String[] args) {
    String mode = args.length > 2 ? args[2] : Scenario.RANDOM_FAULTS.name();
    boolean isScenario = Stream.of(Scenario.values()).anyMatch(each -> each.name().equals(mode));
    long step = args.length > 3 ? Long.parseLong(args[3]) : 1;
    long failedSeeds = 0;
    for (long seed = Long.parseLong(args[0]); seed <= Long.parseLong(args[1]); seed += step) {
      Simulation.Outcome outcome =
          isScenario
              ? Simulation.run(seed, Scenario.valueOf(mode))
              : Mutation.valueOf(mode).run(seed);
      System.out.println(outcome);
      failedSeeds += outcome.violations().isEmpty() ? 0 : 1;
    }
    System.out.println(failedSeeds + " seeds with violations");
  }
}
