package io.elanus.sim;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.OptionalLong;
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

/// Checks that every [Mutation] is detected by its checker, and that the same scenario and seed
/// pass all checkers without it.
class MutationTest {
  /// The first seed usually suffices. The rarest mutations show on a third of the seeds, which this
  /// many miss about once in a million runs. A seed also selects the [GrayFailure], and any this
  /// many consecutive ones include a cut from the object store, which exposes the detector's
  /// mutations.
  private static final long MAX_SEEDS = 32;

  /// Matches the rule and mutation columns of the specification's table.
  private static final Pattern ROW =
      Pattern.compile("^\\| ([A-Z]-\\d+) \\| `([A-Z_]+)` \\|", Pattern.MULTILINE);

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
  @Tag("full")
  void detectsEveryMutation(Mutation mutation) {
    long first = SimRuns.firstSeed();
    OptionalLong detectingSeed =
        LongStream.range(first, first + MAX_SEEDS)
            .filter(seed ->
                mutation.run(seed).violations().stream()
                    .limit(1)
                    .anyMatch(violation -> violation.contains(mutation.message())))
            .findFirst();

    assertThat(detectingSeed)
        .as(
            "%s fails in %s within %s seeds from %s",
            mutation.checker(), mutation.scenario(), MAX_SEEDS, first)
        .isPresent();
    long seed = detectingSeed.orElseThrow();
    assertThat(SimRuns.outcome(seed, mutation.scenario()).violations())
        .as("%s without a mutation, seed %s", mutation.scenario(), seed)
        .isEmpty();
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
