package io.elanus.cli;

import io.elanus.cli.client.ApiClient;
import io.elanus.cli.client.Endpoint;
import io.elanus.cli.client.RemoteCollection;
import io.elanus.cli.terminal.Terminal;
import io.elanus.wire.access.PrincipalClaim;
import io.elanus.wire.meta.DatabaseMeta;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.apache.commons.cli.CommandLine;
import org.jspecify.annotations.Nullable;

/// The parsed command line and the connections of one run of a [Command].
///
/// Confined to the command's thread, except for [#close].
public final class Invocation implements AutoCloseable {
  private static final String DEFAULT_URI = "http://127.0.0.1:19530";
  private static final Pattern URI_WITH_CREDENTIALS = Pattern.compile("(https?://)(.*)@(.*)");

  private final CommandLine line;
  private final Map<String, String> environment;
  private final Terminal terminal;
  private final List<ApiClient> clients = new CopyOnWriteArrayList<>();
  private final AtomicReference<@Nullable Runnable> cleanup = new AtomicReference<>();

  Invocation(CommandLine line, Map<String, String> environment, Terminal terminal) {
    this.line = line;
    this.environment = environment;
    this.terminal = terminal;
  }

  public Terminal terminal() {
    return terminal;
  }

  public String argument(int index) {
    return line.getArgList().get(index);
  }

  /// Returns an optional argument.
  public String argument(int index, String fallback) {
    return index < line.getArgList().size() ? argument(index) : fallback;
  }

  /// Returns the value of an option that takes a number from 1 to `max`.
  public int number(String name, int fallback, int max) {
    String text = option(name, Integer.toString(fallback));
    int value = text.matches("\\d{1,9}") ? Integer.parseInt(text) : 0;
    if (value < 1 || value > max) {
      throw new UsageException("--" + name + " needs a number from 1 to " + max);
    }
    return value;
  }

  public boolean hasArguments() {
    return !line.getArgList().isEmpty();
  }

  public boolean has(String option) {
    return line.hasOption(option);
  }

  /// Throws [UsageException] if more than one of the options is given.
  public void checkExclusive(String... options) {
    List<String> given = Stream.of(options).filter(this::has).toList();
    if (given.size() > 1) {
      throw new UsageException(
          "--%s and --%s exclude each other".formatted(given.get(0), given.get(1)));
    }
  }

  public @Nullable String option(String name) {
    List<String> all = options(name);
    if (all.size() > 1) {
      throw new UsageException("--" + name + " can be given only once");
    }
    return all.isEmpty() ? null : all.getFirst();
  }

  public String option(String name, String fallback) {
    return Objects.requireNonNullElse(option(name), fallback);
  }

  public String required(String name) {
    String value = option(name);
    if (value == null) {
      throw new UsageException("--" + name + " is required");
    }
    return value;
  }

  /// Returns the values of an option that can be repeated.
  public List<String> options(String name) {
    return line.hasOption(name) ? List.of(line.getOptionValues(name)) : List.of();
  }

  public Map<String, String> environment() {
    return environment;
  }

  public String database() {
    String name = option("db", DatabaseMeta.DEFAULT_NAME);
    if (!name.matches("\\w+")) {
      throw new UsageException("'" + name + "' is not a valid database name");
    }
    return name;
  }

  /// Returns the value of the option `name`, or else of the environment `variable`, or else
  /// `fallback`.
  public String setting(String name, String variable, String fallback) {
    return option(name, environment.getOrDefault(variable, fallback));
  }

  /// Returns a client of the server that `--uri` names.
  public ApiClient client() {
    String token = setting("token", "ELANUS_TOKEN", "");
    checkExclusive("principal", "skip-rls");
    return client(setting("uri", "ELANUS_URI", DEFAULT_URI), token, "")
        .withClaim(new PrincipalClaim(option("principal", ""), has("skip-rls")));
  }

  /// Returns a client of `uri`, with the TLS files of the options that start with `prefix`.
  /// Credentials in the URI replace `token`, unless an option has given that.
  public ApiClient client(String uri, String token, String prefix) {
    if (has(prefix + "cert") != has(prefix + "key")) {
      throw new UsageException("--%1$scert and --%1$skey must be given together".formatted(prefix));
    }
    Matcher parts = URI_WITH_CREDENTIALS.matcher(uri);
    boolean hasCredentials = parts.matches();
    ApiClient client =
        new ApiClient(
            new Endpoint(
                Endpoint.parse(hasCredentials ? parts.group(1) + parts.group(3) : uri),
                hasCredentials && !has(prefix + "token") ? parts.group(2) : token,
                path(prefix + "ca"),
                path(prefix + "cert"),
                path(prefix + "key")),
            "--" + prefix + "token");
    clients.add(client);
    return client;
  }

  private @Nullable Path path(String name) {
    String value = option(name);
    return value == null ? null : Path.of(value);
  }

  public RemoteCollection collection(String name) {
    return new RemoteCollection(client(), database(), name);
  }

  /// Sets what undoes the command's work if it fails or is interrupted; null once it has succeeded.
  public void onAbort(@Nullable Runnable undo) {
    cleanup.set(undo);
  }

  /// Undoes unfinished work and closes the connections. Any thread may call this, also twice.
  @Override
  public synchronized void close() {
    Runnable undo = cleanup.getAndSet(null);
    if (undo != null) {
      undo.run();
    }
    clients.forEach(ApiClient::close);
  }
}
