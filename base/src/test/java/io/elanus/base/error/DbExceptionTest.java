package io.elanus.base.error;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/// Tests that error messages have a bounded length.
class DbExceptionTest {
  @Test
  void abbreviatesMiddleOfLongMessage() {
    DbException rejected = DbException.invalid("filter " + "(".repeat(5_000_000));

    assertThat(rejected.inContext("query"))
        .message()
        .hasSizeLessThan(6000)
        .startsWith("query: filter ((")
        .endsWith("((: invalid parameter");
  }
}
