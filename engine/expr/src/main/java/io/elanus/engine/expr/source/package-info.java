@NullMarked
package io.elanus.engine.expr.source;

import org.jspecify.annotations.NullMarked;
