@NullMarked
package io.elanus.role.proxy.search;

import org.jspecify.annotations.NullMarked;
