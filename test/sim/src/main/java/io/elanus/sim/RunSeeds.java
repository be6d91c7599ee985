package io.elanus.sim;

/// Command-line tool that runs a range of seeds and prints each outcome.
public final class RunSeeds {
  private RunSeeds() {}

  /// Usage: `RunSeeds FIRST LAST [MODE [STEP]]`. The mode is a mutation, `NONE`, or `REPLICATION`
  /// for the [ReplicationSimulation].
  public static void main(String[] args) {
    boolean replication = args.length > 2 && args[2].equals("REPLICATION");
    Mutation mutation = args.length > 2 && !replication ? Mutation.valueOf(args[2]) : Mutation.NONE;
    long step = args.length > 3 ? Long.parseLong(args[3]) : 1;
    long failedSeeds = 0;
    for (long seed = Long.parseLong(args[0]); seed <= Long.parseLong(args[1]); seed += step) {
      Simulation.Outcome outcome =
          replication ? ReplicationSimulation.run(seed, mutation) : Simulation.run(seed, mutation);
      System.out.println(outcome);
      failedSeeds += outcome.violations().isEmpty() ? 0 : 1;
      if (failedSeeds > 0 && mutation != Mutation.NONE) {
        break; // The mutation has been detected.
      }
    }
    System.out.println(failedSeeds + " seeds with violations");
  }
}
