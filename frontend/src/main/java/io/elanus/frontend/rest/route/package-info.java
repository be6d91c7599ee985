@NullMarked
package io.elanus.frontend.rest.route;

import org.jspecify.annotations.NullMarked;
