package io.elanus.cli;

/// Signals an invalid command line. The message is shown to the user as a single line.
public final class UsageException extends RuntimeException {
  private static final long serialVersionUID = 1;

  /// Creates an exception for a [Command], to which [ClientCommands] adds the pointer to the help.
  public UsageException(String problem) {
    super(problem);
  }

  /// Creates an exception that points to the help of `command`, or to the general help if that is
  /// empty.
  public UsageException(String problem, String command) {
    super(problem + "; see 'elanus " + (command.isEmpty() ? "" : command + " ") + "--help'");
  }
}
