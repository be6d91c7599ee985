package io.elanus.base.error;

/// Thrown when an invariant does not hold. The state of the throwing component is then undefined.
public final class InvariantViolation extends IllegalStateException {
  private static final long serialVersionUID = 1;

  public InvariantViolation(String message) {
    super(message);
  }
}
