/// `elanus migrate`, which copies collections from a Milvus or Elanus server in repeated passes.
/// [MigrateCommand] is the entry point.
@NullMarked
package io.elanus.cli.migration;

import org.jspecify.annotations.NullMarked;
