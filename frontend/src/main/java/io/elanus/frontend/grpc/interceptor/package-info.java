@NullMarked
package io.elanus.frontend.grpc.interceptor;

import org.jspecify.annotations.NullMarked;
