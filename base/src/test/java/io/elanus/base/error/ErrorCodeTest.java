package io.elanus.base.error;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/// Checks that error numbers are unique and that docs/reference/errors.md matches [ErrorCode].
class ErrorCodeTest {
  /// The first four cells of a table row: code, name, retriable and type.
  private static final Pattern ROW = Pattern.compile("(?m)^\\| \\d+ \\|(?:[^|]+\\|){3}");

  @Test
  void numbersAreUnique() {
    assertThat(ErrorCode.values()).extracting(ErrorCode::number).doesNotHaveDuplicates();
  }

  @Test
  void referencePageListsEveryCode() throws IOException {
    String page = Files.readString(Path.of("../docs/reference/errors.md"));

    assertThat(ROW.matcher(page).results().map(MatchResult::group))
        .containsExactlyInAnyOrderElementsOf(
            Arrays.stream(ErrorCode.values()).map(ErrorCodeTest::expectedRow).toList());
  }

  private static String expectedRow(ErrorCode code) {
    String retriable = DbException.of(code).isRetriable() ? "Yes" : "No";
    String type = code.type() == ErrorType.INPUT ? "Input" : "System";
    return "| %s | `%s` | %s | %s |".formatted(code.number(), code, retriable, type);
  }
}
