@NullMarked
package io.elanus.engine.log.embedded;

import org.jspecify.annotations.NullMarked;
