@NullMarked
package io.elanus.server.config;

import org.jspecify.annotations.NullMarked;
