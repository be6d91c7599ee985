package io.elanus.base.error;

import org.jspecify.annotations.Nullable;

/// The one exception of the product: a documented code, a message in the contract's shape
/// (`context: base text[name=value]: description`), and whom it blames. Messages quote what clients
/// sent, which may be a whole request: of a long one the middle is left out.
///
/// Immutable.
public final class DbException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /// Characters of a long message that are kept at its beginning and at its end.
  private static final int RETAINED_CHARS = 2000;

  private final ErrorCode code;
  private final ErrorType type;
  private final boolean retriable;

  private DbException(
      ErrorCode code,
      String message,
      ErrorType type,
      boolean retriable,
      @Nullable Throwable cause) {
    super(abbreviate(message), cause);
    this.code = code;
    this.type = type;
    this.retriable = retriable;
  }

  private static String abbreviate(String message) {
    return message.length() <= 3 * RETAINED_CHARS
        ? message
        : message.substring(0, RETAINED_CHARS)
            + " … "
            + message.substring(message.length() - RETAINED_CHARS);
  }

  /// `message` as it is, nothing added.
  public static DbException verbatim(ErrorCode code, String message) {
    return new DbException(code, message, code.type(), code.isRetriable(), null);
  }

  /// `context: base text`.
  public static DbException of(ErrorCode code, String context) {
    return verbatim(code, context + ": " + code.text());
  }

  /// The bare base text.
  public static DbException of(ErrorCode code) {
    return verbatim(code, code.text());
  }

  /// `base text[name=value]...` from alternating names and values.
  public static DbException withFields(ErrorCode code, Object... namesAndValues) {
    StringBuilder text = new StringBuilder(code.text());
    for (int i = 0; i + 1 < namesAndValues.length; i += 2) {
      text.append('[')
          .append(namesAndValues[i])
          .append('=')
          .append(namesAndValues[i + 1])
          .append(']');
    }
    return verbatim(code, text.toString());
  }

  /// `base text: description`, the shape of service errors.
  public static DbException described(ErrorCode code, String description) {
    return verbatim(code, code.text() + ": " + description);
  }

  /// Code 1100, `message: invalid parameter`.
  public static DbException invalid(String message) {
    return of(ErrorCode.PARAMETER_INVALID, message);
  }

  /// Code 1100, `message: invalid parameter[expected=X][actual=Y]`.
  public static DbException invalid(String message, Object expected, Object actual) {
    String head = message.isEmpty() ? "" : message + ": ";
    return verbatim(
        ErrorCode.PARAMETER_INVALID,
        head + "invalid parameter[expected=" + expected + "][actual=" + actual + "]");
  }

  /// Code 1100, `message: invalid parameter[ACTUAL out of range FROM <= value <= TO]`.
  public static DbException outOfRange(String message, long actual, long from, long to) {
    return verbatim(
        ErrorCode.PARAMETER_INVALID,
        "%s: invalid parameter[%d out of range %d <= value <= %d]"
            .formatted(message, actual, from, to));
  }

  /// Code 65535 around a fault that nobody foresaw; keeps the cause for the log.
  public static DbException unexpected(String message, Throwable cause) {
    return new DbException(ErrorCode.UNEXPECTED, message, ErrorType.SYSTEM, false, cause);
  }

  /// The same error with `context: ` in front.
  public DbException inContext(String context) {
    return new DbException(code, context + ": " + getMessage(), type, retriable, this);
  }

  /// The same error with another cause attached.
  public DbException causedBy(Throwable cause) {
    return new DbException(code, String.valueOf(getMessage()), type, retriable, cause);
  }

  /// The same error, worth trying again whatever its code says.
  public DbException asRetriable() {
    return new DbException(code, String.valueOf(getMessage()), type, true, getCause());
  }

  /// The same error, which will most likely come again whatever its code says.
  public DbException asNonRetriable() {
    return new DbException(code, String.valueOf(getMessage()), type, false, getCause());
  }

  /// The same error marked as the caller's mistake (and so never retriable).
  public DbException asInput() {
    return new DbException(code, String.valueOf(getMessage()), ErrorType.INPUT, false, getCause());
  }

  public ErrorCode code() {
    return code;
  }

  public ErrorType type() {
    return type;
  }

  /// Whether nobody foresaw it. Errors of the contract that share the code 65535 are none.
  public boolean isBug() {
    return code == ErrorCode.UNEXPECTED && type != ErrorType.INPUT && getCause() != null;
  }

  /// False for the caller's mistakes whatever the code says (errors.md, section 1).
  public boolean isRetriable() {
    return retriable && type != ErrorType.INPUT;
  }
}
