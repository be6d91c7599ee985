@NullMarked
package io.elanus.role.proxy.context;

import org.jspecify.annotations.NullMarked;
