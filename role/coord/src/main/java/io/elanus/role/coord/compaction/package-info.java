@NullMarked
package io.elanus.role.coord.compaction;

import org.jspecify.annotations.NullMarked;
