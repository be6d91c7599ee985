package io.elanus.dist;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.MessageDigest;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests how `mvnw` and `bin/run-tests` find or download a JDK and Maven, in a miniature checkout
/// with a download site on loopback. Its launcher requires JDK 95, so the machine's JDKs are all
/// too old.
@Timeout(300)
@Tag("full")
class ToolchainTest {
  private static final String TOOLS = "home/.cache/elanus/tools";
  private static final String DOWNLOADED = "downloaded Maven on ";

  private final Map<String, String> environment = new HashMap<>();
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private final CompletableFuture<Boolean> halfSent = new CompletableFuture<>();

  /// Completes with whether the site sends the second half of a file.
  private volatile CompletableFuture<Boolean> sendsRest = CompletableFuture.completedFuture(true);

  private Path root;
  private HttpServer site;

  private record Result(int status, String output) {}

  @BeforeEach
  void createCheckoutAndSite(@TempDir Path directory) throws Exception {
    root = directory.toRealPath().resolve("with space");
    for (String file :
        List.of("mvnw", "bin/elanus", "bin/run-tests", "dist/checkout.sh", "dist/toolchain.sh")) {
      write(
          file, Files.readString(Path.of("..", file)).replace("jdk_version=25", "jdk_version=95"));
    }
    installMaven("3.9.16", "");
    installJdk("site/jdk", "95.0.1");
    write("site/maven/bin/mvn", "#!/bin/sh\necho \"" + DOWNLOADED + "$JAVA_HOME: $*\"");
    site =
        HttpServer.create(
            new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", this::serve);
    site.start();
    write("dist/downloads.txt", pin("jdk", "any", "SHA-256") + pin("maven", "any", "SHA-512"));
  }

  @AfterEach
  void stopSite() {
    sendsRest.complete(false);
    site.stop(0);
  }

  @Test
  void downloadsBothToolsOnceAndSaysSo() throws Exception {
    assertThat(run("./mvnw").output()).contains("downloading", address("jdk"), address("maven"));

    assertThat(run("./mvnw", "verify"))
        .isEqualTo(new Result(0, DOWNLOADED + root.resolve(TOOLS) + "/jdk: verify\n"));
    assertThat(requests).containsExactly("jdk.tar.gz", "maven.tar.gz");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "Library/Java/JavaVirtualMachines/temurin.jdk/Contents/Home",
        ".sdkman/candidates/java/95-tem",
        ".gradle/jdks/adoptium/jdk-95",
      })
  void prefersInstalledToolsOfTheSupportedVersion(String directory) throws Exception {
    Path jdk = installJdk("home/" + directory, "95");
    environment.put("JAVA_HOME", installJdk("newer", "97").toString());
    installMaven("3.10.0", "echo \"$JAVA_HOME\"");

    assertThat(run("./mvnw")).isEqualTo(new Result(0, jdk + "\n"));
    assertThat(requests).isEmpty();
  }

  @Test
  void usesNewerJdkIfItIsTheOnlyOneOrIsNamed() throws Exception {
    Path newer = installJdk("home/.jdks/newer", "97");
    assertThat(run("bin/elanus", "java-home").output()).isEqualTo(newer + "\n");

    installJdk("home/.jdks/supported", "95");
    environment.put("ELANUS_JAVA_HOME", newer.toString());
    assertThat(run("bin/elanus", "java-home").output()).isEqualTo(newer + "\n");
  }

  @Test
  void resolvesRelativeJavaHome() throws Exception {
    Path jdk = installJdk("relative", "95");
    environment.put("JAVA_HOME", "relative");

    assertThat(run("bin/elanus", "java-home").output()).isEqualTo(jdk + "\n");
  }

  /// `python -m venv .` creates such a directory, for example.
  @Test
  void recognizesCheckoutWithLibDirectory() throws Exception {
    write("lib/unrelated", "");

    assertRecovers();
  }

  @Test
  void othersCannotWriteTrustStoreWhateverTheUmask() throws Exception {
    Path store = installJdk(TOOLS + "/jdk", "95").resolve("lib/security/jssecacerts");
    Files.createDirectories(store.getParent());
    write(TOOLS + "/jdk/bin/java", "#!/bin/sh\ncat >'" + store + "'");
    write("bundle.pem", "");
    environment.put("CURL_CA_BUNDLE", "bundle.pem");

    run("sh", "-c", "umask 0; bin/elanus java-home");

    assertThat(Files.getPosixFilePermissions(store))
        .isEqualTo(PosixFilePermissions.fromString("rw-r--r--"));
  }

  @Test
  void doesNotBuildWithJre() throws Exception {
    Files.delete(installJdk("home/.jdks/jre", "95").resolve("bin/javac"));

    assertRecovers();
  }

  @Test
  void skipsJdkThatCannotRun() throws Exception {
    environment.put("JAVA_HOME", installJdk("foreign", "95").toString());
    write("foreign/bin/java", "\177ELF\0");
    Path working = installJdk("home/.jdks/working", "95");

    assertThat(run("bin/elanus", "java-home").output()).isEqualTo(working + "\n");
  }

  @Test
  void findsJdkInBundleForMacOs() throws Exception {
    write("programs/uname", "#!/bin/sh\nif [ $1 = -s ]; then echo Darwin; else echo arm64; fi");
    Files.delete(root.resolve("site/jdk/release"));
    installJdk("site/jdk/Contents/Home", "95");
    write("dist/downloads.txt", pin("jdk", "darwin-aarch64", "SHA-256"));

    assertThat(run("bin/elanus", "java-home").output()).endsWith(TOOLS + "/jdk/Contents/Home\n");
  }

  @Test
  void discardsDownloadWithWrongDigest() throws Exception {
    Path archive = root.resolve("site/jdk.tar.gz");
    byte[] original = Files.readAllBytes(archive);
    Files.write(archive, Files.readAllBytes(archive.resolveSibling("maven.tar.gz")));

    assertFails("its SHA-256 is");

    assertThat(cachedFiles()).containsExactly("lock");
    Files.write(archive, original);
    assertRecovers();
  }

  @Test
  void discardsTruncatedDownload() throws Exception {
    sendsRest = CompletableFuture.completedFuture(false);

    assertFails("the download failed");

    assertThat(cachedFiles()).containsExactly("lock");
    assertRecovers();
  }

  @Test
  void recoversFromKillDuringDownload() throws Exception {
    sendsRest = new CompletableFuture<>();
    Process launcher = start("./mvnw");
    halfSent.get();

    Stream.concat(Stream.of(launcher.toHandle()), launcher.descendants())
        .toList()
        .forEach(ProcessHandle::destroyForcibly);
    sendsRest.complete(false);

    assertRecovers();
  }

  @Test
  void replacesIncompleteDirectory() throws Exception {
    run("./mvnw");
    Files.delete(root.resolve(TOOLS + "/jdk/bin/javac"));

    assertRecovers();
  }

  /// Without `flock`, as on macOS, Perl takes the lock.
  @ParameterizedTest
  @ValueSource(strings = {"flock", "none"})
  void simultaneousStartsShareOneDownload(String hidden) throws Exception {
    String script = Files.readString(root.resolve("dist/toolchain.sh"));
    write("dist/toolchain.sh", script.replace("has " + hidden, "false"));
    sendsRest = new CompletableFuture<>();
    Process first = start("./mvnw");
    halfSent.get();
    Process second = start("./mvnw");
    assertThat(second.inputReader(UTF_8).readLine()).contains("waiting for another download");

    sendsRest.complete(true);

    assertThat(List.of(finish(first), finish(second)))
        .allMatch(result -> result.status() == 0 && result.output().contains(DOWNLOADED));
    assertThat(requests).containsExactly("jdk.tar.gz", "maven.tar.gz");
  }

  @Test
  void triesNextAddress() throws Exception {
    String pins = Files.readString(root.resolve("dist/downloads.txt"));
    write("dist/downloads.txt", pins.replace(" http", " " + address("removed") + " http"));

    assertRecovers();
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void mirrorReplacesTheSites(boolean asUrl) throws Exception {
    Path mirror = root.resolve("site");
    environment.put("ELANUS_DOWNLOAD_MIRROR", (asUrl ? mirror.toUri() : mirror).toString());

    assertRecovers();
    assertThat(requests).isEmpty();
  }

  @Test
  void optOutDownloadsNothing() throws Exception {
    environment.put("ELANUS_NO_DOWNLOAD", "1");

    assertFails("Install it with:");
    assertThat(requests).isEmpty();
  }

  @Test
  void namesInstallCommandOfTheSystemWhenOffline() throws Exception {
    write("programs/uname", "#!/bin/sh\necho Darwin");
    site.stop(0);

    assertFails("brew install --cask temurin@25");
  }

  @ParameterizedTest
  @CsvSource({
    "7, 0, 0, 0, All tests passed, '7 passed, 0 failed'",
    "7, 2, 1, 1, Some tests failed, '5 passed, 2 failed'",
    "7, 2, 0, 1, Some tests failed, '5 passed, 2 failed'",
    "7, 0, 1, 1, The build failed, '7 passed, 0 failed'",
    "0, 0, 0, 1, No test was run, '0 passed, 0 failed'",
  })
  void testCommandEndsWithVerdictAndTotals(
      int tests, int errors, int mavenStatus, int status, String verdict, String totals)
      throws Exception {
    String line = "Tests run: %d, Failures: 0, Errors: %d, Skipped: 0".formatted(tests, errors);
    installMaven(
        "3.10.0",
        "echo '%1$s, Time elapsed: 1 s'; echo '%1$s'; exit %2$d".formatted(line, mavenStatus));

    Result result = run("bin/run-tests");

    assertThat(result.output()).contains(verdict).endsWith(totals + ", 0 skipped\n");
    assertThat(result.status()).isEqualTo(status);
  }

  @Test
  void terminatingTestCommandEndsMaven() throws Exception {
    installMaven(
        "3.10.0", "echo 'Tests run: 1, Failures: 0, Errors: 0, Skipped: 0'; exec sleep 150");
    Process command = start("bin/run-tests");
    assertThat(command.inputReader(UTF_8).lines().anyMatch(line -> line.endsWith(" ok"))).isTrue();

    command.destroy();

    // A surviving Maven would hold the build lock for longer than this test's timeout.
    installMaven("3.10.0", "");
    assertThat(start("bin/elanus", "locked-maven").waitFor()).isZero();
  }

  private void assertFails(String message) throws Exception {
    Result result = run("./mvnw");
    assertThat(result.output()).contains(message).doesNotContain(DOWNLOADED);
    assertThat(result.status()).isEqualTo(1);
  }

  private void assertRecovers() throws Exception {
    sendsRest = CompletableFuture.completedFuture(true);
    assertThat(run("./mvnw").output()).contains(DOWNLOADED + root.resolve(TOOLS));
    assertThat(cachedFiles()).containsExactlyInAnyOrder("lock", "jdk", "maven");
  }

  private String[] cachedFiles() {
    return root.resolve(TOOLS).toFile().list();
  }

  private void serve(HttpExchange exchange) throws IOException {
    String name = exchange.getRequestURI().getPath().substring(1);
    requests.add(name);
    byte[] bytes = Files.readAllBytes(root.resolve("site").resolve(name));
    int half = bytes.length / 2;
    exchange.sendResponseHeaders(200, bytes.length);
    exchange.getResponseBody().write(bytes, 0, half);
    exchange.getResponseBody().flush();
    halfSent.complete(true);
    if (!sendsRest.join()) {
      throw new IOException("closes the connection");
    }
    exchange.getResponseBody().write(bytes, half, bytes.length - half);
    exchange.close();
  }

  /// Packs a directory of the site, and returns its line for `downloads.txt`.
  private String pin(String tool, String platform, String algorithm) throws Exception {
    String archive = "site/" + tool + ".tar.gz";
    assertThat(run("tar", "-czf", archive, "-C", "site", tool).status()).isZero();
    byte[] digest =
        MessageDigest.getInstance(algorithm).digest(Files.readAllBytes(root.resolve(archive)));
    return String.join(" ", tool, platform, HexFormat.of().formatHex(digest), address(tool)) + "\n";
  }

  private String address(String tool) {
    return "http://127.0.0.1:" + site.getAddress().getPort() + "/" + tool + ".tar.gz";
  }

  private Path installJdk(String directory, String version) throws IOException {
    write(directory + "/release", "JAVA_VERSION=\"" + version + "\"");
    write(directory + "/bin/java", "#!/bin/sh");
    write(directory + "/bin/javac", "#!/bin/sh");
    return root.resolve(directory);
  }

  private void installMaven(String version, String body) throws IOException {
    write(
        "programs/mvn",
        "#!/bin/sh\ncase $* in *--version) exec echo 'Apache Maven %s' ;; esac\n%s"
            .formatted(version, body));
  }

  private Result run(String... command) throws Exception {
    return finish(start(command));
  }

  private Process start(String... command) throws IOException {
    ProcessBuilder builder = new ProcessBuilder(command).directory(root.toFile());
    builder.environment().clear();
    builder.environment().put("HOME", root.resolve("home").toString());
    builder.environment().put("PATH", root.resolve("programs") + ":" + System.getenv("PATH"));
    builder.environment().putAll(environment);
    return builder.redirectErrorStream(true).start();
  }

  private static Result finish(Process process) throws Exception {
    String output = process.inputReader(UTF_8).readAllAsString();
    return new Result(process.waitFor(), output);
  }

  private void write(String name, String content) throws IOException {
    Path file = root.resolve(name);
    Files.createDirectories(file.getParent());
    assertThat(Files.writeString(file, content).toFile().setExecutable(true)).isTrue();
  }
}
