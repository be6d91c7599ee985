@NullMarked
package io.elanus.role.coord.datacoord;

import org.jspecify.annotations.NullMarked;
