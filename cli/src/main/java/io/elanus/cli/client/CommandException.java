package io.elanus.cli.client;

import io.elanus.base.error.ErrorCode;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/// Ends a command with a message for the user.
public final class CommandException extends RuntimeException {
  private static final long serialVersionUID = 1;

  private final int code;

  public CommandException(String message) {
    this(message, /* code= */ 0);
  }

  public CommandException(String message, Throwable cause) {
    super(message, cause);
    this.code = 0;
  }

  CommandException(String message, int code) {
    super(message);
    this.code = code;
  }

  /// Returns whether a server responded with `error`.
  public boolean is(ErrorCode error) {
    return code == error.number();
  }

  /// Returns whether a server rejected the request, as opposed to not responding.
  public boolean isResponse() {
    return code != 0;
  }

  /// Returns the exception for a file that cannot be read or written.
  public static CommandException of(Path file, IOException cause) {
    String reason =
        switch (cause) {
          case NoSuchFileException _ -> "no such file or directory";
          case AccessDeniedException _ -> "permission denied";
          case EOFException _ -> "the file is truncated";
          default -> String.valueOf(cause.getMessage());
        };
    return new CommandException(file + ": " + reason, cause);
  }
}
