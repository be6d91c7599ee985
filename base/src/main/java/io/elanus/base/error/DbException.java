package io.elanus.base.error;

import org.jspecify.annotations.Nullable;

/// The exception for every failure that is reported to a client or to another role. It carries an
/// [ErrorCode], an [ErrorType], whether a retry may succeed, and an [ErrorReason] if its code is
/// ambiguous.
///
/// The factories produce Milvus's message format, `context: base text[name=value]: description`,
/// where the base text is [ErrorCode#text]. Messages may quote client input of any size, so the
/// middle of a long message is elided, as is that of each part before it is copied.
///
/// Immutable.
public final class DbException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final ErrorCode code;
  private final ErrorType type;
  private final boolean retriable;
  private final @Nullable String objectKey;
  private final @Nullable ErrorReason reason;

  private DbException(
      ErrorCode code,
      String message,
      ErrorType type,
      boolean retriable,
      @Nullable Throwable cause,
      @Nullable String objectKey,
      @Nullable ErrorReason reason) {
    super(ErrorText.abbreviate(message), cause);
    this.code = code;
    this.type = type;
    this.retriable = retriable;
    this.objectKey = objectKey == null && cause instanceof DbException e ? e.objectKey : objectKey;
    this.reason = reason;
  }

  /// Creates an error with exactly this message.
  public static DbException withExactMessage(ErrorCode code, String message) {
    return new DbException(code, message, code.type(), code.isRetriable(), null, null, null);
  }

  /// Creates an error with the message `context: base text`.
  public static DbException withMessagePrefix(ErrorCode code, String context) {
    return withExactMessage(code, ErrorText.abbreviate(context) + ": " + code.text());
  }

  /// Creates an error whose message is the base text.
  public static DbException of(ErrorCode code) {
    return withExactMessage(code, code.text());
  }

  /// Creates an error with the message `base text[name=value]...` from alternating names and
  /// values.
  public static DbException withFields(ErrorCode code, Object... namesAndValues) {
    StringBuilder text = new StringBuilder(code.text());
    for (int i = 0; i + 1 < namesAndValues.length; i += 2) {
      text.append('[')
          .append(namesAndValues[i])
          .append('=')
          .append(ErrorText.abbreviate(namesAndValues[i + 1]))
          .append(']');
    }
    return withExactMessage(code, text.toString());
  }

  /// Creates an error with the message `base text: description`.
  public static DbException withMessageSuffix(ErrorCode code, String description) {
    return withExactMessage(code, code.text() + ": " + ErrorText.abbreviate(description));
  }

  /// Creates a `PARAMETER_INVALID` error: `message: invalid parameter`.
  public static DbException invalid(String message) {
    return withMessagePrefix(ErrorCode.PARAMETER_INVALID, message);
  }

  /// Creates a `PARAMETER_INVALID` error: `message: invalid parameter[expected=X][actual=Y]`.
  public static DbException invalid(String message, Object expected, Object actual) {
    String head = message.isEmpty() ? "" : ErrorText.abbreviate(message) + ": ";
    return withExactMessage(
        ErrorCode.PARAMETER_INVALID,
        "%sinvalid parameter[expected=%s][actual=%s]"
            .formatted(head, ErrorText.abbreviate(expected), ErrorText.abbreviate(actual)));
  }

  /// Creates a `PARAMETER_MISSING` error with the message `message: base text`.
  public static DbException missing(String message) {
    return withMessagePrefix(ErrorCode.PARAMETER_MISSING, message);
  }

  /// Creates a `PARAMETER_INVALID` error for a value outside the inclusive range `[from, to]`.
  public static DbException outOfRange(String message, long actual, long from, long to) {
    return withExactMessage(
        ErrorCode.PARAMETER_INVALID,
        "%s: invalid parameter[%d out of range %d <= value <= %d]"
            .formatted(ErrorText.abbreviate(message), actual, from, to));
  }

  /// Creates a `DATA_INTEGRITY` error that [blames][#objectKey] the object `key`.
  public static DbException corruptObject(String key, String detail) {
    return withMessageSuffix(ErrorCode.DATA_INTEGRITY, "object " + key + ": " + detail)
        .withObjectKey(key);
  }

  /// Wraps an unanticipated exception as `UNEXPECTED`, keeping the cause for the log.
  public static DbException unexpected(String message, Throwable cause) {
    return new DbException(
        ErrorCode.UNEXPECTED, message, ErrorType.SYSTEM, false, cause, null, null);
  }

  /// Returns a copy whose message is prefixed with `context` and a colon.
  public DbException inContext(String context) {
    return new DbException(
        code,
        ErrorText.abbreviate(context) + ": " + getMessage(),
        type,
        retriable,
        this,
        objectKey,
        reason);
  }

  /// Returns a copy with this cause.
  public DbException causedBy(Throwable cause) {
    return new DbException(
        code, String.valueOf(getMessage()), type, retriable, cause, objectKey, reason);
  }

  /// Returns a copy that is retriable regardless of its code, unless it is an input error.
  public DbException asRetriable() {
    return new DbException(
        code, String.valueOf(getMessage()), type, true, getCause(), objectKey, reason);
  }

  /// Returns a copy that is not retriable regardless of its code.
  public DbException asNonRetriable() {
    return new DbException(
        code, String.valueOf(getMessage()), type, false, getCause(), objectKey, reason);
  }

  /// Returns a copy that is an input error, and therefore not retriable.
  public DbException asInput() {
    return new DbException(
        code, String.valueOf(getMessage()), ErrorType.INPUT, false, getCause(), objectKey, reason);
  }

  /// Returns a copy that [blames][#objectKey] the object `key`.
  public DbException withObjectKey(String key) {
    return new DbException(
        code, String.valueOf(getMessage()), type, retriable, getCause(), key, reason);
  }

  /// Returns a copy with this reason. Other copies keep it, but an error that has this one only as
  /// its cause does not.
  public DbException withReason(ErrorReason newReason) {
    return new DbException(
        code, String.valueOf(getMessage()), type, retriable, getCause(), objectKey, newReason);
  }

  /// Returns which of the meanings of the [#code] applies, or null if none is singled out.
  public @Nullable ErrorReason reason() {
    return reason;
  }

  /// Returns the key of the stored object that this error or its cause blames, or null. The [#code]
  /// tells whether the object is damaged.
  public @Nullable String objectKey() {
    return objectKey;
  }

  public ErrorCode code() {
    return code;
  }

  public ErrorType type() {
    return type;
  }

  /// Returns whether this wraps an unanticipated exception. Ordinary errors that use `UNEXPECTED`
  /// for compatibility with Milvus do not count.
  public boolean isBug() {
    return code == ErrorCode.UNEXPECTED && type != ErrorType.INPUT && getCause() != null;
  }

  /// Returns whether the same request may succeed later. Input errors are never retriable.
  public boolean isRetriable() {
    return retriable && type != ErrorType.INPUT;
  }
}
