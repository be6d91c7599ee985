package io.elanus.role.proxy.validation;

import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.ErrorCode;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;

/// Tests the naming rules and their Milvus-compatible errors.
class NameValidatorTest {
  private static final String LONG = "a".repeat(256);

  private static void assertRejected(ThrowingCallable check, ErrorCode code, String message) {
    assertThatThrownBy(check).hasMessageContaining(message).extracting("code").isEqualTo(code);
  }

  private static void assertInvalid(ThrowingCallable check, String message) {
    assertRejected(check, ErrorCode.PARAMETER_INVALID, message);
  }

  @Test
  void rejectsInvalidCollectionNames() {
    assertInvalid(
        () -> NameValidator.checkCollection(""),
        "collection name should not be empty: invalid parameter");
    assertInvalid(
        () -> NameValidator.checkCollection(LONG),
        ". the length of a collection name must be less than 255 characters");
    assertInvalid(
        () -> NameValidator.checkCollection("12-s"),
        "Invalid collection name: 12-s. the first character of a collection name must be an"
            + " underscore or letter: invalid parameter");
    assertInvalid(
        () -> NameValidator.checkCollection("a b"),
        "collection name can only contain numbers, letters and underscores");
    assertInvalid(
        () -> NameValidator.checkCollection("中文"), "the first character of a collection name");
    assertInvalid(
        () -> NameValidator.checkAlias("1"), "Invalid collection alias: 1. the first character");
    assertThatCode(() -> NameValidator.checkCollection("_a1")).doesNotThrowAnyException();
    assertThatCode(() -> NameValidator.checkCollection("a".repeat(255))).doesNotThrowAnyException();
  }

  @Test
  void rejectsInvalidPartitionNames() {
    assertInvalid(
        () -> NameValidator.checkPartition(" ", /* strict= */ true),
        "Partition name should not be empty.");
    assertInvalid(
        () -> NameValidator.checkPartition(LONG, /* strict= */ false),
        "The length of a partition name must be less than 255 characters.");
    assertInvalid(
        () -> NameValidator.checkPartition("-a", /* strict= */ true),
        "The first character of a partition name must be an underscore or letter.");
    assertInvalid(
        () -> NameValidator.checkPartition("a$b", /* strict= */ true),
        "Partition name can only contain numbers, letters and underscores.");
    assertThatCode(() -> NameValidator.checkPartition("2024-01", /* strict= */ true))
        .doesNotThrowAnyException();
    assertThatCode(() -> NameValidator.checkPartition("a$b", /* strict= */ false))
        .doesNotThrowAnyException();
  }

  @Test
  void rejectsInvalidFieldNames() {
    ErrorCode code = ErrorCode.FIELD_INVALID_NAME;
    assertRejected(() -> NameValidator.checkField(""), code, "field name should not be empty");
    assertRejected(
        () -> NameValidator.checkField("1a"),
        code,
        "Invalid field name: 1a. The first character of a field name must be an underscore or"
            + " letter.");
    assertRejected(() -> NameValidator.checkField("a-b"), code, "Field name can only contain");
    assertRejected(
        () -> NameValidator.checkField(LONG),
        code,
        "The length of a field name must be less than 255");
    assertRejected(() -> NameValidator.checkField("like"), code, "like is keyword in milvus.");
    assertRejected(() -> NameValidator.checkField("JSON_CONTAINS"), code, "is keyword in milvus.");
    assertThatCode(() -> NameValidator.checkField("LIKE")).doesNotThrowAnyException();
  }

  @Test
  void rejectsInvalidDatabaseNames() {
    ErrorCode code = ErrorCode.DATABASE_INVALID_NAME;
    assertRejected(() -> NameValidator.checkDatabase(""), code, "database name couldn't be empty");
    assertRejected(
        () -> NameValidator.checkDatabase(LONG),
        code,
        "the length of a database name must be less than 255 characters");
    assertRejected(
        () -> NameValidator.checkDatabase("1a"),
        code,
        "the first character of a database name must be an underscore or letter");
    assertRejected(
        () -> NameValidator.checkDatabase("a.b"),
        code,
        "database name can only contain numbers, letters and underscores");
  }

  @Test
  void rejectsInvalidIndexNamesButAcceptsEmpty() {
    assertInvalid(
        () -> NameValidator.checkIndex("1a"), "Invalid index name: 1a. The first character");
    assertInvalid(
        () -> NameValidator.checkIndex("a-b"), "Index name can only contain numbers, letters");
    assertThatCode(() -> NameValidator.checkIndex("")).doesNotThrowAnyException();
  }
}
