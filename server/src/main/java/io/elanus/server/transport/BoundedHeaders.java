package io.elanus.server.transport;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpHeadersFactory;
import io.netty.handler.codec.http.TooLongHttpHeaderException;

/// Limits the number of a request's headers. Netty limits only their bytes, and a header of three
/// bytes takes over a hundred on the heap.
final class BoundedHeaders implements HttpHeadersFactory {
  static final int MAX_HEADERS = 128;

  @Override
  public HttpHeaders newHeaders() {
    return new DefaultHttpHeaders() {
      @Override
      public HttpHeaders add(CharSequence name, Object value) {
        if (size() >= MAX_HEADERS) {
          throw new TooLongHttpHeaderException("more than " + MAX_HEADERS + " headers");
        }
        return super.add(name, value);
      }
    };
  }

  @Override
  public HttpHeaders newEmptyHeaders() {
    return newHeaders();
  }
}
