/// Passwords as they are stored: [Bcrypt].
@NullMarked
package io.elanus.base.secret;

import org.jspecify.annotations.NullMarked;
