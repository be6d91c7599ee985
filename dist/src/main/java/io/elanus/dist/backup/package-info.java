/// The online backup and restore of a whole server or cluster. The command moves the data, so the
/// server needs no access to the destination.
@NullMarked
package io.elanus.dist.backup;

import org.jspecify.annotations.NullMarked;
