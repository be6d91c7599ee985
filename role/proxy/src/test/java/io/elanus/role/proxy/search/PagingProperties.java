package io.elanus.role.proxy.search;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.random.Rng;
import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.schema.DataType;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.api.ReadTarget;
import io.elanus.role.proxy.api.SearchRequest;
import io.elanus.role.proxy.api.SearchResponse;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.testkit.Seeds;
import io.elanus.wire.service.CallContext;
import io.elanus.wire.service.ReadRequest;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/// Reads pages from shards whose searches miss other rows at each depth. The rows rank by their
/// keys, and the field `n` holds their groups.
class PagingProperties {
  private static final int ROWS = 3000;
  private static final int QUERIES = 2;

  /// @param groupRows the number of rows per group, or 0 for a search without groups
  /// @param tiedRows the number of rows with the same score
  private record Model(int shards, int groupRows, int tiedRows, double missRate) {
    long groupOf(long key) {
      return groupRows == 0 ? key : key % (ROWS / groupRows);
    }

    ReadResponse search(ReadRequest.Search search, int shard) {
      int k = search.target().k();
      SplittableRandom random = new SplittableRandom(k * 7L + shard);
      int[] counts = new int[QUERIES];
      LongStream.Builder found = LongStream.builder();
      for (int query = 0; query < QUERIES; query++) {
        Set<Long> groups = new HashSet<>();
        for (long key = shard; key < ROWS && counts[query] < k; key += shards) {
          if (random.nextDouble() >= missRate && groups.add(groupOf(key))) {
            found.add(key);
            counts[query]++;
          }
        }
      }
      long[] keys = found.build().toArray();
      float[] scores = new float[keys.length];
      ColumnBuilder numbers = new ColumnBuilder(DataType.INT64, /* dim= */ 0, keys.length);
      for (int i = 0; i < keys.length; i++) {
        scores[i] = (float) Math.floorDiv(keys[i], tiedRows);
        numbers.addInteger(groupOf(keys[i]));
      }
      ColumnBatch fields =
          new ColumnBatch(
              keys.length,
              search.outputs().isEmpty()
                  ? Map.of()
                  : Map.of(FakeCluster.NUMBER_ID, numbers.build()));
      return new ReadResponse.Hits(
          counts, PrimaryKeys.of(keys), scores, fields, ROWS, FakeCluster.cost(search));
    }

    /// Returns the keys in the pages of the last query, which must all be full.
    List<Long> read(int start, int limit, int pages) {
      FakeCluster cluster = new FakeCluster(FakeCluster.collection(shards));
      cluster.reader =
          request ->
              search(
                  (ReadRequest.Search) request,
                  cluster.meta.vchannels().indexOf(request.scope().vchannel()));
      var proxy = cluster.proxy();
      Map<String, String> params = new TreeMap<>(Map.of("topk", Integer.toString(limit)));
      if (groupRows > 0) {
        params.put("group_by_field", "n");
      }
      List<Long> keys = new ArrayList<>();
      for (int page = 0; page < pages; page++) {
        params.put("offset", Integer.toString(start + page * limit));
        SearchRequest request =
            new SearchRequest(
                new ReadTarget("default", "c", List.of(), "", Map.of(), List.of("n")),
                new SearchRequest.Queries(
                    DataType.FLOAT_VECTOR, Collections.nCopies(QUERIES, new byte[8]), QUERIES),
                params,
                new Consistency(
                    /* useDefault= */ false, ConsistencyLevel.STRONG, /* guaranteeTimestamp= */ 0));
        SearchResponse response =
            cluster.threads.await(proxy.search(CallContext.background("test"), request));
        assertThat(response.counts()).containsOnly(limit);
        for (int hit = (QUERIES - 1) * limit; hit < QUERIES * limit; hit++) {
          long key = (Long) response.keys().keyAt(hit);
          assertThat(response.fields().columns().getFirst().column().integerAt(hit))
              .isEqualTo(groupOf(key));
          keys.add(key);
        }
      }
      return keys;
    }
  }

  private static Model model(Rng rng, double missRate) {
    return new Model(
        1 + rng.nextInt(3), 3 * rng.nextInt(2), rng.nextInt(2) == 0 ? 1 : 50, missRate);
  }

  @Test
  void pagesRepeatNoRowOrGroup() {
    Seeds.forEach(
        "pages",
        20,
        rng -> {
          Model model = model(rng, /* missRate= */ 0.1 * (1 + rng.nextInt(5)));
          List<Long> keys =
              model.read(/* start= */ 3 * rng.nextInt(2), 1 + rng.nextInt(12), /* pages= */ 30);

          assertThat(keys.stream().map(model::groupOf)).doesNotHaveDuplicates();
        });
  }

  @Test
  void pagesOfAnExactSearchEqualOneLongSearch() {
    Seeds.forEach(
        "exact pages",
        10,
        rng -> {
          int start = rng.nextInt(4);
          int limit = 1 + rng.nextInt(12);

          assertThat(model(rng, /* missRate= */ 0).read(start, limit, /* pages= */ 20))
              .isEqualTo(LongStream.range(start, start + 20L * limit).boxed().toList());
        });
  }

  @Test
  void pagesStayInOrderAndMeetTheRecallOfTheirSearches() {
    List<Long> keys =
        new Model(/* shards= */ 2, /* groupRows= */ 0, /* tiedRows= */ 1, /* missRate= */ 0.02)
            .read(/* start= */ 0, /* limit= */ 50, /* pages= */ 40);

    assertThat(keys).isSorted();
    assertThat(keys.stream().filter(key -> key < keys.size()).count()).isGreaterThan(1940);
  }
}
