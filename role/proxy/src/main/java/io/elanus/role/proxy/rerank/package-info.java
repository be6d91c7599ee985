@NullMarked
package io.elanus.role.proxy.rerank;

import org.jspecify.annotations.NullMarked;
