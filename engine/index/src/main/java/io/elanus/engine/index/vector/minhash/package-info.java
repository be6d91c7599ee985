@NullMarked
package io.elanus.engine.index.vector.minhash;

import org.jspecify.annotations.NullMarked;
