/// The capacity model of the coordinator (rule R-30). The entry point is [CapacityModel].
@NullMarked
package io.elanus.server.capacity;

import org.jspecify.annotations.NullMarked;
