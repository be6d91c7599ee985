@NullMarked
package io.elanus.frontend.rest.convert;

import org.jspecify.annotations.NullMarked;
