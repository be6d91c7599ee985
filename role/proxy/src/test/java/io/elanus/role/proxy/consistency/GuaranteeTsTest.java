package io.elanus.role.proxy.consistency;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.schema.ConsistencyLevel;
import io.elanus.base.time.HybridTs;
import io.elanus.role.proxy.api.Consistency;
import io.elanus.role.proxy.node.FakeCluster;
import io.elanus.wire.meta.CollectionMeta;
import io.elanus.wire.service.ReadRequest;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the timestamps of each consistency level (rules C-02 to C-05).
class GuaranteeTsTest {
  private static final HybridTs NOW = HybridTs.of(1_000_000, 7);

  /// `NOW` minus the graceful time of five seconds.
  private static final long BOUNDED = HybridTs.of(995_000, 7).value();

  /// The timestamp of the client's last write.
  private static final long WRITTEN = HybridTs.of(900_000, 3).value();

  private final GuaranteeTs guarantees =
      new GuaranteeTs(Duration.ofSeconds(5), /* hasSlowWal= */ false);

  private static long value(String word) {
    return switch (word) {
      case "now" -> NOW.value();
      case "bounded" -> BOUNDED;
      case "written" -> WRITTEN;
      default -> Long.parseLong(word);
    };
  }

  /// The first five columns are inputs and the last three are expected results. A read timestamp of
  /// `own` is chosen by each shard.
  @ParameterizedTest
  @CsvSource({
    // Rule C-02: the request's level applies.
    "false, STRONG, BOUNDED, 0, false, now, now, true",
    "false, BOUNDED, STRONG, 0, false, bounded, own, true",
    "false, BOUNDED, STRONG, written, false, bounded, own, true",
    "false, SESSION, STRONG, written, false, written, own, false",
    "false, SESSION, BOUNDED, 0, false, now, now, true",
    "false, EVENTUALLY, STRONG, 0, false, 1, own, false",
    "false, EVENTUALLY, STRONG, written, false, 1, own, false",
    "false, CUSTOMIZED, STRONG, written, false, written, own, false",
    // Rule C-03: the collection's level applies.
    "true, STRONG, STRONG, written, false, now, now, true",
    "true, STRONG, BOUNDED, 1, false, bounded, own, true",
    "true, STRONG, SESSION, 0, false, now, now, true",
    "true, EVENTUALLY, SESSION, written, false, written, own, false",
    "true, STRONG, EVENTUALLY, written, false, 1, own, false",
    "true, STRONG, CUSTOMIZED, written, false, written, own, false",
    "true, STRONG, CUSTOMIZED, 1, false, 1, own, false",
    // Rule C-03: the markers of legacy clients.
    "false, STRONG, BOUNDED, 2, false, bounded, own, true",
    "false, STRONG, BOUNDED, 1, false, 1, own, false",
    "false, STRONG, BOUNDED, written, false, written, own, false",
    // Iterators fix their read timestamp with the first page.
    "true, STRONG, BOUNDED, 0, true, now, now, true",
    "false, BOUNDED, STRONG, 2, true, now, now, true",
    "true, STRONG, BOUNDED, written, true, written, written, false",
    "false, BOUNDED, STRONG, written, true, written, written, false"
  })
  void resolvesEachConsistencyLevel(
      boolean useDefault,
      ConsistencyLevel level,
      ConsistencyLevel collectionLevel,
      String sent,
      boolean iterator,
      String guarantee,
      String readTs,
      boolean needsNow) {
    Consistency requested = new Consistency(useDefault, level, value(sent));

    ReadRequest.Guarantee result =
        guarantees.guarantee(requested, collectionLevel, iterator, NOW, HybridTs.ZERO);

    assertThat(result.guaranteeTs().value()).isEqualTo(value(guarantee));
    assertThat(result.readTs())
        .isEqualTo(readTs.equals("own") ? null : new HybridTs(value(readTs)));
    assertThat(GuaranteeTs.needsFreshTimestamp(requested, collectionLevel, iterator))
        .isEqualTo(needsNow);
  }

  @Test
  void raisesTheGuaranteeToTheSchemaButNeverTheReadTimestamp() {
    HybridTs schemaTs = HybridTs.of(999_999, 0);
    Consistency page = new Consistency(/* useDefault= */ true, ConsistencyLevel.STRONG, WRITTEN);
    Consistency eventually =
        new Consistency(
            /* useDefault= */ false, ConsistencyLevel.EVENTUALLY, /* guaranteeTimestamp= */ 0);

    ReadRequest.Guarantee iterator =
        guarantees.guarantee(page, ConsistencyLevel.BOUNDED, /* iterator= */ true, NOW, schemaTs);
    ReadRequest.Guarantee weak =
        guarantees.guarantee(
            eventually, ConsistencyLevel.BOUNDED, /* iterator= */ false, NOW, schemaTs);

    assertThat(iterator.guaranteeTs()).isEqualTo(schemaTs);
    assertThat(iterator.readTs()).isEqualTo(new HybridTs(WRITTEN));
    assertThat(weak.guaranteeTs()).isEqualTo(schemaTs);
    assertThat(weak.readTs()).isNull();
  }

  @ParameterizedTest
  @CsvSource({
    "STRONG, now",
    "BOUNDED, bounded",
    "SESSION, written",
    "EVENTUALLY, written",
    "CUSTOMIZED, written"
  })
  void lowerBoundOnlyRaisesGuarantee(ConsistencyLevel level, String withPastBound) {
    assertThat(withLowerBound(level, WRITTEN)).isEqualTo(value(withPastBound));
    assertThat(withLowerBound(level, NOW.value() + 9)).isEqualTo(NOW.value() + 9);
  }

  @ParameterizedTest
  @CsvSource({
    "CUSTOMIZED, written, 0, true",
    "STRONG, written, 0, true",
    "BOUNDED, 0, written, true",
    "EVENTUALLY, 0, written, true",
    "SESSION, 0, written, true",
    "SESSION, written, 0, false",
    "CUSTOMIZED, 1, 0, false",
    "BOUNDED, written, 0, false",
    "EVENTUALLY, written, 0, false"
  })
  void timestampThatMayBeATimeOfDayWaitsForAcknowledgedWrites(
      ConsistencyLevel level, String sent, String lowerBound, boolean waits) {
    var requested = new Consistency(/* useDefault= */ false, level, value(sent), value(lowerBound));

    ReadRequest.Guarantee result =
        guarantees.guarantee(
            requested, ConsistencyLevel.SESSION, /* iterator= */ false, NOW, HybridTs.ZERO);

    assertThat(result.latest()).isEqualTo(waits);
  }

  private long withLowerBound(ConsistencyLevel level, long bound) {
    return guarantees
        .guarantee(
            new Consistency(/* useDefault= */ false, level, /* guaranteeTimestamp= */ 0, bound),
            level,
            /* iterator= */ false,
            NOW,
            HybridTs.ZERO)
        .guaranteeTs()
        .value();
  }

  @ParameterizedTest
  @CsvSource({
    "BOUNDED, 2, false, '', true",
    "STRONG, 1, false, '', true",
    "STRONG, 2, false, '', false",
    "STRONG, 1, true, '', false",
    "BOUNDED, 1, true, '', false",
    "BOUNDED, 1, false, collection.ttl.seconds, false",
    "BOUNDED, 1, false, ttl_field, false"
  })
  void replacesTimestampOnlyWhereTheLevelIsKept(
      ConsistencyLevel level, int shards, boolean iterator, String property, boolean replaced) {
    CollectionMeta plain = FakeCluster.collection(shards);
    CollectionMeta collection =
        new CollectionMeta(
            plain.owner(),
            plain.schema(),
            plain.vchannels(),
            plain.partitions(),
            new CollectionMeta.Options(level, Map.of(property, "60")),
            plain.createdTs(),
            plain.updateTs());

    Optional<ReadRequest.Guarantee> guarantee =
        new GuaranteeTs(Duration.ofMillis(5_900), /* hasSlowWal= */ false)
            .withoutTimestamp(
                new Consistency(/* useDefault= */ true, level, 0), collection, iterator);

    assertThat(guarantee.isPresent()).isEqualTo(replaced);
    guarantee.ifPresent(found -> {
      assertThat(found.latest()).isTrue();
      assertThat(found.stalenessS()).isEqualTo(level == ConsistencyLevel.BOUNDED ? 5 : 0);
      assertThat(found.guaranteeTs()).isEqualTo(plain.updateTs());
    });
  }
}
