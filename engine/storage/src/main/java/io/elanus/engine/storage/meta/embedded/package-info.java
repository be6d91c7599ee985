@NullMarked
package io.elanus.engine.storage.meta.embedded;

import org.jspecify.annotations.NullMarked;
