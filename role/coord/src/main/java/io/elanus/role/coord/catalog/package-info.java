@NullMarked
package io.elanus.role.coord.catalog;

import org.jspecify.annotations.NullMarked;
