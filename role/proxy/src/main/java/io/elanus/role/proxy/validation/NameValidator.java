package io.elanus.role.proxy.validation;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;

/// Validates the names of catalog objects. In general, a name has at most 255 bytes, starts with an
/// ASCII letter or an underscore, and continues with letters, digits and underscores.
///
/// The checks throw a [DbException] with Milvus's message and, unless noted, the code
/// PARAMETER_INVALID.
public final class NameValidator {
  /// Maximum length of a name, in UTF-8 bytes.
  public static final int MAX_LENGTH = 255;

  /// The subject to pass to [#checkIdentifier] for a snapshot name.
  public static final String SNAPSHOT = "snapshot name";

  private static final Set<String> KEYWORDS = keywords();
  private static final Set<String> RESERVED = Set.of("RowID", "Timestamp", "__virtual_pk__");

  private NameValidator() {}

  private static Set<String> keywords() {
    Set<String> words = new TreeSet<>();
    String[] bothCases = {
      "exists", "json_contains", "json_contains_all", "json_contains_any", "array_contains",
      "array_contains_all", "array_contains_any", "array_length", "text_match", "phrase_match",
      "random_sample"
    };
    for (String word : bothCases) {
      words.add(word);
      words.add(word.toUpperCase(Locale.ROOT));
    }
    String[] exact = {
      "$meta", "like", "and", "or", "not", "in", "true", "True", "TRUE", "false", "False", "FALSE"
    };
    words.addAll(List.of(exact));
    return words;
  }

  /// Checks a collection name against the general rule.
  public static void checkCollection(String name) {
    checkCollectionOrAlias(name, "name");
  }

  /// Checks an alias against the general rule.
  public static void checkAlias(String name) {
    checkCollectionOrAlias(name, "alias");
  }

  private static void checkCollectionOrAlias(String name, String subject) {
    if (name.isEmpty()) {
      throw DbException.invalid("collection " + subject + " should not be empty");
    }
    String prefix = "Invalid collection " + subject + ": " + name + ". ";
    if (isTooLong(name)) {
      throw DbException.invalid(
          prefix + "the length of a collection " + subject + " must be less than 255 characters");
    }
    if (!isNameStart(name.charAt(0))) {
      throw DbException.invalid(
          prefix
              + "the first character of a collection "
              + subject
              + " must be an underscore or letter");
    }
    if (!hasValidTail(name)) {
      throw DbException.invalid(
          prefix + "collection " + subject + " can only contain numbers, letters and underscores");
    }
  }

  /// Checks a stripped user name, which must start with a letter and may contain dots and hyphens.
  public static void checkUser(String name, int maxLength) {
    if (name.isEmpty()) {
      throw DbException.invalid("username must be not empty");
    }
    int length = name.getBytes(StandardCharsets.UTF_8).length;
    if (length > maxLength) {
      throw DbException.invalid(
          "invalid username %s with length %d, the length of username must be less than %d"
              .formatted(name, length, maxLength));
    }
    if (name.charAt(0) == '_' || !isNameStart(name.charAt(0))) {
      throw DbException.invalid(
          "invalid user name %s, the first character must be a letter, but got %s"
              .formatted(name, name.charAt(0)));
    }
    for (int i = 1; i < name.length(); i++) {
      char c = name.charAt(i);
      if (!isNamePart(c) && c != '-' && c != '.') {
        throw DbException.invalid(
            ("invalid user name %s, username must contain only numbers, letters, underscores, dots,"
                    + " and hyphens, but got %s")
                .formatted(name, c));
      }
    }
  }

  /// Checks the name of a role, privilege, grant object or snapshot, which may contain dollar
  /// signs. `subject` describes the name in the error message.
  public static void checkIdentifier(String name, String subject) {
    if (name.isBlank()) {
      throw DbException.invalid(subject + " should be not empty", "not empty", name);
    }
    if (isTooLong(name)) {
      throw DbException.outOfRange(
          "the length of " + subject + " must be not greater than limit",
          name.length(),
          0,
          MAX_LENGTH);
    }
    if (!isNameStart(name.charAt(0))) {
      throw DbException.invalid(
          "the first character of " + subject + " must be an underscore or letter",
          (int) '_',
          (int) name.charAt(0));
    }
    for (int i = 1; i < name.length(); i++) {
      if (!isNamePart(name.charAt(i)) && name.charAt(i) != '$') {
        throw DbException.invalid(
            "%s can only contain numbers, letters, dollars and underscores, found %c at %d"
                .formatted(subject, name.charAt(i), i));
      }
    }
  }

  /// Checks a privilege group name. A wrong length or first character throws
  /// PRIVILEGE_GROUP_INVALID_NAME.
  public static void checkPrivilegeGroup(String name) {
    String message = null;
    if (name.isEmpty()) {
      message = "privilege group name should not be empty";
    } else if (isTooLong(name)) {
      message = "the length of a privilege group name %s must be less than 255 characters";
    } else if (!isNameStart(name.charAt(0))) {
      message = "the first character of a privilege group name %s must be an underscore or letter";
    }
    if (message != null) {
      throw DbException.withMessagePrefix(
          ErrorCode.PRIVILEGE_GROUP_INVALID_NAME, message.formatted(name));
    }
    if (!hasValidTail(name)) {
      throw DbException.invalid(
          "privilege group name %s can only contain numbers, letters and underscores"
              .formatted(name));
    }
  }

  /// Checks a database name against the general rule. A violation throws DATABASE_INVALID_NAME.
  public static void checkDatabase(String name) {
    String message = null;
    if (name.isEmpty()) {
      message = "database name couldn't be empty";
    } else if (isTooLong(name)) {
      message = "the length of a database name must be less than 255 characters";
    } else if (!isNameStart(name.charAt(0))) {
      message = "the first character of a database name must be an underscore or letter";
    } else if (!hasValidTail(name)) {
      message = "database name can only contain numbers, letters and underscores";
    }
    if (message != null) {
      throw DbException.withExactMessage(
          ErrorCode.DATABASE_INVALID_NAME,
          message + ": " + ErrorCode.DATABASE_INVALID_NAME.text() + "[database=" + name + "]");
    }
  }

  /// Checks a resource group name. An empty name throws PARAMETER_MISSING.
  public static void checkResourceGroup(String name) {
    if (name.isEmpty()) {
      throw DbException.withMessagePrefix(
          ErrorCode.PARAMETER_MISSING, "resource group name couldn't be empty");
    }
    String prefix = "Invalid resource group name " + name + ". ";
    if (isTooLong(name)) {
      throw DbException.invalid(
          prefix + "the length of a resource group name must be less than 255 characters");
    }
    if (!isNameStart(name.charAt(0))) {
      throw DbException.invalid(
          prefix + "the first character of a resource group name must be an underscore or letter");
    }
    if (!hasValidTail(name)) {
      throw DbException.invalid(
          prefix + "resource group name can only contain numbers, letters and underscores");
    }
  }

  /// Checks a partition name, which may start with a digit and contain hyphens.
  ///
  /// @param strict false to check only the length, as reads do
  public static void checkPartition(String untrimmed, boolean strict) {
    String name = untrimmed.strip();
    String prefix = "Invalid partition name: " + name + ". ";
    if (name.isEmpty()) {
      throw DbException.invalid(prefix + "Partition name should not be empty.");
    }
    if (isTooLong(name)) {
      throw DbException.invalid(
          prefix + "The length of a partition name must be less than 255 characters.");
    }
    if (!strict) {
      return;
    }
    if (!isNameStart(name.charAt(0)) && !isDigit(name.charAt(0))) {
      throw DbException.invalid(
          prefix + "The first character of a partition name must be an underscore or letter.");
    }
    for (int i = 1; i < name.length(); i++) {
      if (!isNamePart(name.charAt(i)) && name.charAt(i) != '-') {
        throw DbException.invalid(
            prefix + "Partition name can only contain numbers, letters and underscores.");
      }
    }
  }

  /// Checks a field name, which must not be a keyword of filter expressions. A violation throws
  /// FIELD_INVALID_NAME.
  public static void checkField(String untrimmed) {
    String name = untrimmed.strip();
    if (name.isEmpty()) {
      throw invalidFieldName(name, "field name should not be empty");
    }
    String prefix = "Invalid field name: " + name + ". ";
    if (isTooLong(name)) {
      throw invalidFieldName(
          name, prefix + "The length of a field name must be less than 255 characters.");
    }
    if (!isNameStart(name.charAt(0))) {
      throw invalidFieldName(
          name, prefix + "The first character of a field name must be an underscore or letter.");
    }
    if (!hasValidTail(name)) {
      throw invalidFieldName(
          name, prefix + "Field name can only contain numbers, letters, and underscores.");
    }
    if (KEYWORDS.contains(name)) {
      throw invalidFieldName(name, prefix + name + " is keyword in milvus.");
    }
  }

  /// Rejects the names of system fields.
  static void checkNotReserved(String name) {
    if (RESERVED.contains(name)) {
      throw invalidFieldName(
          name,
          "field name \"%s\" is reserved for internal use and cannot be used in user schemas"
              .formatted(name));
    }
  }

  private static DbException invalidFieldName(String name, String message) {
    return DbException.withExactMessage(
            ErrorCode.FIELD_INVALID_NAME,
            message + ": " + ErrorCode.FIELD_INVALID_NAME.text() + "[field=" + name + "]")
        .asInput();
  }

  /// Checks an index name. An empty name is valid and selects the default.
  public static void checkIndex(String untrimmed) {
    String name = untrimmed.strip();
    if (name.isEmpty()) {
      return;
    }
    String prefix = "Invalid index name: " + name + ". ";
    if (isTooLong(name)) {
      throw DbException.invalid(
          prefix + "The length of a index name must be less than 255 characters.");
    }
    if (!isNameStart(name.charAt(0))) {
      throw DbException.invalid(
          prefix + "The first character of a index name must be an underscore or letter.");
    }
    if (!hasValidTail(name)) {
      throw DbException.invalid(
          prefix + "Index name can only contain numbers, letters, and underscores.");
    }
  }

  private static boolean isTooLong(String name) {
    return name.length() > MAX_LENGTH || name.getBytes(StandardCharsets.UTF_8).length > MAX_LENGTH;
  }

  private static boolean isDigit(char c) {
    return c >= '0' && c <= '9';
  }

  private static boolean isNameStart(char c) {
    return c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
  }

  private static boolean isNamePart(char c) {
    return isNameStart(c) || isDigit(c);
  }

  /// Returns whether all characters after the first are ASCII letters, digits or underscores.
  private static boolean hasValidTail(String name) {
    for (int i = 1; i < name.length(); i++) {
      if (!isNamePart(name.charAt(i))) {
        return false;
      }
    }
    return true;
  }
}
