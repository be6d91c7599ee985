/// The commands that move data and search it, as clients of the public API: `import`, `search`,
/// `collections`, `export` and `migrate`. [ClientCommands] is the entry point.
@NullMarked
package io.elanus.cli;

import org.jspecify.annotations.NullMarked;
