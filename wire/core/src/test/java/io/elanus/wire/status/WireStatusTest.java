package io.elanus.wire.status;

import static org.assertj.core.api.Assertions.assertThat;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.wire.proto.common.Status;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the conversion between exceptions and `Status` messages.
@SuppressWarnings("deprecation")
class WireStatusTest {

  /// Pins the client protocol. Columns: name, code, legacy code, retriable, input error.
  private static final String PINNED_CODES =
      """
      SERVICE_NOT_READY, 1, 56, true, false
      SERVICE_UNAVAILABLE, 2, 1, true, false
      MEMORY_LIMIT_EXCEEDED, 3, 52, false, false
      TOO_MANY_REQUESTS, 4, 1, true, false
      SERVICE_INTERNAL, 5, 1, false, false
      DISK_LIMIT_EXCEEDED, 7, 54, false, false
      RATE_LIMIT, 8, 49, true, false
      QUOTA_EXCEEDED, 9, 48, false, false
      UNIMPLEMENTED, 10, 1, false, false
      TIME_TICK_LONG_DELAY, 11, 55, false, false
      RESOURCE_INSUFFICIENT, 12, 1, true, false
      COLLECTION_NOT_FOUND, 100, 4, false, false
      COLLECTION_NOT_LOADED, 101, 1, false, false
      COLLECTION_NUM_LIMIT, 102, 1, false, true
      COLLECTION_NOT_FULLY_LOADED, 103, 1, true, false
      COLLECTION_LOADED, 104, 1, false, true
      ILLEGAL_COLLECTION_SCHEMA, 105, 1, false, true
      COLLECTION_ON_RECOVERING, 106, 1, false, true
      COLLECTION_SCHEMA_MISMATCH, 109, 62, false, true
      PARTITION_NOT_FOUND, 200, 15, false, false
      PARTITION_NOT_LOADED, 201, 1, false, false
      PARTITION_NOT_FULLY_LOADED, 202, 1, true, false
      GENERAL_CAPACITY_EXCEEDED, 250, 1, false, false
      RESOURCE_GROUP_NOT_FOUND, 300, 1, false, true
      RESOURCE_GROUP_ALREADY_EXIST, 301, 1, false, true
      RESOURCE_GROUP_REACH_LIMIT, 302, 1, false, true
      RESOURCE_GROUP_ILLEGAL_CONFIG, 303, 1, false, true
      RESOURCE_GROUP_NODE_NOT_ENOUGH, 304, 1, false, false
      REPLICA_NOT_FOUND, 400, 15, false, false
      REPLICA_NOT_AVAILABLE, 401, 46, false, false
      CHANNEL_NOT_FOUND, 500, 1, false, false
      CHANNEL_LACK, 501, 15, false, false
      CHANNEL_NOT_AVAILABLE, 503, 46, false, false
      SEGMENT_NOT_FOUND, 600, 47, false, false
      SEGMENT_NOT_LOADED, 601, 1, false, false
      SEGMENT_LOAD_FAILED, 604, 1, false, false
      INDEX_NOT_FOUND, 700, 25, false, false
      INDEX_NOT_SUPPORTED, 701, 1, false, false
      INDEX_DUPLICATE, 702, 1, false, true
      DATABASE_NOT_FOUND, 800, 1, false, false
      DATABASE_NUM_LIMIT, 801, 1, false, true
      DATABASE_INVALID_NAME, 802, 1, false, true
      NODE_NOT_FOUND, 901, 1, false, false
      NODE_OFFLINE, 902, 1, false, false
      NODE_NOT_AVAILABLE, 905, 46, false, false
      IO_KEY_NOT_FOUND, 1000, 1, false, false
      IO_FAILED, 1001, 1, false, false
      IO_UNEXPECTED_EOF, 1002, 1, true, false
      DATA_INTEGRITY, 1009, 1, false, false
      PARAMETER_INVALID, 1100, 5, false, true
      PARAMETER_MISSING, 1101, 5, false, true
      PARAMETER_TOO_LARGE, 1102, 5, false, true
      METRIC_NOT_FOUND, 1200, 1, false, false
      NOT_AUTHENTICATED, 1400, 1, false, true
      PRIVILEGE_NOT_PERMITTED, 1401, 1, false, true
      PRIVILEGE_GROUP_INVALID_NAME, 1402, 1, false, true
      ALIAS_NOT_FOUND, 1600, 1, false, false
      ALIAS_COLLECTION_NAME_CONFLICT, 1601, 1, false, false
      ALIAS_ALREADY_EXIST, 1602, 1, false, false
      FIELD_NOT_FOUND, 1700, 1, false, false
      FIELD_INVALID_NAME, 1701, 1, false, false
      NEED_AUTHENTICATE, 1800, 1, false, true
      INCORRECT_PARAMETER_FORMAT, 1801, 1, false, true
      MISSING_REQUIRED_PARAMETERS, 1802, 1, false, true
      MARSHAL_COLLECTION_SCHEMA, 1803, 1, false, false
      INVALID_INSERT_DATA, 1804, 1, false, true
      INVALID_SEARCH_RESULT, 1805, 1, false, false
      CHECK_PRIMARY_KEY, 1806, 1, false, false
      SEGCORE, 2000, 1, false, false
      IMPORT_FAILED, 2100, 1, false, true
      IMPORT_SYSTEM_FAILED, 2101, 1, false, false
      QUERY_PLAN, 2201, 1, false, true
      INCONSISTENT_REQUERY, 2200, 1, true, false
      COMPACTION_CLUSTERING_UNSUPPORTED, 2304, 1, false, false
      FUNCTION_FAILED, 2400, 1, false, false
      SNAPSHOT_NOT_FOUND, 2600, 1, false, false
      SNAPSHOT_PINNED, 2601, 1, false, false
      OPERATION_UNSUPPORTED, 3000, 1, false, false
      CANCELED, 10000, 1, false, false
      DEADLINE_EXCEEDED, 10001, 1, false, false
      UNEXPECTED, 65535, 1, false, false
      """;

  /// Without a row, a new code would silently get the legacy code `UnexpectedError` (1).
  @Test
  void everyCodeIsPinned() {
    assertThat(
            PINNED_CODES.lines().map(row -> ErrorCode.valueOf(row.substring(0, row.indexOf(',')))))
        .containsExactlyInAnyOrder(ErrorCode.values());
  }

  @ParameterizedTest
  @CsvSource(textBlock = PINNED_CODES)
  void mapsCodesLikeMilvus(
      ErrorCode code, int number, int legacyNumber, boolean retriable, boolean input) {
    Status status = WireStatus.of(DbException.of(code), "");

    assertThat(status.getCode()).isEqualTo(number);
    assertThat(status.getErrorCodeValue()).isEqualTo(legacyNumber);
    assertThat(status.getRetriable()).isEqualTo(retriable);
    assertThat(status.getExtraInfoMap().containsKey("is_input_error")).isEqualTo(input);
    assertThat(status.getReason()).isEqualTo(code.text()).isEqualTo(status.getDetail());
  }

  @ParameterizedTest
  @EnumSource(ErrorCode.class)
  void roundTripsEveryCode(ErrorCode code) {
    DbException decoded =
        WireStatus.toException(WireStatus.of(DbException.withMessagePrefix(code, "why"), "r1"));

    assertThat(decoded).hasMessage("why: " + code.text());
    assertThat(decoded).extracting("code").isEqualTo(code);
  }

  @Test
  void inputErrorIsNeverRetriable() {
    Status status = WireStatus.of(DbException.of(ErrorCode.RATE_LIMIT).asInput(), "");

    assertThat(status.getRetriable()).isFalse();
    assertThat(status.getExtraInfoMap()).containsEntry("is_input_error", "true");
  }

  @Test
  void carriesTheRequestIdOnErrorsOnly() {
    assertThat(WireStatus.of(DbException.invalid("x"), "req-7").getExtraInfoMap())
        .containsEntry("request_id", "req-7");
    assertThat(WireStatus.success().getExtraInfoMap()).isEmpty();
  }

  @Test
  void unwrapsFuturesAndMapsUnexpectedExceptions() {
    Status wrapped = WireStatus.of(new CompletionException(DbException.invalid("too big")), "");
    Status bug = WireStatus.of(new IllegalStateException("no such state"), "");

    assertThat(wrapped.getReason()).isEqualTo("too big: invalid parameter");
    assertThat(bug.getCode()).isEqualTo(ErrorCode.UNEXPECTED.number());
    assertThat(bug.getReason()).isEqualTo("no such state");
  }

  @Test
  void mapsTimeoutCancellationAndRejection() {
    assertThat(WireStatus.of(new TimeoutException(), "").getCode())
        .isEqualTo(ErrorCode.DEADLINE_EXCEEDED.number());
    assertThat(WireStatus.of(new CancellationException(), "").getCode())
        .isEqualTo(ErrorCode.CANCELED.number());
    assertThat(WireStatus.of(new RejectedExecutionException("full"), "").getCode())
        .isEqualTo(ErrorCode.TOO_MANY_REQUESTS.number());
  }

  @Test
  void readsStatusWithOnlyLegacyCode() {
    Status legacy =
        Status.newBuilder()
            .setErrorCode(io.elanus.wire.proto.common.ErrorCode.RateLimit)
            .setReason("slow down")
            .build();

    assertThat(WireStatus.toException(legacy)).extracting("code").isEqualTo(ErrorCode.RATE_LIMIT);
    assertThat(WireStatus.toException(WireStatus.success())).isNull();
  }

  @Test
  void overridesLegacyCodeOfFailuresOnly() {
    io.elanus.wire.proto.common.ErrorCode legacy =
        io.elanus.wire.proto.common.ErrorCode.CreateRoleFailure;
    Status failed = WireStatus.withLegacyCode(WireStatus.of(DbException.invalid("x"), ""), legacy);

    assertThat(failed.getErrorCodeValue()).isEqualTo(35);
    assertThat(failed.getCode()).isEqualTo(ErrorCode.PARAMETER_INVALID.number());
    assertThat(WireStatus.isSuccess(WireStatus.withLegacyCode(WireStatus.success(), legacy)))
        .isTrue();
  }
}
