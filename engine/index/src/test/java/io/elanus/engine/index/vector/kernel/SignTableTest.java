package io.elanus.engine.index.vector.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.work.WorkScope;
import org.junit.jupiter.api.Test;

/// Tests the memory accounting of a query's lookup table.
class SignTableTest {
  @Test
  void reservesTheTablesOfTheScalarKernelAsTheyGrow() {
    SignTable table = new SignTable();
    try (var _ = WorkScope.detached()) {
      for (int dim : new int[] {768, 768, 128, 1536}) {
        table.fill(new float[dim], dim);
        table.byteEntries();

        assertThat(WorkScope.reservedBytes()).isEqualTo(table.sizeBytes() - table.entries.length);
      }
    }
  }
}
