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

  @ParameterizedTest
  @CsvSource({
    "9999-12-31T23:59:59Z, Asia/Tokyo, 9999-12-31T23:59:59Z",
    "9999-12-31T23:59:59-05:00, UTC, 9999-12-31T16:59:59-12:00",
    "9999-12-31T23:59:59, America/New_York, 9999-12-31T23:59:59-05:00",
    "0001-01-01T00:00:00Z, Etc/GMT+5, 0001-01-01T00:00:00Z",
    "0000-01-01T00:00:00+08:00, UTC, 0000-01-01T06:00:00+14:00",
    "1900-01-01T00:00:00Z, Asia/Shanghai, 1900-01-01T00:00:00Z",
    "1970-01-01T00:00:00Z, Africa/Monrovia, 1970-01-01T00:00:00Z",
    "2025-01-01T00:00:00Z, +18:00, 2025-01-01T00:00:00Z",
  })
  void leavesAZoneThatCannotExpressTheInstant(String input, ZoneId zone, String expected) {
    assertThat(TimestampText.format(TimestampText.parseMicros(input, zone), zone))
        .isEqualTo(expected);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "0000-01-01T00:00:00+14:00",
        "0001-01-01T00:00:00Z",
        "1840-06-01T00:00:00.5Z",
        "1930-06-01T00:00:00Z",
        "9999-12-31T23:59:59.999999-12:00"
      })
  void roundTripsInEveryZone(String text) {
    long micros = TimestampText.parseMicros(text, ZoneOffset.UTC);
    for (String zone : ZoneId.getAvailableZoneIds()) {
      String formatted = TimestampText.format(micros, ZoneId.of(zone));

      assertThat(TimestampText.parseMicros(formatted, SHANGHAI)).as(zone).isEqualTo(micros);
    }
  }

  @Test
  void rejectsALocalTimeThatNoValidOffsetCanExpress() {
    ZoneId alaska = ZoneId.of("America/Juneau"); // Its local mean time is 15 hours ahead.

    assertThatThrownBy(() -> TimestampText.parseMicros("0000-01-01T00:00:00", alaska))
        .hasMessageContaining("out of range");
  }
}
