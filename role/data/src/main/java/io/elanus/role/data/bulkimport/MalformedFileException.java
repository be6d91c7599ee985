package io.elanus.role.data.bulkimport;

import tools.jackson.core.JacksonException;

/// Signals an import file that violates its format. It extends [JacksonException] so that the parse
/// errors of all formats are handled alike.
final class MalformedFileException extends JacksonException {
  private static final long serialVersionUID = 1;

  MalformedFileException(String message) {
    super(message);
  }

  MalformedFileException(String message, Throwable cause) {
    super(message, cause);
  }
}
