package io.elanus.server.config;

import org.jspecify.annotations.Nullable;

/// Signals that the server cannot start. The message is a single line for the user that states the
/// problem and its remedy.
public final class StartupException extends Exception {
  private static final long serialVersionUID = 1;

  public StartupException(String message, @Nullable Throwable cause) {
    super(message, cause);
  }
}
