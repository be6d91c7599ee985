/// Test fixtures shared by all packages of the expression engine.
@NullMarked
package io.elanus.engine.expr;

import org.jspecify.annotations.NullMarked;
