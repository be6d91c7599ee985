package io.elanus.cli;

import java.util.List;

/// A command that runs to completion, usually as a client of a server.
public interface Command {
  /// Returns the first part of the help: the synopsis, the description and the command's options.
  String help();

  /// Returns the names of the positional arguments, of which those in brackets are optional.
  default List<String> parameters() {
    return List.of();
  }

  /// Returns the command's own options. A name that ends with `=` takes a value.
  List<String> options();

  /// Runs the command and returns whether it succeeded. Throws `CommandException` to report a
  /// failure, and [UsageException] for invalid options.
  boolean run(Invocation invocation);
}
