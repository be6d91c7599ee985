package io.elanus.base.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.error.FailureCause;
import io.elanus.base.error.HealthProblem;
import io.elanus.base.time.Clock;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DutyTest {
  private final DbException rejection = DbException.of(ErrorCode.IO_FAILED);
  private final DbException outage = DbException.of(ErrorCode.IO_FAILED).asRetriable();
  private Duration now = Duration.ofDays(1);
  private final Duty duty =
      new Duty(
          Duty.Kind.GARBAGE_COLLECTION,
          new Clock() {
            @Override
            public long wallMs() {
              return now.toMillis();
            }

            @Override
            public long nanoTime() {
              return now.toNanos();
            }
          });

  private Optional<String> problem() {
    return duty.problem().map(HealthProblem::describe);
  }

  @Test
  void failsOnlyOnceAnOutageHasLasted() {
    duty.end("a", outage);
    now = now.plusSeconds(29);
    for (int i = 0; i < 100; i++) {
      duty.end("a", outage);
    }
    now = now.plusSeconds(20);
    assertThat(problem()).as("the store may be back").isEmpty();

    duty.end("a", outage);
    assertThat(problem()).contains("garbage collection is failing: IO failed");
    assertThat(duty.lastSuccessMs()).isZero();
  }

  @Test
  void namesAFileInThePlaceOfADirectory() {
    var conflict =
        DbException.invalid("object key a/b is a directory or is nested under an object");
    duty.end("a", conflict);
    now = now.plusSeconds(30);
    duty.end("a", conflict);

    assertThat(problem())
        .contains("garbage collection is failing: a file and a directory have the same path");
  }

  @Test
  void successOfOneTaskDoesNotHideTheRejectionsOfOthers() {
    for (int task = 0; task < 10; task++) {
      assertThat(problem()).isEmpty();
      duty.end(task, rejection);
      duty.end("other", /* failure= */ null);
    }
    assertThat(problem()).isPresent();
    assertThat(duty.lastSuccessMs()).isEqualTo(now.toMillis());
  }

  @Test
  void absentCoordinatorMakesItOnlyOverdue() {
    for (int minute = 0; minute < 5; minute++) {
      duty.end("a", DbException.of(ErrorCode.SERVICE_NOT_READY));
      assertThat(problem()).isEmpty();
      now = now.plusMinutes(1);
    }
    assertThat(problem()).contains("garbage collection is overdue: service not ready");
  }

  @Test
  void isOverdueOnlyWithPendingWorkThatMakesNoProgress() {
    now = now.plusDays(1);
    assertThat(problem()).isEmpty();

    duty.begin("a");
    now = now.plusMinutes(4);
    duty.progress("a");
    now = now.plusMinutes(4);
    assertThat(problem()).isEmpty();

    duty.begin("a");
    now = now.plusMinutes(1);
    assertThat(problem()).contains("garbage collection is overdue: no progress for 5 min");

    duty.cancel("a");
    assertThat(problem()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "deleting object a/b: User: alice is not authorized (Status Code: 403), access denied while deleting objects",
    "listing objects under a: Slow Down (Status Code: 503), HTTP status 503 while listing objects",
    "writing object a: java.io.IOException: No space left on device, no space left while writing objects",
    "java.nio.file.AccessDeniedException: /home/alice, access denied",
    "Kafka admin request failed: TopicAuthorizationException, access denied",
    "catalog/user/alice, IO failed"
  })
  void causeQuotesNothing(String message, String cause) {
    assertThat(FailureCause.of(DbException.withMessageSuffix(ErrorCode.IO_FAILED, message)))
        .isEqualTo(cause);
  }
}
