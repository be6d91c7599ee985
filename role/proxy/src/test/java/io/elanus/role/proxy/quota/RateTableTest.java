package io.elanus.role.proxy.quota;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.config.Settings;
import io.elanus.wire.access.RateClass;
import java.util.Map;
import org.junit.jupiter.api.Test;

class RateTableTest {
  private static final double NONE = Double.POSITIVE_INFINITY;

  @Test
  void bindsEachLevelOfAnEnabledClass() {
    RateTable table =
        new RateTable(
            Settings.of(
                Map.of(
                    "quotaAndLimits.dml.enabled", "true",
                    "quotaAndLimits.dml.deleteRate.max", "4",
                    "quotaAndLimits.dml.deleteRate.db.max", "3",
                    "quotaAndLimits.dml.deleteRate.collection.max", "2",
                    "quotaAndLimits.dml.deleteRate.partition.max", "1",
                    "quotaAndLimits.dql.queryRate.max", "5")));

    assertThat(table.of(RateClass.DML_DELETE))
        .isEqualTo(new RateTable.Rates(4 << 20, 3 << 20, 2 << 20, 1 << 20));
    assertThat(table.of(RateClass.DQL_QUERY))
        .isEqualTo(new RateTable.Rates(NONE, NONE, NONE, NONE));
    assertThat(table.of(RateClass.DDL_FLUSH)).isEqualTo(new RateTable.Rates(NONE, NONE, 0.1, NONE));
  }

  @Test
  void validatesADisabledLimit() {
    Settings settings = Settings.of(Map.of("quotaAndLimits.ddl.db.partitionRate", "-2"));

    assertThatThrownBy(() -> new RateTable(settings))
        .hasMessageContaining("quotaAndLimits.ddl.db.partitionRate");
  }
}
