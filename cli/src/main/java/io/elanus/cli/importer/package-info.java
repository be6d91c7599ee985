/// `elanus import`, which writes the rows that `io.elanus.cli.source` reads from files to a
/// collection. [ImportCommand] is the entry point.
@NullMarked
package io.elanus.cli.importer;

import org.jspecify.annotations.NullMarked;
