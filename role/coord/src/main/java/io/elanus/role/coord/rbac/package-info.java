@NullMarked
package io.elanus.role.coord.rbac;

import org.jspecify.annotations.NullMarked;
