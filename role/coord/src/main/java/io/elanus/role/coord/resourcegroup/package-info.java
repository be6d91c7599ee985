@NullMarked
package io.elanus.role.coord.resourcegroup;

import org.jspecify.annotations.NullMarked;
