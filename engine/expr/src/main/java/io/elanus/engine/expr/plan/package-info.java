@NullMarked
package io.elanus.engine.expr.plan;

import org.jspecify.annotations.NullMarked;
