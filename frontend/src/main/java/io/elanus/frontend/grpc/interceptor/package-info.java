/// The interceptors that prepare a gRPC call. They must run in this order:
///
/// 1. [CallContextInterceptor] creates the deadline, request ID and root span.
/// 2. [AccessLogInterceptor] logs the outcome, including rejections by the later interceptors.
/// 3. [AuthenticationInterceptor] verifies the credentials.
/// 4. [CallerInterceptor] attaches the user and the operation, which the proxy authorizes, and lets
///    the transport read the request.
///
/// No interceptor blocks. [GuardedListener] defers the events of a call while a check is in flight.
@NullMarked
package io.elanus.frontend.grpc.interceptor;

import org.jspecify.annotations.NullMarked;
