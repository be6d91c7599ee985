@NullMarked
package io.elanus.engine.expr.json;

import org.jspecify.annotations.NullMarked;
