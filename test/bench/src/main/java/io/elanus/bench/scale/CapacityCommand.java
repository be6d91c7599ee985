package io.elanus.bench.scale;

import java.util.List;
import java.util.Locale;
import org.apache.commons.cli.CommandLine;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Option;
import org.apache.commons.cli.Options;
import org.apache.commons.cli.ParseException;

/// Prints the predictions of the [CapacityModel]. `--help` lists the inputs.
public final class CapacityCommand {
  private static final double MAX_VALUE = Integer.MAX_VALUE;

  /// A numeric option. One whose minimum is 1 is a count and must be an integer.
  private enum Input {
    NODES(10, 1, "Processes of all roles"),
    PROXIES(2, 1, "Proxies"),
    CHANNELS(16, 1, "PChannels (rootCoord.dmlChannelNum)"),
    COLLECTIONS(100, 1, "Collections, all loaded"),
    SHARDS(1, 1, "Shards per collection"),
    FIELDS(4, 1, "Fields per collection"),
    SEGMENTS(1_000, 0, "Segments of all collections"),
    WRITES(0, 0, "Insert, upsert and delete calls per second"),
    ROWS_PER_WRITE(100, 1, "Rows per call"),
    ROWS_PER_SEGMENT(100_000, 1, "Rows in a newly flushed segment"),
    READS(0, 0, "Strong searches and queries per second"),
    DDL(0, 0, "DDL calls per second"),
    ROUND_TRIP_US(500, 0, "Duration of an RPC to the coordinator, in microseconds");

    final int defaultValue;
    final int min;
    final String description;

    Input(int defaultValue, int min, String description) {
      this.defaultValue = defaultValue;
      this.min = min;
      this.description = description;
    }

    String option() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    double of(CommandLine line) {
      String text = line.getOptionValue(option(), Integer.toString(defaultValue));
      double value;
      try {
        value = Double.parseDouble(text);
      } catch (NumberFormatException e) {
        value = Double.NaN;
      }
      if (value >= min && value <= MAX_VALUE && (min == 0 || value == Math.rint(value))) {
        return value;
      }
      throw new IllegalArgumentException(
          "--%s needs %s from %d to %d, got '%s'"
              .formatted(
                  option(), min == 0 ? "a number" : "an integer", min, Integer.MAX_VALUE, text));
    }
  }

  private CapacityCommand() {}

  public static void main(String[] args) {
    try {
      System.out.println(run(List.of(args)));
    } catch (IllegalArgumentException e) {
      System.err.println(e.getMessage() + "; see --help");
      System.exit(2);
    }
  }

  /// Returns the text to print for the arguments: the predictions or the help.
  static String run(List<String> args) {
    CommandLine line = parse(args);
    if (line.hasOption("help")) {
      return help();
    }
    ClusterSize size =
        new ClusterSize(
            (int) Input.NODES.of(line),
            (int) Input.PROXIES.of(line),
            (int) Input.CHANNELS.of(line),
            (int) Input.COLLECTIONS.of(line),
            (int) Input.SHARDS.of(line),
            (int) Input.FIELDS.of(line),
            (long) Input.SEGMENTS.of(line));
    if (size.proxies() > size.nodes()) {
      throw new IllegalArgumentException(
          "--nodes includes the proxies, so it cannot be below --proxies");
    }
    if (size.shards() > size.channels()) {
      throw new IllegalArgumentException("--shards cannot exceed --channels");
    }
    Workload load =
        new Workload(
            Input.WRITES.of(line),
            (int) Input.ROWS_PER_WRITE.of(line),
            line.hasOption("auto-id"),
            (int) Input.ROWS_PER_SEGMENT.of(line),
            Input.READS.of(line),
            Input.DDL.of(line));
    double roundTripSeconds = Input.ROUND_TRIP_US.of(line) / 1e6;
    CapacityModel model = CapacityModel.MEASURED;
    return String.format(
        Locale.ROOT,
        """
        TSO calls        %10.0f per second
        Coordinator CPU  %10.2f cores
        Metadata         %10.1f MB, without etcd's indexes and history
        Recovery         %10.1f s, plus common.session.ttl after a crash\
        """,
        CapacityModel.tsoCalls(size, load, roundTripSeconds),
        model.cores(size, load, roundTripSeconds),
        model.metadataBytes(size, load) / 1e6,
        model.recoverySeconds(size));
  }

  private static CommandLine parse(List<String> args) {
    Options options =
        new Options()
            .addOption(Option.builder().longOpt("auto-id").get())
            .addOption(Option.builder("h").longOpt("help").get());
    for (Input input : Input.values()) {
      options.addOption(Option.builder().longOpt(input.option()).hasArg().get());
    }
    CommandLine line;
    try {
      line =
          new DefaultParser(/* allowPartialMatching= */ false)
              .parse(options, args.toArray(new String[0]));
    } catch (ParseException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
    if (!line.getArgList().isEmpty()) {
      throw new IllegalArgumentException(
          "unexpected argument '" + line.getArgList().getFirst() + "'");
    }
    return line;
  }

  private static String help() {
    StringBuilder text =
        new StringBuilder(
            """
            Usage: test/bench/run scale.CapacityCommand [OPTIONS]
            Estimates the load on a cluster's coordinator. CPU and recovery time were measured on two cores,
            with up to 1,000 nodes, 10,000 collections and 100,000 segments.

            """);
    for (Input input : Input.values()) {
      text.append(
          "  --%-20s %s (default: %d).%n"
              .formatted(input.option() + " N", input.description, input.defaultValue));
    }
    return text
        + "  --%-20s The written collections generate their primary keys.".formatted("auto-id");
  }
}
