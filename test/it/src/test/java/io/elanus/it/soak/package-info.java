/// The overload soak: many clients send legal but extreme requests to a server with a small budget.
@NullMarked
package io.elanus.it.soak;

import org.jspecify.annotations.NullMarked;
