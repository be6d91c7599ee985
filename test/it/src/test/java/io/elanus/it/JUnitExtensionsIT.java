package io.elanus.it;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.process.ElanusProcess;
import io.elanus.process.ElanusProcessExtension;
import io.elanus.server.embedded.Elanus;
import io.elanus.server.embedded.ElanusExtension;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestInstance.Lifecycle;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/// Runs test classes that register both JUnit extensions, and checks which tests share a server.
class JUnitExtensionsIT {
  /// Stands in for the child process, whose real start `test/outside/java17` covers. Its port is
  /// its process id.
  private static final String LAUNCHER =
      """
      #!/bin/sh
      case "$*" in *=many*) echo "invalid: $*"; exit 2 ;; esac
      echo "elanus ready: http://127.0.0.1:$$"
      exec cat
      """;

  private static final Map<String, String> INVALID = Map.of("proxy.maxDimension", "many");
  private static final List<Servers> used = new CopyOnWriteArrayList<>();
  private static final CountDownLatch slowStarted = new CountDownLatch(1);
  private static final CountDownLatch fastEnded = new CountDownLatch(1);

  private record Servers(Elanus embedded, ElanusProcess process) {
    boolean isEmbeddedRunning() throws IOException {
      try (Socket socket =
          new Socket(InetAddress.getLoopbackAddress(), URI.create(embedded.uri()).getPort())) {
        return socket.isConnected();
      } catch (ConnectException e) {
        return false;
      }
    }

    boolean isProcessRunning() {
      return ProcessHandle.of(URI.create(process.uri()).getPort()).isPresent();
    }
  }

  @BeforeEach
  void installLauncher(@TempDir Path directory) throws IOException {
    Path launcher = Files.writeString(directory.resolve("elanus"), LAUNCHER);
    assertThat(launcher.toFile().setExecutable(true)).isTrue();
    System.setProperty("elanus.launcher", launcher.toString());
    used.clear();
  }

  @AfterEach
  void serversHaveStopped() throws IOException {
    System.clearProperty("elanus.launcher");
    for (Servers servers : used) {
      assertThat(servers.isEmbeddedRunning()).isFalse();
      assertThat(servers.isProcessRunning()).isFalse();
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {StaticFields.class, Annotated.class, PerClass.class})
  void classSharesItsServerWithItsNestedClasses(Class<?> tests) {
    assertThat(run(tests)).isEmpty();

    assertUses(5, 1);
  }

  @Test
  void instanceFieldHasAServerPerTest() {
    assertThat(run(InstanceFields.class)).isEmpty();

    assertUses(2, 2);
  }

  @Test
  void subclassesThatRunInTurnHaveTheirOwnServers() {
    assertThat(run(Subclass.class, OtherSubclass.class)).isEmpty();

    assertUses(2, 2);
    assertThatThrownBy(Fields.embedded::uri).hasMessageContaining("only during tests");
    assertThatThrownBy(Fields.process::uri).hasMessageContaining("only during tests");
  }

  @Test
  void serverOutlivesTheFirstOfTwoParallelClasses() {
    assertThat(run(Slow.class, Fast.class)).isEmpty();

    assertUses(2, 1);
  }

  @Test
  void serverOutlivesANestedClassWhoseSetupFails() {
    assertThat(run(FailingNested.class)).singleElement().asString().contains("planted");

    assertUses(2, 1);
  }

  @Test
  void serverStopsAfterAConstructorFails() {
    assertThat(run(FailingConstructor.class)).singleElement().asString().contains("planted");

    assertUses(1, 1);
  }

  @ParameterizedTest
  @ValueSource(classes = {InvalidEmbedded.class, InvalidProcess.class})
  void invalidSettingFailsEveryRunOfItsClass(Class<?> tests) {
    for (int i = 0; i < 2; i++) {
      assertThat(run(tests)).singleElement().asString().contains("proxy.maxDimension");
    }
  }

  private static void assertUses(int uses, int servers) {
    assertThat(used).hasSize(uses);
    assertThat(used.stream().map(Servers::embedded).distinct()).hasSize(servers);
    assertThat(used.stream().map(Servers::process).distinct()).hasSize(servers);
  }

  /// Returns the failures. Only classes with `@Execution` run in parallel.
  private static List<Throwable> run(Class<?>... classes) {
    List<Throwable> failures = new CopyOnWriteArrayList<>();
    var listener =
        new TestExecutionListener() {
          @Override
          public void executionFinished(TestIdentifier test, TestExecutionResult result) {
            result.getThrowable().ifPresent(failures::add);
            if (test.getLegacyReportingName().equals(Fast.class.getName())) {
              fastEnded.countDown();
            }
          }
        };
    var request =
        LauncherDiscoveryRequestBuilder.request()
            .selectors(Arrays.stream(classes).map(DiscoverySelectors::selectClass).toList())
            .configurationParameter("junit.jupiter.execution.parallel.enabled", "true")
            .configurationParameter("junit.jupiter.execution.parallel.config.strategy", "fixed")
            .configurationParameter(
                "junit.jupiter.execution.parallel.config.fixed.parallelism", "3")
            .build();
    LauncherFactory.create().execute(request, listener);
    return failures;
  }

  private static void use(Elanus embedded, ElanusProcess process) throws IOException {
    Servers servers = new Servers(embedded, process);
    used.add(servers);
    assertThat(servers.isEmbeddedRunning()).isTrue();
    assertThat(servers.isProcessRunning()).isTrue();
  }

  abstract static class OneTest {
    @Test
    void usesTheServers(Elanus embedded, ElanusProcess process) throws IOException {
      use(embedded, process);
    }
  }

  abstract static class NestedTests extends OneTest {
    @AfterAll
    static void afterAll(Elanus embedded, ElanusProcess process) throws IOException {
      use(embedded, process);
    }

    @Nested
    class First extends OneTest {
      @Nested
      @TestInstance(Lifecycle.PER_CLASS)
      class Deeper extends OneTest {}
    }

    @Nested
    class Second extends OneTest {}
  }

  static class StaticFields extends NestedTests {
    @RegisterExtension static final ElanusExtension embedded = new ElanusExtension();
    @RegisterExtension static final ElanusProcessExtension process = new ElanusProcessExtension();
  }

  @ExtendWith({ElanusExtension.class, ElanusProcessExtension.class})
  static class Annotated extends NestedTests {}

  @TestInstance(Lifecycle.PER_CLASS)
  static class PerClass extends NestedTests {
    @RegisterExtension final ElanusExtension embedded = new ElanusExtension();
    @RegisterExtension final ElanusProcessExtension process = new ElanusProcessExtension();
  }

  static class InstanceFields {
    @RegisterExtension final ElanusExtension embedded = new ElanusExtension();
    @RegisterExtension final ElanusProcessExtension process = new ElanusProcessExtension();

    @BeforeEach
    void hasUris() {
      assertThat(List.of(embedded.uri(), process.uri())).doesNotHaveDuplicates();
    }

    @Nested
    class Inner {
      @RepeatedTest(2)
      void usesTheServers(Elanus first, ElanusProcess second) throws IOException {
        use(first, second);
      }
    }
  }

  abstract static class Fields extends OneTest {
    @RegisterExtension static final ElanusExtension embedded = new ElanusExtension();
    @RegisterExtension static final ElanusProcessExtension process = new ElanusProcessExtension();
  }

  static class Subclass extends Fields {}

  @TestInstance(Lifecycle.PER_CLASS)
  static class OtherSubclass extends Fields {
    OtherSubclass() {
      assertThat(List.of(embedded.uri(), process.uri())).doesNotHaveDuplicates();
    }
  }

  @Execution(ExecutionMode.CONCURRENT)
  static class Slow extends Fields {
    @BeforeAll
    static void awaitTheEndOfFast() throws InterruptedException {
      slowStarted.countDown();
      assertThat(fastEnded.await(2, TimeUnit.MINUTES)).isTrue();
    }
  }

  @Execution(ExecutionMode.CONCURRENT)
  static class Fast extends Fields {
    @BeforeAll
    static void awaitTheStartOfSlow() throws InterruptedException {
      assertThat(slowStarted.await(2, TimeUnit.MINUTES)).isTrue();
    }
  }

  static class FailingNested extends Fields {
    @RegisterExtension
    @Order(0)
    static final BeforeAllCallback earlier =
        context ->
            assertThat(context.getRequiredTestClass()).as("planted").isNotEqualTo(Inner.class);

    @AfterAll
    static void afterAll(Elanus first, ElanusProcess second) throws IOException {
      use(first, second);
    }

    @Nested
    class Inner extends OneTest {}
  }

  @TestInstance(Lifecycle.PER_CLASS)
  static class FailingConstructor extends Fields {
    FailingConstructor(Elanus first, ElanusProcess second) throws IOException {
      use(first, second);
      throw new IOException("planted");
    }
  }

  static class InvalidEmbedded extends OneTest {
    @RegisterExtension static final ElanusExtension db = new ElanusExtension(INVALID);
  }

  static class InvalidProcess extends OneTest {
    @RegisterExtension static final ElanusProcessExtension db = new ElanusProcessExtension(INVALID);
  }
}
