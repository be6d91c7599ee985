package io.elanus.cli.client;

import com.google.protobuf.Message;
import io.elanus.frontend.grpc.convert.PrincipalFields;
import io.elanus.wire.access.PrincipalClaim;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingClientCall;
import io.grpc.MethodDescriptor;

/// Adds `rls_principal` and `skip_rls` to the gRPC requests on rows.
record ClaimInterceptor(PrincipalClaim claim) implements ClientInterceptor {
  @Override
  public <Q, R> ClientCall<Q, R> interceptCall(
      MethodDescriptor<Q, R> method, CallOptions options, Channel next) {
    return new ForwardingClientCall.SimpleForwardingClientCall<>(next.newCall(method, options)) {
      @Override
      @SuppressWarnings("unchecked") // The copy has the class of the request.
      public void sendMessage(Q request) {
        super.sendMessage(
            request instanceof Message message
                ? (Q) PrincipalFields.write(message, claim)
                : request);
      }
    };
  }
}
