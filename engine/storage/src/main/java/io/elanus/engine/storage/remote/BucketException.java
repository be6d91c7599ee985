package io.elanus.engine.storage.remote;

import org.jspecify.annotations.Nullable;

/// A failed request to a [Bucket].
public final class BucketException extends RuntimeException {
  /// Why a request failed, in terms that all services share.
  public enum Reason {
    NO_OBJECT,
    NO_BUCKET,
    OUT_OF_RANGE,
    /// The condition of an upload does not hold, or the bucket to be created exists.
    CONFLICT,
    WRONG_CREDENTIALS,
    DENIED,
    /// Any other failure that a repetition would not cure.
    REJECTED,
    TRANSIENT;

    /// Returns the usual meaning of an HTTP status, or of 0 for a request without a response.
    public static Reason of(int status) {
      return switch (status) {
        case 401 -> WRONG_CREDENTIALS;
        case 403 -> DENIED;
        case 404 -> NO_OBJECT;
        case 408, 429 -> TRANSIENT;
        case 409, 412 -> CONFLICT;
        case 416 -> OUT_OF_RANGE;
        case 501 -> REJECTED;
        default -> status / 100 == 4 ? REJECTED : TRANSIENT;
      };
    }
  }

  private final Reason reason;

  public BucketException(Reason reason, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }
}
