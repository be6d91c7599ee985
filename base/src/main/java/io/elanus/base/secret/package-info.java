/// Password hashing. Passwords are persisted only as salted [Bcrypt] hashes. Hashing and
/// verification are deliberately slow and must not run on an event loop.
@NullMarked
package io.elanus.base.secret;

import org.jspecify.annotations.NullMarked;
