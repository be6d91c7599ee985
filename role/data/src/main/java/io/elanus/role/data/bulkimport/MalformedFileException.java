package io.elanus.role.data.bulkimport;

import tools.jackson.core.JacksonException;

/// A file's shape is not what it should be.
final class MalformedFileException extends JacksonException {
  private static final long serialVersionUID = 1;

  MalformedFileException(String message) {
    super(message);
  }

  MalformedFileException(String message, Throwable cause) {
    super(message, cause);
  }
}
