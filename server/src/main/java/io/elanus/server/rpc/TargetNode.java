package io.elanus.server.rpc;

import io.elanus.base.id.NodeId;
import io.grpc.ClientInterceptor;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.Status;
import io.grpc.stub.MetadataUtils;
import java.util.List;
import java.util.function.Supplier;

/// Rejects calls that are addressed to another node id. An address outlives its node when the
/// process restarts or rejoins, and a caller that has not noticed would reach state that no longer
/// means what it expects, such as segments that have missed deletes.
///
/// Thread-safe.
///
/// @param self the current id of this process
public record TargetNode(Supplier<NodeId> self) implements ServerInterceptor {
  /// The status of a rejected call, which was not executed.
  static final Status.Code REJECTED = Status.Code.NOT_FOUND;

  private static final Metadata.Key<String> HEADER =
      Metadata.Key.of("elanus-node", Metadata.ASCII_STRING_MARSHALLER);

  /// Returns an interceptor that addresses every call to `node`.
  static ClientInterceptor addressing(NodeId node) {
    Metadata headers = new Metadata();
    headers.put(HEADER, node.toString());
    return MetadataUtils.newAttachHeadersInterceptor(headers);
  }

  /// Wraps `services` with this check.
  public List<ServerServiceDefinition> protect(List<ServerServiceDefinition> services) {
    return services.stream().map(service -> ServerInterceptors.intercept(service, this)).toList();
  }

  @Override
  public <Q, R> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, R> call, Metadata headers, ServerCallHandler<Q, R> next) {
    String target = headers.get(HEADER);
    return new SimpleForwardingServerCallListener<>(next.startCall(call, headers)) {
      // Checked when the call is about to run, because the id can change while the body arrives.
      @Override
      public void onHalfClose() {
        if (target == null || target.equals(self.get().toString())) {
          super.onHalfClose();
        } else {
          call.close(
              REJECTED.toStatus().withDescription("node " + target + " has left"), new Metadata());
        }
      }
    };
  }
}
