/// The limits that requests must meet over both gRPC and REST.
@NullMarked
package io.elanus.frontend.request;

import org.jspecify.annotations.NullMarked;
