@NullMarked
package io.elanus.frontend.grpc.convert;

import org.jspecify.annotations.NullMarked;
