package io.elanus.role.proxy.usage;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import io.elanus.base.time.Clock;
import io.elanus.role.proxy.usage.Tally.Total;
import io.elanus.wire.service.NodeService.Usage;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.ToLongBiFunction;
import org.jspecify.annotations.Nullable;

/// The usage of the collections, the users or the principals on one process.
///
/// Keys are ranked by their *load* in the current and the previous [#WINDOW], so earlier usage
/// neither helps nor hinders a key.
///
/// Usage is *pending* until the next [#export], which adds it to the key's own counters if the key
/// is among the busiest, and otherwise to those of the *rest*. It never moves again. So no counter
/// decreases or jumps when the busiest change, and each request is in exactly one of them.
///
/// Thread-safe: guarded by `this`.
///
/// @param <K> the key
public final class UsageTable<K> {
  static final Duration WINDOW = Duration.ofSeconds(20);
  static final int MAX_KEYS = 20_000;
  static final int MAX_EXPORTED = 50;

  /// The time for which only a key with a notable load can replace a newly exported one. Among many
  /// similar keys, chance would otherwise give Prometheus new series in every scrape.
  static final Duration TENURE = Duration.ofMinutes(5);

  /// The nominal CPU time for receiving a request and sending its response, which is not measured.
  /// It lets a flood of trivial or rejected requests count as load.
  private static final long REQUEST_NANOS = 100_000;

  private static final List<Total> TOTALS = List.of(Total.values());

  /// The totals of the latest two windows.
  private static final class Recent {
    /// Those of the current window, followed by those of the previous one.
    private final long[] totals = new long[2 * TOTALS.size()];

    private long window;

    private void advance(long now) {
      if (now > window) {
        for (int i = 0; i < TOTALS.size(); i++) {
          totals[TOTALS.size() + i] = now == window + 1 ? totals[i] : 0;
          totals[i] = 0;
        }
        window = now;
      }
    }

    void add(Tally usage, long now) {
      advance(now);
      for (int i = 0; i < TOTALS.size(); i++) {
        totals[i] += usage.get(TOTALS.get(i));
      }
    }

    @SuppressWarnings("EnumOrdinal") // An index of TOTALS.
    long get(Total total, long now) {
      advance(now);
      return totals[total.ordinal()] + totals[TOTALS.size() + total.ordinal()];
    }

    long load(long now) {
      return get(Total.CPU, now) + REQUEST_NANOS * get(Total.REQUESTS, now);
    }
  }

  private static final class Account {
    final Recent recent = new Recent();
    final Tally pending = new Tally();

    /// Kept while the key is not exported, so that its counters resume when it returns.
    @Nullable Series series;

    long exportedSinceNanos;
  }

  /// The exported counters of a key.
  ///
  /// @param labels identify the key to Prometheus
  /// @param counters must not be modified
  public record Series(String labels, Tally counters) {}

  /// The counters of the `busiest` keys, and those of the `rest`, which include usage without a
  /// key.
  public record Export(List<Series> busiest, Tally rest) {}

  private record Ranked<T>(T item, long load) {}

  private final Clock clock;
  private final long startNanos;

  @GuardedBy("this")
  private final Map<K, Account> accounts = new LinkedHashMap<>();

  /// The accounts of the latest export.
  @GuardedBy("this")
  private final Map<K, Account> exported = new LinkedHashMap<>();

  @GuardedBy("this")
  private final Tally rest = new Tally();

  @GuardedBy("this")
  private final Recent all = new Recent();

  UsageTable(Clock clock) {
    this.clock = clock;
    this.startNanos = clock.nanoTime();
  }

  private long window() {
    return (clock.nanoTime() - startNanos) / WINDOW.toNanos();
  }

  /// Charges `usage` to `key`, or to the rest if that is null.
  synchronized void add(@Nullable K key, Tally usage) {
    long now = window();
    all.add(usage, now);
    if (key == null) {
      rest.addAll(usage);
      return;
    }
    Account account = accounts.get(key);
    if (account == null) {
      if (accounts.size() >= MAX_KEYS) {
        evictQuiet(now);
      }
      account = new Account();
      accounts.put(key, account);
    }
    account.recent.add(usage, now);
    account.pending.addAll(usage);
  }

  /// Frees about half of the table or more, since fewer than half of any numbers exceed twice their
  /// mean.
  @GuardedBy("this")
  private void evictQuiet(long now) {
    long threshold = 2 * all.load(now) / accounts.size();
    for (K key : List.copyOf(accounts.keySet())) {
      Account account = accounts.get(key);
      if (account != null && account.recent.load(now) <= threshold && !exported.containsKey(key)) {
        remove(key);
      }
    }
  }

  @GuardedBy("this")
  private void remove(K key) {
    exported.remove(key);
    Account account = accounts.remove(key);
    if (account != null) {
      account.pending.drainTo(rest);
    }
  }

  /// Returns the keys that the next [#export] may choose: the exported ones, and the busiest
  /// others.
  public List<K> candidates() {
    List<Ranked<K>> others = new ArrayList<>();
    List<K> candidates;
    synchronized (this) {
      long now = window();
      candidates = new ArrayList<>(exported.keySet());
      for (Map.Entry<K, Account> entry : accounts.entrySet()) {
        long load = entry.getValue().recent.load(now);
        if ((load > 0 || !entry.getValue().pending.isEmpty())
            && !exported.containsKey(entry.getKey())) {
          others.add(new Ranked<>(entry.getKey(), load));
        }
      }
    }
    // More than can be exported, because some may have been dropped.
    candidates.addAll(top(others, 4 * MAX_EXPORTED));
    return candidates;
  }

  private static <T> List<T> top(List<Ranked<T>> ranked, int limit) {
    return ranked.stream()
        .sorted(Comparator.<Ranked<T>>comparingLong(Ranked::load).reversed())
        .limit(limit)
        .map(Ranked::item)
        .toList();
  }

  /// Chooses the busiest keys, and returns all counters.
  ///
  /// @param labels those of the [#candidates] that are known to exist. An exported key without an
  ///   entry keeps its labels, and one with other labels starts again at zero.
  /// @param dropped the candidates that no longer exist, which are forgotten
  /// @param sizeBytes gives the size of a key's series from its labels and counters
  /// @param maxBytes bounds the sum of those sizes
  public synchronized Export export(
      Map<K, String> labels,
      Set<K> dropped,
      ToLongBiFunction<String, Tally> sizeBytes,
      long maxBytes) {
    dropped.forEach(this::remove);
    List<K> contenders = contenders(labels.keySet());
    Set<K> previous = Set.copyOf(exported.keySet());
    exported.clear();
    List<Series> busiest = new ArrayList<>();
    long freeBytes = maxBytes;
    for (K key : contenders) {
      Account account = accounts.get(key);
      Series next = account == null ? null : nextSeries(account, labels.get(key));
      long bytes = next == null ? 0 : sizeBytes.applyAsLong(next.labels(), next.counters());
      if (account != null && next != null && bytes <= freeBytes) {
        freeBytes -= bytes;
        account.series = next;
        account.pending.clear();
        if (!previous.contains(key)) {
          account.exportedSinceNanos = clock.nanoTime();
        }
        exported.put(key, account);
        busiest.add(next);
      }
    }
    for (Account account : accounts.values()) {
      account.pending.drainTo(rest);
    }
    return new Export(busiest, new Tally().addAll(rest));
  }

  /// Returns the keys to export, busiest first. An exported key yields only to a much busier one.
  @GuardedBy("this")
  private List<K> contenders(Set<K> known) {
    long now = window();
    long active = accounts.values().stream().filter(each -> each.recent.load(now) > 0).count();
    // Half a percent of the total, or five times the mean.
    long notableLoad = all.load(now) / Math.max(200, active / 5);
    List<Ranked<K>> ranked = new ArrayList<>();
    for (Map.Entry<K, Account> entry : exported.entrySet()) {
      Account account = entry.getValue();
      boolean isNew = clock.nanoTime() - account.exportedSinceNanos < TENURE.toNanos();
      ranked.add(
          new Ranked<>(entry.getKey(), 2 * account.recent.load(now) + (isNew ? notableLoad : 0)));
    }
    for (K key : known) {
      Account account = accounts.get(key);
      if (account != null && !exported.containsKey(key)) {
        ranked.add(new Ranked<>(key, account.recent.load(now)));
      }
    }
    return top(ranked, MAX_EXPORTED);
  }

  /// Returns an account's series with its pending usage, or null if it has no labels.
  private static @Nullable Series nextSeries(Account account, @Nullable String labels) {
    Tally counters = new Tally().addAll(account.pending);
    Series last = account.series;
    if (last != null && (labels == null || labels.equals(last.labels()))) {
      return new Series(last.labels(), counters.addAll(last.counters()));
    }
    return labels == null ? null : new Series(labels, counters);
  }

  /// Returns the recent rates of up to `limit` keys, busiest first.
  <T> List<T> busiest(int limit, BiFunction<K, Usage, T> combine) {
    List<Ranked<T>> ranked = new ArrayList<>();
    synchronized (this) {
      long nanos = clock.nanoTime() - startNanos;
      for (Map.Entry<K, Account> entry : accounts.entrySet()) {
        Recent recent = entry.getValue().recent;
        long load = recent.load(nanos / WINDOW.toNanos());
        if (load > 0) {
          ranked.add(new Ranked<>(combine.apply(entry.getKey(), rates(recent, nanos)), load));
        }
      }
    }
    return top(ranked, limit);
  }

  /// Returns the recent rates of all usage.
  synchronized Usage total() {
    return rates(all, clock.nanoTime() - startNanos);
  }

  private static Usage rates(Recent recent, long ageNanos) {
    long now = ageNanos / WINDOW.toNanos();
    long nanos = Math.min(ageNanos, WINDOW.toNanos() + ageNanos % WINDOW.toNanos());
    double seconds = Math.max(1, nanos / 1e9);
    return new Usage(
        recent.get(Total.REQUESTS, now) / seconds,
        recent.get(Total.ERRORS, now) / seconds,
        recent.get(Total.LATENCY, now) / 1e9 / seconds,
        recent.get(Total.CPU, now) / 1e9 / seconds);
  }

  /// Returns the number of keys. Visible for testing.
  synchronized int size() {
    return accounts.size();
  }
}
