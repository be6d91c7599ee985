/// The commands that are clients of a server's public API. Each is a [Command], which
/// [ClientCommands] runs with the same connection options and error reporting.
@NullMarked
package io.elanus.cli;

import org.jspecify.annotations.NullMarked;
