/// The management port: health, metrics, status page.
@NullMarked
package io.elanus.server.management;

import org.jspecify.annotations.NullMarked;
