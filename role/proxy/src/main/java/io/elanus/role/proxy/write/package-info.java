@NullMarked
package io.elanus.role.proxy.write;

import org.jspecify.annotations.NullMarked;
