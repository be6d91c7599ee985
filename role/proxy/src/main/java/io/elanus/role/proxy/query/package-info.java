@NullMarked
package io.elanus.role.proxy.query;

import org.jspecify.annotations.NullMarked;
