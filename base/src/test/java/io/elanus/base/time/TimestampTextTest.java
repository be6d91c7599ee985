package io.elanus.base.time;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.ZoneId;
import java.time.ZoneOffset;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the parsing and formatting of ISO 8601 timestamps.
final class TimestampTextTest {
  private static final ZoneId SHANGHAI = ZoneId.of("Asia/Shanghai");

  @ParameterizedTest
  @CsvSource({
    "2025-03-20T10:30:00Z, 2025-03-20T10:30:00Z",
    "2025-03-20 10:30:00.120+08, 2025-03-20T02:30:00.12Z",
    "2025-03-20T10:30:00.1234567-04:30, 2025-03-20T15:00:00.123456Z",
    "2025-03-20 10:30:00, 2025-03-20T02:30:00Z",
    "1969-12-31T23:59:59.999999Z, 1969-12-31T23:59:59.999999Z",
    "0001-01-01T00:00:00Z, 0001-01-01T00:00:00Z",
  })
  void parsesInZoneAndFormatsInUtc(String input, String expected) {
    assertThat(TimestampText.format(TimestampText.parseMicros(input, SHANGHAI), ZoneOffset.UTC))
        .isEqualTo(expected);
  }

  @Test
  void roundTripsAcrossZones() {
    long micros = 1_742_466_600_000_010L;
    String text = TimestampText.format(micros, SHANGHAI);

    assertThat(text).isEqualTo("2025-03-20T18:30:00.00001+08:00");
    assertThat(TimestampText.parseMicros(text, ZoneOffset.UTC)).isEqualTo(micros);
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "2025", "2025-02-30T00:00:00Z", "2025-01-01T00:00:00+08:99", "now"})
  void rejectsMalformedTimestamps(String text) {
    assertThatThrownBy(() -> TimestampText.parseMicros(text, ZoneOffset.UTC))
        .hasMessage("invalid timestamp string: '" + text + "'. Does not match any known format");
  }

  @Test
  void rejectsOutOfRangeOffset() {
    assertThatThrownBy(() -> TimestampText.parseMicros("2025-01-01T00:00:00+15:00", ZoneOffset.UTC))
        .hasMessage("UTC offset hour 15 is out of the valid range [-12, 14]");
  }
}
