package io.elanus.role.proxy.usage;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.random.Rng;
import io.elanus.role.proxy.usage.Tally.Total;
import io.elanus.role.proxy.usage.UsageTable.Export;
import io.elanus.role.proxy.usage.UsageTable.Series;
import io.elanus.testkit.TestThreads;
import io.elanus.wire.service.NodeService.Usage;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/// Tests the ranking, the bounds, and the counters that Prometheus sees.
class UsageTableTest {
  private static final String REST = "rest";

  private final TestThreads threads = new TestThreads();
  private final UsageTable<String> table = new UsageTable<>(threads.clock());

  private void request(String key, long count) {
    table.add(key, new Tally().add(Total.REQUESTS, count));
  }

  private void requestEach(int keys, long count) {
    for (int i = 0; i < keys; i++) {
      request("k" + i, count);
    }
  }

  /// Returns the requests by label, where each key is its own label.
  private Map<String, Long> scrape() {
    Map<String, String> labels = new LinkedHashMap<>();
    table.candidates().forEach(key -> labels.put(key, key));
    return scrape(labels, Set.of());
  }

  private Map<String, Long> scrape(Map<String, String> labels, Set<String> dropped) {
    Export export = table.export(labels, dropped, (_, _) -> 1, Long.MAX_VALUE);
    Map<String, Long> requests = new LinkedHashMap<>();
    for (Series series : export.busiest()) {
      requests.put(series.labels(), series.counters().get(Total.REQUESTS));
    }
    requests.put(REST, export.rest().get(Total.REQUESTS));
    return requests;
  }

  @Test
  void countersNeverDecreaseAndCountEveryRequestOnceWhileTheBusiestChange() {
    Rng rng = new Rng(1);
    Map<String, Long> latest = new HashMap<>();
    long sent = 0;
    for (int round = 0; round < 100; round++) {
      requestEach(/* keys= */ 300, /* count= */ 1);
      for (int i = 0; i < 20; i++) {
        request("k" + rng.nextInt(300), 500);
      }
      sent += 300 + 20 * 500;
      threads.advance(Duration.ofSeconds(15));

      Map<String, Long> scraped = scrape();

      assertThat(scraped).hasSize(UsageTable.MAX_EXPORTED + 1);
      scraped.forEach((label, count) ->
          assertThat(count).isGreaterThanOrEqualTo(latest.getOrDefault(label, 0L)));
      latest.putAll(scraped);
      assertThat(latest.values().stream().mapToLong(Long::longValue).sum()).isEqualTo(sent);
    }
    assertThat(latest).hasSizeGreaterThan(4 * UsageTable.MAX_EXPORTED);
  }

  @Test
  void keyThatWasQuietForLongIsNamedByTheNextScrape() {
    request("noisy", 1);
    threads.advance(Duration.ofDays(1));
    requestEach(UsageTable.MAX_EXPORTED, 1_000_000_000);
    assertThat(scrape()).doesNotContainKey("noisy");
    threads.advance(UsageTable.WINDOW.multipliedBy(2));

    requestEach(/* keys= */ 10_000, /* count= */ 1);
    request("noisy", 100);

    assertThat(table.busiest(1, (key, _) -> key)).containsExactly("noisy");
    assertThat(scrape()).containsEntry("noisy", 100L);
  }

  @Test
  void similarKeysDoNotReplaceEachOtherInEveryScrape() {
    requestEach(/* keys= */ 1000, /* count= */ 1);
    Set<String> first = scrape().keySet();
    threads.advance(UsageTable.WINDOW.multipliedBy(2));
    for (int i = 0; i < 1000; i++) {
      request("other" + i, 1);
    }
    assertThat(scrape().keySet()).isEqualTo(first);

    threads.advance(UsageTable.TENURE);
    request("other1", 1);
    assertThat(scrape()).containsKey("other1");
  }

  @Test
  void floodOfKeysIsBoundedAndDoesNotHideANoisyOne() {
    int keys = 3 * UsageTable.MAX_KEYS;
    for (int i = 0; i < keys; i++) {
      request("k" + i, 1);
      if (i % 100 == 0) {
        request("noisy", 1);
      }
      assertThat(table.size()).isLessThanOrEqualTo(UsageTable.MAX_KEYS);
    }

    Map<String, Long> scraped = scrape();

    assertThat(scraped).containsEntry("noisy", keys / 100L);
    assertThat(scraped.values().stream().mapToLong(Long::longValue).sum())
        .isEqualTo(keys + keys / 100);
  }

  @Test
  void droppedKeyLeavesAndRenamedKeyStartsAgain() {
    request("a", 5);
    request("b", 7);
    scrape();
    request("a", 1);
    request("b", 2);

    // The counters of the name "a" must not jump by those that "b" had under its old name.
    assertThat(scrape(Map.of("b", "a"), Set.of("a"))).isEqualTo(Map.of("a", 2L, REST, 1L));
    assertThat(table.candidates()).containsExactly("b");
  }

  @Test
  void withoutNamesExportedKeysKeepTheirsAndOthersJoinTheRest() {
    request("a", 5);
    scrape();
    request("a", 1);
    request("b", 2);

    assertThat(scrape(Map.of(), Set.of())).isEqualTo(Map.of("a", 6L, REST, 2L));
  }

  @Test
  void ratesCoverTheLastTwoWindows() {
    for (int second = 0; second < 90; second++) {
      request("a", second < 60 ? 1000 : 3);
      threads.advance(Duration.ofSeconds(1));
    }

    assertThat(table.busiest(10, (_, usage) -> usage)).isEqualTo(List.of(new Usage(3, 0, 0, 0)));
    threads.advance(UsageTable.WINDOW.multipliedBy(2));
    assertThat(table.total()).isEqualTo(Usage.NONE);
  }
}
