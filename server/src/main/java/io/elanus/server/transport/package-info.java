@NullMarked
package io.elanus.server.transport;

import org.jspecify.annotations.NullMarked;
