package io.elanus.role.data.bulkimport;

import tools.jackson.core.JacksonException;

/// A file's shape is not what it should be.
final class MalformedFile extends JacksonException {
  private static final long serialVersionUID = 1;

  MalformedFile(String message) {
    super(message);
  }

  MalformedFile(String message, Throwable cause) {
    super(message, cause);
  }
}
