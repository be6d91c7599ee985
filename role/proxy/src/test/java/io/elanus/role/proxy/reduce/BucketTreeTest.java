package io.elanus.role.proxy.reduce;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.column.ColumnBatch;
import io.elanus.base.column.ColumnBuilder;
import io.elanus.base.column.PrimaryKeys;
import io.elanus.base.id.VChannel;
import io.elanus.base.schema.CollectionSchema;
import io.elanus.base.schema.DataType;
import io.elanus.base.schema.FieldSchema;
import io.elanus.base.schema.MetricType;
import io.elanus.base.time.HybridTs;
import io.elanus.base.work.WorkCounts;
import io.elanus.common.ingest.NamedColumn;
import io.elanus.role.proxy.api.Bucket;
import io.elanus.wire.service.ReadResponse;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/// Tests the buckets of search aggregations.
class BucketTreeTest {
  private static final FieldSchema BRAND = FieldSchema.of(101, "brand", DataType.VARCHAR);
  private static final FieldSchema SIZE = FieldSchema.of(102, "size", DataType.INT64);
  private static final FieldSchema PRICE = FieldSchema.of(103, "price", DataType.DOUBLE);
  private static final CollectionSchema SCHEMA =
      new CollectionSchema(
          "c", "", /* dynamicFieldEnabled= */ false, /* version= */ 0, List.of(BRAND, SIZE, PRICE));

  private static final Aggregation.Metric MEAN =
      new Aggregation.Metric(Aggregation.Function.AVG, PRICE);

  /// Returns six hits of one query in distance order, with the keys 1 to 6. Each row lists brand,
  /// size and price; hits 5 and 6 repeat the values of hits 1 and 2.
  private static RankedRows hits() {
    ColumnBuilder brands = new ColumnBuilder(DataType.VARCHAR, /* dim= */ 0, 6);
    ColumnBuilder sizes = new ColumnBuilder(DataType.INT64, /* dim= */ 0, 6);
    ColumnBuilder prices = new ColumnBuilder(DataType.DOUBLE, /* dim= */ 0, 6);
    Object[][] rows = {{"b", 1, 10.0}, {"a", 1, 4.0}, {"b", 2, 20.0}, {null, 1, 9.0}};
    for (Object[] row : new Object[][] {rows[0], rows[1], rows[2], rows[3], rows[0], rows[1]}) {
      if (row[0] == null) {
        brands.addNull();
      } else {
        brands.addString((String) row[0]);
      }
      sizes.addInteger((int) row[1]);
      prices.addDouble((double) row[2]);
    }
    // Placeholder statistics, which do not affect the result.
    ReadResponse.Cost cost =
        new ReadResponse.Cost(
            HybridTs.ZERO,
            0,
            new ReadResponse.Wait(new VChannel("p_0_1v0"), HybridTs.ZERO, 0),
            0,
            WorkCounts.NONE);
    ReadResponse.Hits hits =
        new ReadResponse.Hits(
            new int[] {6},
            PrimaryKeys.of(1, 2, 3, 4, 5, 6),
            new float[] {0.11f, 0.2f, 0.3f, 0.4f, 0.5f, 0.6f},
            new ColumnBatch(
                6,
                Map.of(
                    BRAND.id(), brands.build(),
                    SIZE.id(), sizes.build(),
                    PRICE.id(), prices.build())),
            6,
            cost);
    return SearchReduce.merge(
        List.of(hits), MetricType.L2, /* nq= */ 1, /* offset= */ 0, /* limit= */ 6);
  }

  private static List<Bucket> buckets(BucketTree.Level... levels) {
    RankedRows hits = hits();
    List<NamedColumn> outputs = List.of(NamedColumn.of(PRICE, hits.column(PRICE)));
    return new BucketTree(List.of(levels), hits, outputs, SCHEMA, /* roundDigits= */ 1)
        .buckets(MetricType.L2)
        .getFirst();
  }

  private static List<Object> keys(List<Bucket> buckets) {
    return buckets.stream()
        .map(bucket -> String.valueOf(bucket.key().getFirst().value()))
        .map(Object.class::cast)
        .toList();
  }

  @Test
  void ordersBucketsByBestHitByDefault() {
    List<Bucket> buckets =
        buckets(
            new BucketTree.Level(
                List.of(BRAND),
                /* size= */ 10,
                Map.of("mean", MEAN),
                List.of(),
                /* hits= */ 2,
                List.of()));

    assertThat(keys(buckets)).containsExactly("b", "a", "null");
    assertThat(buckets).extracting(Bucket::count).containsExactly(3L, 2L, 1L);
    assertThat(buckets.getFirst().metrics()).isEqualTo(Map.of("mean", 40.0 / 3));
    assertThat(buckets.getFirst().hits())
        .containsExactly(
            new Bucket.Hit(1L, 0.1f, List.of(new Bucket.Value(PRICE.id(), "price", 10.0))),
            new Bucket.Hit(3L, 0.3f, List.of(new Bucket.Value(PRICE.id(), "price", 20.0))));
    assertThat(buckets.getFirst().subBuckets()).isEmpty();
  }

  @Test
  void sortsAndLimitsBucketsAndHits() {
    Aggregation.Metric worst = new Aggregation.Metric(Aggregation.Function.MAX, BucketTree.SCORE);
    List<Bucket> buckets =
        buckets(
            new BucketTree.Level(
                List.of(SIZE, BRAND),
                /* size= */ 2,
                Map.of("mean", MEAN, "worst", worst),
                List.of(new BucketTree.Order("mean", /* descending= */ true)),
                /* hits= */ 5,
                List.of(
                    new BucketTree.Sort(
                        BucketTree.SCORE, /* descending= */ true, /* nullsFirst= */ false))));

    assertThat(keys(buckets)).containsExactly("2", "1");
    assertThat(buckets.getLast().key()).extracting(Bucket.Value::value).containsExactly(1L, "b");
    assertThat(buckets.getLast().metrics()).isEqualTo(Map.of("mean", 10.0, "worst", 0.5f));
    assertThat(buckets.getLast().hits()).extracting(Bucket.Hit::key).containsExactly(5L, 1L);
  }

  @Test
  void nestsSubAggregations() {
    BucketTree.Order byKey = new BucketTree.Order(BucketTree.BY_KEY, /* descending= */ false);
    List<Bucket> buckets =
        buckets(
            new BucketTree.Level(
                List.of(BRAND), /* size= */ 3, Map.of(), List.of(byKey), /* hits= */ 0, List.of()),
            new BucketTree.Level(
                List.of(SIZE), /* size= */ 3, Map.of(), List.of(byKey), /* hits= */ 1, List.of()));

    assertThat(keys(buckets)).containsExactly("null", "a", "b");
    assertThat(buckets.getLast().hits()).isEmpty();
    assertThat(keys(buckets.getLast().subBuckets())).containsExactly("1", "2");
    assertThat(buckets.getLast().subBuckets()).extracting(Bucket::count).containsExactly(2L, 1L);
  }
}
