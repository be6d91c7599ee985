@NullMarked
package io.elanus.role.coord.gc;

import org.jspecify.annotations.NullMarked;
