@NullMarked
package io.elanus.engine.index.vector.hnsw;

import org.jspecify.annotations.NullMarked;
