/// Sorts and aggregates the matching rows of the segments on one node, counting each primary key
/// once.
@NullMarked
package io.elanus.engine.segment.reduce;

import org.jspecify.annotations.NullMarked;
