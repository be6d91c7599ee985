/// The child process in which `elanus import` extracts the text of PDF, HTML and Office files.
@NullMarked
package io.elanus.engine.documents;

import org.jspecify.annotations.NullMarked;
