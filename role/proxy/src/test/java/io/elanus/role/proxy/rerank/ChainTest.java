package io.elanus.role.proxy.rerank;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.error.DbException;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.common.ingest.JsonText;
import io.elanus.engine.expr.eval.GroupKey;
import io.elanus.role.proxy.api.FunctionChain;
import io.elanus.role.proxy.api.FunctionScore;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.role.proxy.reduce.Fusion;
import io.elanus.role.proxy.reduce.RankedRows;
import io.elanus.role.proxy.reduce.SearchReduce;
import io.elanus.wire.service.ReadResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.JsonNode;

/// Tests the steps of chains, and the validation of function chains.
class ChainTest {
  private static final CollectionSchema SCHEMA = FakeCluster.collection(/* shards= */ 1).schema();
  private static final FieldSchema DOC = Objects.requireNonNull(SCHEMA.dynamicField());

  /// Returns the hits of one query. The field `n` is 100 times the primary key, or null for key 9,
  /// and the dynamic key `g` is the key modulo 4.
  private static Fusion.Input input(MetricType metric, long[] keys, float... scores) {
    var numbers = new ColumnBuilder(DataType.INT64, /* dim= */ 0, keys.length);
    var documents = new ColumnBuilder(DataType.JSON, /* dim= */ 0, keys.length);
    for (long key : keys) {
      if (key == 9) {
        numbers.addNull();
      } else {
        numbers.addInteger(key * 100);
      }
      documents.addString("{\"g\":" + key % 4 + "}");
    }
    var waited = new ReadResponse.Wait(new VChannel("p_0_1v0"), HybridTs.ZERO, 0);
    var hits =
        new ReadResponse.Hits(
            new int[] {keys.length},
            PrimaryKeys.of(keys),
            scores,
            new ColumnBatch(
                keys.length,
                Map.of(FakeCluster.NUMBER_ID, numbers.build(), DOC.id(), documents.build())),
            keys.length,
            new ReadResponse.Cost(HybridTs.ZERO, 0, waited, 0, WorkCounts.NONE));
    return Fusion.Input.of(
        SearchReduce.merge(List.of(hits), metric, /* nq= */ 1, /* offset= */ 0, keys.length),
        metric,
        /* elementLevel= */ false);
  }

  private static long[] keys(long... keys) {
    return keys;
  }

  private static RankedRows run(Chain chain, Fusion.Input... searches) {
    HitTable table = HitTable.start(chain, List.of(searches), Integer.MAX_VALUE);
    chain.steps.forEach(table::apply);
    return table.result();
  }

  private static Chain reranker(List<String> inputs, String params) {
    Map<String, String> pairs = new TreeMap<>();
    Stream.of(params.split(" "))
        .map(pair -> pair.split("="))
        .forEach(pair -> pairs.put(pair[0], pair[1]));
    var function = new FunctionScore.Function("Rerank", inputs, List.of(), pairs);
    return Objects.requireNonNull(
        ChainParser.forSearch(new FunctionScore(List.of(function), Map.of()), SCHEMA, /* nq= */ 1));
  }

  private static Chain decay(String params) {
    return reranker(List.of("n"), "reranker=decay " + params);
  }

  /// Parses operators of the form `NAME|COLUMNS|PARAMS`, separated by ` > `. A function stands for
  /// a map to the score.
  private static Chain formula(String text) {
    List<FunctionChain.Op> ops = new ArrayList<>();
    for (String op : text.split(" > ", -1)) {
      String[] parts = op.split("\\|", -1);
      List<String> columns = parts[1].isEmpty() ? List.of() : List.of(parts[1].split(" "));
      Map<String, JsonNode> params = new TreeMap<>();
      JsonText.mapper().readTree("{" + parts[2].replace('\'', '"') + "}").forEachEntry(params::put);
      ops.add(
          List.of("sort", "limit", "group_by", "merge", "filter").contains(parts[0])
              ? new FunctionChain.Op(parts[0], /* expr= */ null, columns, List.of(), params)
              : new FunctionChain.Op(
                  "map",
                  new FunctionChain.Call(parts[0], columns, /* hasLiterals= */ false, params),
                  List.of(),
                  List.of("$score"),
                  Map.of()));
    }
    var chain = new FunctionChain("FunctionChainStageL2Rerank", ops);
    return Objects.requireNonNull(
        ChainParser.forSearch(FunctionScore.NONE.withChains(List.of(chain)), SCHEMA, /* nq= */ 1));
  }

  @ParameterizedTest
  @EnumSource(MetricType.class)
  void decayRanksBestHitFirst(MetricType metric) {
    Fusion.Input search =
        metric.isLargerBetter()
            ? input(metric, keys(3, 1, 2), 0.9f, 0.5f, 0.1f)
            : input(metric, keys(3, 1, 2), 0.1f, 0.5f, 0.9f);
    for (MetricType other : MetricType.values()) {
      for (String normalized : List.of("", " norm_score=false", " norm_score=true")) {
        // All rows are within the offset, and the second search scores them alike.
        Chain chain = decay("function=exp origin=0 scale=1 offset=300 score_mode=sum" + normalized);
        assertThat(run(chain, search, input(other, keys(1, 2, 3), 0.5f, 0.5f, 0.5f)).keys())
            .as("with %s%s", other, normalized)
            .isEqualTo(PrimaryKeys.of(3L, 1L, 2L));
      }
    }
  }

  /// Returns the expected factor for origin 250, scale 200, offset 50 and decay 0.25.
  private static double decayFactor(String curve, double number) {
    double distance = Math.max(0, Math.abs(number - 250) - 50);
    return switch (curve) {
      case "gauss" -> Math.pow(0.25, distance * distance / (200 * 200));
      case "exp" -> Math.pow(0.25, distance / 200);
      default -> Math.max(0.25, 1 - 0.75 * distance / 200);
    };
  }

  /// Key 2 is found by both searches, with the scores 8 and 6.
  @ParameterizedTest
  @CsvSource({"max, 8", "sum, 14", "avg, 7"})
  void decaysScoresWithDistanceFromOrigin(String mode, double second) {
    for (String curve : List.of("gauss", "exp", "linear")) {
      RankedRows hits =
          run(
              decay(
                  "origin=250 scale=200 offset=50 decay=0.25 function="
                      + curve
                      + " score_mode="
                      + mode),
              input(MetricType.IP, keys(1, 2, 3), 9f, 8f, 7f),
              input(MetricType.IP, keys(2, 7, 9), 6f, 5f, 4f));
      Map<Object, Double> expected =
          Map.of(
              1L,
              9 * decayFactor(curve, 100),
              2L,
              second * decayFactor(curve, 200),
              3L,
              7 * decayFactor(curve, 300),
              7L,
              5 * decayFactor(curve, 700),
              9L,
              0.0);

      assertThat(hits.counts()).containsExactly(5);
      for (int i = 0; i < 5; i++) {
        assertThat((double) hits.scores()[i])
            .isCloseTo(Objects.requireNonNull(expected.get(hits.keys().keyAt(i))), within(1e-5));
        assertThat(i == 0 || hits.scores()[i] <= hits.scores()[i - 1]).isTrue();
      }
    }
  }

  @Test
  void decayOrdersScoresBelowTheSmallestFloat() {
    RankedRows hits =
        run(
            decay("function=exp origin=1000 scale=1"),
            input(MetricType.IP, keys(1, 2, 3), 3f, 2f, 1f));

    assertThat(hits.keys()).isEqualTo(PrimaryKeys.of(3L, 2L, 1L));
    assertThat(hits.scores()).containsOnly(0f);
  }

  /// The groups are {1, 5}, {2, 6} and {3}, with the scores {10, 1}, {9, 8} and {7}.
  @ParameterizedTest
  @CsvSource({"MAX, 2, 1 5 2 6 3", "SUM, 2, 2 6 1 5 3", "AVG, 2, 2 6 3 1 5", "SUM, 1, 1 2 3"})
  void ranksGroupsByMaxSumOrAverage(Fusion.ScoreMode mode, int size, String expected) {
    Chain chain =
        reranker(List.of(), "reranker=weighted weights=[1] norm_score=false")
            .grouped(
                new GroupKey(DOC, List.of("g"), DataType.INT64, /* strict= */ false), size, mode);

    assertThat(run(chain, input(MetricType.IP, keys(1, 2, 6, 3, 5), 10, 9, 8, 7, 1)).keys())
        .isEqualTo(keysOf(expected));
  }

  private static PrimaryKeys keysOf(String text) {
    return PrimaryKeys.of(Stream.of(text.split(" ")).mapToLong(Long::parseLong).toArray());
  }

  /// The hits 1, 9, 2 and 5 have the scores 4, 3, 2 and 1.
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      textBlock =
          """
          num_combine|$score n|'null_policy':'skip'; 1 9 2 5; 400 3 400 500
          num_combine|$score n|'null_policy':'as_zero' > sort|$score|'desc':true; 5 1 2 9; 500 400 400 0
          num_combine|$score $id|'mode':'weighted','weights':[2,-1]; 1 9 2 5; 7 -3 2 -3
          num_combine|$score n $id|'mode':'avg','null_policy':'skip' > limit||'limit':2; 1 9; 35 6
          num_combine|$score $id|'mode':'min' > sort|$score n|; 1 5 2 9; 1 1 2 3
          decay|$id|'function':'exp','origin':1,'scale':4 > round_decimal|$score|'decimal':1; 1 9 2 5; 1 0.3 0.8 0.5
          sort|n|'desc':true > limit||'limit':9223372036854775807,'offset':1; 2 1 9; 2 4 3
          sort|$meta["g"]|'desc':true,'$input_data_types':[11]; 2 1 5 9; 2 4 1 3
          group_by|$meta["g"]|'field':'$meta[\\"g\\"]','$input_data_types':[5],'group_size':2,'limit':1; 1 9; 4 3
          """)
  void appliesOperatorsInOrder(String chain, String keys, String scores) {
    RankedRows hits = run(formula(chain), input(MetricType.IP, keys(1, 9, 2, 5), 4, 3, 2, 1));

    assertThat(hits.keys()).isEqualTo(keysOf(keys));
    assertThat(hits.scores())
        .containsExactly(Stream.of(scores.split(" ")).map(Float::valueOf).toArray(Float[]::new));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      textBlock =
          """
          num_combine|$score n|; $score contains null for primary key 9
          num_combine|$score $id|'mode':'weighted','weights':[1e39,1]; $score contains non-finite
          num_combine|$score n|'null_polcy':'skip'; parameter "null_polcy" is not supported
          num_combine|$score n|'weights':[1,2]; weights apply only to the mode weighted
          num_combine|$score v|; unsupported field type FloatVector
          num_combine|$score $ts|; unsupported function chain system input "$ts"
          decay|n|'function':'exp','origin':0,'scale':0; scale must be > 0
          round_decimal|n|'decimal':1; must be Float32
          rerank_model|n|'queries':['q']; must be VarChar
          sort|g|; must use explicit $meta[...] syntax
          sort|$meta["g"]|; requires an explicit data_type
          sort|n|'tie_break_col':'id'; must be the same as the inputs
          limit||'limit':1.5; must be an integer
          limit||'limit':1e30; must be an integer
          merge||'strategy':'rrf'; merge is not supported in ordinary search
          filter||; operator filter is not supported
          """)
  void rejectsInvalidChains(String chain, String message) {
    assertThatThrownBy(() -> run(formula(chain), input(MetricType.IP, keys(1, 9), 4, 3)))
        .isInstanceOf(DbException.class)
        .hasMessageContaining(message);
  }

  /// A rounded distance is still a distance, and the result of any other function is a relevance.
  @ParameterizedTest
  @CsvSource(
      delimiter = ';',
      quoteCharacter = '`',
      textBlock =
          """
          round_decimal|$score|'decimal':1; 1 2
          num_combine|$score $id|'mode':'sum' > round_decimal|$score|'decimal':1; 3 2
          """)
  void roundingKeepsTheDirectionOfGroups(String maps, String expected) {
    Chain chain = formula(maps + " > group_by|n|'field':'n','group_size':1,'limit':2");

    assertThat(run(chain, input(MetricType.L2, keys(1, 2, 3), 0.11f, 0.52f, 0.93f)).keys())
        .isEqualTo(keysOf(expected));
  }

  @Test
  void boundsTheWorkPerHit() {
    assertThatThrownBy(() -> formula("sort|n| > ".repeat(64) + "sort|n|"))
        .hasMessageContaining("at most 64");
    assertThatThrownBy(() -> formula("num_combine|" + "n ".repeat(64) + "n|"))
        .hasMessageContaining("at most 64");
  }
}
