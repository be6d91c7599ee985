/// Reads the rows of files and infers a schema from them.
@NullMarked
package io.elanus.cli.source;

import org.jspecify.annotations.NullMarked;
