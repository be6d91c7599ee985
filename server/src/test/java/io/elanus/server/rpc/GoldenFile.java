package io.elanus.server.rpc;

import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// An append-only file of encoded records, one per line: the name of a format, a tab, the encoding.
final class GoldenFile {
  private static final int SAMPLES_PER_FORMAT = 200;
  private static final Set<Object> DEFAULTS = Set.of(0, 0L, 0f, 0d, false, "", List.of(), Map.of());

  /// One kind of record and its conversion to and from a line of text.
  record Format(
      Function<RandomRecords, Object> sample,
      Function<Object, String> encode,
      Function<String, Object> decode) {}

  record Line(int number, String name, String encoded) {}

  private final Path path;
  private final Map<String, Format> formats;

  GoldenFile(String name, Map<String, Format> formats) {
    this.path = Path.of("src/test/golden", name);
    this.formats = new TreeMap<>(formats);
  }

  Set<String> formatNames() {
    return formats.keySet();
  }

  Format format(Line line) {
    return Objects.requireNonNull(
        formats.get(line.name()), line.name() + " was renamed or removed");
  }

  List<Line> lines() throws IOException {
    List<Line> lines = new ArrayList<>();
    for (String line : Files.readAllLines(path)) {
      String[] parts = line.split("\t", 2);
      lines.add(new Line(lines.size() + 1, parts[0], parts[1]));
    }
    return lines;
  }

  /// Appends samples of the formats, record components and enum constants that no line covers yet.
  void appendMissing() throws IOException, ReflectiveOperationException {
    Set<Object> covered = new HashSet<>();
    for (Line line : lines()) {
      covered.add(line.name());
      collect(format(line).decode().apply(line.encoded()), covered);
    }
    List<String> added = new ArrayList<>();
    for (Map.Entry<String, Format> entry : formats.entrySet()) {
      List<Candidate> candidates = candidates(entry.getKey(), entry.getValue());
      while (true) {
        candidates.forEach(candidate -> candidate.covers().removeAll(covered));
        Candidate best = candidates.stream().min(Candidate.BEST_FIRST).orElseThrow();
        if (!covered.addAll(best.covers())) {
          break;
        }
        added.add(entry.getKey() + "\t" + best.encoded());
      }
    }
    Files.write(path, added, StandardOpenOption.APPEND);
  }

  /// An encoded sample and the record types, components and enum constants that it exercises.
  /// Samples are chosen greedily, by most new coverage.
  private record Candidate(String encoded, Set<Object> covers) {
    static final Comparator<Candidate> BEST_FIRST =
        Comparator.<Candidate>comparingInt(candidate -> -candidate.covers().size())
            .thenComparingInt(candidate -> candidate.encoded().length());
  }

  private static List<Candidate> candidates(String name, Format format)
      throws ReflectiveOperationException {
    RandomRecords samples = new RandomRecords(name.hashCode());
    List<Candidate> candidates = new ArrayList<>();
    for (int i = 0; i < SAMPLES_PER_FORMAT; i++) {
      Object value = format.sample().apply(samples);
      Set<Object> covers = new HashSet<>(Set.of(name));
      collect(value, covers);
      candidates.add(new Candidate(format.encode().apply(value), covers));
    }
    return candidates;
  }

  /// Adds the record types, non-default components and enum constants that occur in `value` to
  /// `covered`.
  private static void collect(@Nullable Object value, Set<Object> covered)
      throws ReflectiveOperationException {
    switch (value) {
      case Enum<?> constant -> covered.add(constant);
      case Map<?, ?> map -> collect(List.of(map.keySet(), map.values()), covered);
      case Collection<?> items -> {
        for (Object item : items) {
          collect(item, covered);
        }
      }
      case Record record -> {
        covered.add(record.getClass());
        for (RecordComponent component : record.getClass().getRecordComponents()) {
          component.getAccessor().setAccessible(true);
          Object member = component.getAccessor().invoke(record);
          // A default value would survive a decoder that ignores the component.
          if (member != null && !DEFAULTS.contains(member)) {
            covered.add(component.getAccessor());
            collect(member, covered);
          }
        }
      }
      case null, default -> {}
    }
  }

  @Override
  public String toString() {
    return path.toString();
  }
}
