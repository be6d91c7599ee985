@NullMarked
package io.elanus.base.fs;

import org.jspecify.annotations.NullMarked;
