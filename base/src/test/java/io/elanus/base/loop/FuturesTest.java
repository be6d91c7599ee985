package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import org.junit.jupiter.api.Test;

/// Tests the unwrapping of failures.
class FuturesTest {
  @Test
  void unwrapsNestedWrappersOnly() {
    Throwable failure = new IllegalStateException(new ArithmeticException());

    assertThat(Futures.unwrap(new CompletionException(new ExecutionException(failure))))
        .isSameAs(failure);
    assertThat(Futures.unwrap(failure)).isSameAs(failure);
  }

  @Test
  void keepsWrapperWithoutCause() {
    Throwable wrapper = new CompletionException("no cause", null);

    assertThat(Futures.unwrap(wrapper)).isSameAs(wrapper);
  }
}
