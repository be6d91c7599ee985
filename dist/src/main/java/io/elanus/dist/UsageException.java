package io.elanus.dist;

/// Signals an invalid command line. The message is shown to the user as a single line.
final class UsageException extends Exception {
  static final int EXIT_CODE = 2;

  private static final long serialVersionUID = 1;

  /// Creates an exception that points to the help of `command`, or to the general help if that is
  /// empty.
  UsageException(String problem, String command) {
    super(problem + "; see 'elanus " + (command.isEmpty() ? "" : command + " ") + "--help'");
  }
}
