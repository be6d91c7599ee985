package io.elanus.server.rpc;

import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The encoded records of one cluster version, one per line: the name of a format, a tab, the
/// encoding.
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

  GoldenFile(Path path, Map<String, Format> formats) {
    this.path = path;
    this.formats = new TreeMap<>(formats);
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

  /// Returns the formats, record components and enum constants that no line covers.
  Set<String> missing() throws IOException, ReflectiveOperationException {
    Set<Object> covered = new HashSet<>();
    for (Line line : lines()) {
      covered.add(line.name());
      collect(format(line).decode().apply(line.encoded()), covered);
    }
    Set<Object> missing = new HashSet<>();
    for (Map.Entry<String, Format> entry : formats.entrySet()) {
      samples(entry.getKey(), entry.getValue()).forEach(sample -> missing.addAll(sample.covers()));
    }
    missing.removeAll(covered);
    return missing.stream().map(String::valueOf).collect(Collectors.toCollection(TreeSet::new));
  }

  /// Creates the file with samples that leave nothing [#missing]. They are chosen greedily, by most
  /// new coverage.
  void create() throws IOException, ReflectiveOperationException {
    Set<Object> covered = new HashSet<>();
    List<String> lines = new ArrayList<>();
    for (Map.Entry<String, Format> entry : formats.entrySet()) {
      Function<Object, String> encode = entry.getValue().encode();
      List<Sample> samples = samples(entry.getKey(), entry.getValue());
      IdentityHashMap<Sample, Integer> lengths = new IdentityHashMap<>();
      samples.forEach(sample -> lengths.put(sample, encode.apply(sample.value()).length()));
      samples.sort(Comparator.comparing(lengths::get)); // The shortest wins a tie.
      while (true) {
        samples.forEach(sample -> sample.covers().removeAll(covered));
        Sample best = Collections.max(samples, Comparator.comparingInt(s -> s.covers().size()));
        if (!covered.addAll(best.covers())) {
          break;
        }
        lines.add(entry.getKey() + "\t" + encode.apply(best.value()));
      }
    }
    Files.write(path, lines, StandardOpenOption.CREATE_NEW);
  }

  /// A value and the record types, components and enum constants that it exercises.
  private record Sample(Object value, Set<Object> covers) {}

  private static List<Sample> samples(String name, Format format)
      throws ReflectiveOperationException {
    RandomRecords random = new RandomRecords(name.hashCode());
    List<Sample> samples = new ArrayList<>();
    for (int i = 0; i < SAMPLES_PER_FORMAT; i++) {
      Object value = format.sample().apply(random);
      Set<Object> covers = new HashSet<>(Set.of(name));
      collect(value, covers);
      samples.add(new Sample(value, covers));
    }
    return samples;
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

  Path path() {
    return path;
  }

  @Override
  public String toString() {
    return path.toString();
  }
}
