package io.elanus.server.embedded;

import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ExtensionContext.Store;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;

/// An extension for JUnit 5.13 or later that runs an empty in-memory server for the tests of a
/// class and its nested classes.
///
/// ```java
/// @RegisterExtension static final ElanusExtension db = new ElanusExtension();
/// ```
///
/// Alternatively, use `@ExtendWith` and declare a parameter of type [Elanus]. In an instance field,
/// the extension runs one server per test instance, which by default means one per test.
///
/// Thread-safe. Classes that run concurrently with one instance share its server.
public final class ElanusExtension
    implements TestInstancePreConstructCallback,
        BeforeAllCallback,
        BeforeEachCallback,
        ParameterResolver {
  // Keep in step with ElanusProcessExtension. The two artifacts have no module in common.
  private final Map<String, String> settings;
  private @Nullable Elanus server;
  private int leases;

  public ElanusExtension() {
    this(Map.of());
  }

  /// Creates an extension whose server has `settings`, by the keys of docs/reference/settings.md.
  public ElanusExtension(Map<String, String> settings) {
    this.settings = Map.copyOf(settings);
  }

  @Override
  public void preConstructTestInstance(
      TestInstanceFactoryContext factory, ExtensionContext context) {
    // Such an instance initializes its fields before beforeAll is called.
    if (context.getTestInstanceLifecycle().orElse(null) == Lifecycle.PER_CLASS) {
      lease(context);
    }
  }

  @Override
  public void beforeAll(ExtensionContext context) {
    lease(context);
  }

  @Override
  public void beforeEach(ExtensionContext context) {
    lease(context);
  }

  /// Keeps the server running until `context` ends. JUnit closes the store of a context whatever
  /// has failed, whereas it does not always pair its before and after callbacks.
  private synchronized Elanus lease(ExtensionContext context) {
    if (server == null) {
      server = Elanus.inMemory(settings);
    }
    Store store = context.getStore(Namespace.create(this));
    if (store.get(Lease.class) == null) { // This also searches the enclosing contexts.
      store.put(Lease.class, new Lease());
      leases++;
    }
    return server;
  }

  private synchronized void release() {
    leases--;
    if (leases == 0) {
      Elanus idle = server();
      server = null;
      idle.close();
    }
  }

  private final class Lease implements AutoCloseable {
    @Override
    public void close() {
      release();
    }
  }

  /// Returns the URI for gRPC and REST clients.
  ///
  /// @throws IllegalStateException if none of the extension's tests or classes is running
  public String uri() {
    return server().uri();
  }

  private synchronized Elanus server() {
    if (server == null) {
      throw new IllegalStateException(
          "the server runs only during tests; register the extension with @RegisterExtension, and use it in a test, @BeforeEach or, if its field is static, @BeforeAll");
    }
    return server;
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == Elanus.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return lease(context);
  }
}
