@NullMarked
package io.elanus.engine.expr.node;

import org.jspecify.annotations.NullMarked;
