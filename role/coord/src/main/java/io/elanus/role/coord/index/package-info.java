@NullMarked
package io.elanus.role.coord.index;

import org.jspecify.annotations.NullMarked;
