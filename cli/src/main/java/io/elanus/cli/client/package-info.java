/// A blocking client of Elanus and Milvus, and the operations that several commands share.
@NullMarked
package io.elanus.cli.client;

import org.jspecify.annotations.NullMarked;
