package io.elanus.adapter.etcd;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.MethodDescriptor;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/// Sets a deadline on unary gRPC calls. Streams, such as watches and keepalives, are left
/// unbounded.
record UnaryDeadlineInterceptor(Duration limit) implements ClientInterceptor {
  @Override
  public <Q, R> ClientCall<Q, R> interceptCall(
      MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
    CallOptions limited =
        method.getType() == MethodDescriptor.MethodType.UNARY
            ? options.withDeadlineAfter(limit.toNanos(), TimeUnit.NANOSECONDS)
            : options;
    return next.newCall(method, limited);
  }
}
