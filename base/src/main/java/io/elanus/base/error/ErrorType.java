package io.elanus.base.error;

/// Distinguishes errors caused by the request from errors caused by the system.
public enum ErrorType {
  /// The request is invalid and cannot succeed unchanged.
  INPUT,
  /// The request failed because of the system's state; it may succeed later.
  SYSTEM
}
