/// Sealed segments of a QueryNode: start at [QueryNode].
@NullMarked
package io.elanus.role.query.load;

import org.jspecify.annotations.NullMarked;
