package io.elanus.base.trace;

import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Sums how the conditions of a request's filters were evaluated, for `explain`. Code that runs
/// within [#bind] finds the profile in [#current], without a parameter through every layer.
///
/// Thread-safe.
public final class FilterProfile {
  /// The most conditions that are listed. Further ones are summed as [#OTHERS].
  public static final int MAX_CONDITIONS = 100;

  public static final String OTHERS = "(other conditions)";

  private static final ScopedValue<FilterProfile> CURRENT = ScopedValue.newInstance();

  /// By condition in the order of their first use, and then by method.
  private final Map<String, Map<String, Entry>> entries = new LinkedHashMap<>();

  /// The rows and bytes that one method, such as `scan`, has touched for one condition.
  public record Entry(String condition, String method, long rows, long bytes) {
    private Entry plus(Entry other) {
      return new Entry(condition, method, rows + other.rows, bytes + other.bytes);
    }
  }

  /// Runs `work` with the profile of `span`, if it has one, as the current one of this thread.
  public static <T extends @Nullable Object> T bind(Span span, Supplier<T> work) {
    FilterProfile profile = span.filterProfile();
    return profile == null ? work.get() : ScopedValue.where(CURRENT, profile).call(work::get);
  }

  /// Returns the profile that is bound to this thread, or null if the request is not explained.
  public static @Nullable FilterProfile current() {
    return CURRENT.isBound() ? CURRENT.get() : null;
  }

  /// Adds to the sums of a condition and a method.
  public synchronized void add(String condition, String method, long rows, long bytes) {
    boolean isListed = entries.size() < MAX_CONDITIONS || entries.containsKey(condition);
    Entry entry = new Entry(isListed ? condition : OTHERS, method, rows, bytes);
    entries
        .computeIfAbsent(entry.condition, _ -> new TreeMap<>())
        .merge(method, entry, Entry::plus);
  }

  /// Returns the sums so far, grouped by condition.
  public synchronized List<Entry> entries() {
    return entries.values().stream().flatMap(methods -> methods.values().stream()).toList();
  }
}
