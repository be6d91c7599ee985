@NullMarked
package io.elanus.role.proxy.read;

import org.jspecify.annotations.NullMarked;
