package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.junit.jupiter.api.Test;

/// Tests how rejected tasks are reported.
class TasksTest {
  private static final Executor FULL =
      _ -> {
        throw new RejectedExecutionException();
      };

  @Test
  void tryExecuteReportsWhetherTaskWasQueued() {
    List<Runnable> queue = new ArrayList<>();

    assertThat(Tasks.tryExecute(queue::add, () -> {})).isTrue();
    assertThat(Tasks.tryExecute(FULL, () -> {})).isFalse();
    assertThat(queue).hasSize(1);
  }

  @Test
  void onlyRejectedTaskFailsWithTooManyRequests() {
    List<DbException> failures = new ArrayList<>();

    Tasks.executeOrFail(Runnable::run, () -> {}, failures::add);
    Tasks.executeOrFail(FULL, () -> {}, failures::add);

    assertThat(failures).extracting(DbException::code).containsExactly(ErrorCode.TOO_MANY_REQUESTS);
  }
}
