@NullMarked
package io.elanus.role.proxy.ddl;

import org.jspecify.annotations.NullMarked;
