/// Runs the simulation over a range of seeds, with and without injected bugs.
@NullMarked
package io.elanus.sim;

import org.jspecify.annotations.NullMarked;
