package io.elanus.server.embedded;

import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/// A JUnit extension that starts an in-memory server before the tests of a class and closes it
/// afterwards.
///
/// ```java
/// @RegisterExtension static final ElanusExtension db = new ElanusExtension();
/// ```
///
/// Alternatively, use `@ExtendWith(ElanusExtension.class)` and declare a parameter of type
/// [Elanus].
///
/// Not thread-safe: use one instance per test class.
public final class ElanusExtension
    implements BeforeAllCallback, AfterAllCallback, ParameterResolver {
  private @Nullable Elanus server;

  @Override
  public void beforeAll(ExtensionContext context) {
    if (server == null) {
      server = Elanus.inMemory();
    }
  }

  @Override
  public void afterAll(ExtensionContext context) {
    if (server != null) {
      server.close();
      server = null;
    }
  }

  /// Returns the URI for gRPC and REST clients.
  ///
  /// @throws IllegalStateException if called outside the lifecycle of the test class
  public String uri() {
    return server().uri();
  }

  private Elanus server() {
    if (server == null) {
      throw new IllegalStateException("the server runs only while the tests of its class run");
    }
    return server;
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == Elanus.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return server();
  }
}
