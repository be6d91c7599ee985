@NullMarked
package io.elanus.role.coord.task;

import org.jspecify.annotations.NullMarked;
