package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Checks that the simulation detects every [Mutation] within [#MAX_SEEDS] seeds. The seed recorded
/// in the mutation is tried first; the others are needed only if a code change has altered the
/// schedule.
class MutationTest {
  private static final long MAX_SEEDS = 200;

  /// Matches the rule and mutation columns of the specification's table.
  private static final Pattern ROW =
      Pattern.compile("^\\| ([A-Z]-\\d+) \\| `([A-Z_]+)` \\|", Pattern.MULTILINE);

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  @Tag("full")
  void detectsEveryMutation(Mutation mutation) {
    long detectingSeed =
        LongStream.concat(LongStream.of(mutation.firstSeed()), LongStream.rangeClosed(1, MAX_SEEDS))
            .filter(seed -> !Simulation.run(seed, mutation).violations().isEmpty())
            .findFirst()
            .orElse(-1);

    System.out.println(mutation + " is detected by seed " + detectingSeed);
    assertThat(detectingSeed).as("found within %s seeds", MAX_SEEDS).isPositive();
  }

  @Test
  void specListsEveryMutation() throws IOException {
    String spec = Files.readString(Path.of("../../docs/internals/spec/README.md"));
    Set<String> listed = new TreeSet<>();
    Matcher row = ROW.matcher(spec);
    while (row.find()) {
      listed.add(row.group(1) + " " + row.group(2));
    }
    Set<String> present = new TreeSet<>();
    Set<String> families = new TreeSet<>();
    Stream.of(Mutation.values())
        .filter(mutation -> mutation != Mutation.NONE)
        .forEach(mutation -> {
          present.add(mutation.rule() + " " + mutation);
          families.add(mutation.rule().substring(0, 1));
        });

    assertThat(listed).isEqualTo(present);
    assertThat(families).contains("B", "T", "W", "C", "P");
  }
}
