package io.elanus.process;

import java.io.IOException;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/// A JUnit 5 or 6 extension that runs an empty server for the tests of a class and its nested
/// classes.
///
/// ```java
/// @RegisterExtension static final ElanusProcessExtension db = new ElanusProcessExtension();
/// ```
///
/// Alternatively, use `@ExtendWith` and declare a parameter of type [ElanusProcess].
///
/// Thread-safe. Classes that run concurrently with one instance share its server.
public final class ElanusProcessExtension
    implements BeforeAllCallback, AfterAllCallback, ParameterResolver {
  private final Map<String, String> settings;
  private @Nullable ElanusProcess server;
  private int runningClasses;

  public ElanusProcessExtension() {
    this(Map.of());
  }

  /// Creates an extension whose server has `settings`, by the keys of docs/reference/settings.md.
  public ElanusProcessExtension(Map<String, String> settings) {
    this.settings = Map.copyOf(settings);
  }

  @Override
  public synchronized void beforeAll(ExtensionContext context) throws IOException {
    runningClasses++;
    if (server == null) {
      server = ElanusProcess.temporary(settings);
    }
  }

  @Override
  public synchronized void afterAll(ExtensionContext context) {
    // JUnit calls this without beforeAll if an earlier extension has failed.
    runningClasses = Math.max(0, runningClasses - 1);
    if (runningClasses == 0 && server != null) {
      server.close();
      server = null;
    }
  }

  /// Returns the URI for gRPC and REST clients.
  ///
  /// @throws IllegalStateException if no test class is running
  public String uri() {
    return server().uri();
  }

  /// Returns the credentials for clients, as `root:PASSWORD`.
  ///
  /// @throws IllegalStateException if no test class is running
  public String token() {
    return server().token();
  }

  private synchronized ElanusProcess server() {
    if (server == null) {
      throw new IllegalStateException(
          "the server runs only during the tests of a class; register the extension in a static field");
    }
    return server;
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == ElanusProcess.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return server();
  }
}
