package io.elanus.common.inference;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.fs.LocalDirectory;
import io.elanus.base.loop.Threads;
import io.elanus.base.schema.ModelId;
import io.elanus.base.time.Timers;
import io.elanus.engine.model.LocalModels;
import io.elanus.wire.http.OriginList;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.ConnectException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Stream;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/// Downloads one model from the hub into a temporary directory, which is renamed once it is
/// complete. It contacts only the hub and the allowed redirect targets.
///
/// Thread-safe: [#run] blocks one thread, while others read the progress or cancel it.
final class ModelDownload {
  private static final String NO_CONNECTION =
      "the server cannot connect to it; set HTTPS_PROXY or HF_ENDPOINT in the server's environment, or copy the model into elanus.model.folder";
  private static final List<String> OPTIONAL_FILES =
      List.of(
          "modules.json",
          "1_Pooling/config.json",
          "sentence_bert_config.json",
          "tokenizer_config.json");
  private static final String WEIGHTS = "onnx/model.onnx";

  /// A quarter of the size. Despite its name, the file has only standard operators, and its
  /// unsigned weights do not overflow on any processor.
  private static final String QUANTIZED_WEIGHTS = "onnx/model_quint8_avx2.onnx";

  private static final String MAIN = "main";
  private static final long MAX_BYTES = 2L << 30;

  /// A download must leave this much space for the data.
  private static final long MIN_FREE_BYTES = 1L << 30;

  private static final int MAX_REDIRECTS = 5;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private final ModelConfig config;
  private final ModelId model;
  private final String name;
  private final ModelHub hub;
  private final HttpClient client;
  private final AtomicLong downloadedBytes = new AtomicLong();
  private final AtomicLong totalBytes = new AtomicLong();
  private long bytesAtLastCheck = -1;

  /// The commit that the hub has reported for the files so far, or empty. Confined to [#run].
  private String commit = "";

  ModelDownload(ModelConfig config, ModelHub hub, ModelId model) {
    this.hub = hub;
    this.client =
        hub.newClient().followRedirects(HttpClient.Redirect.NEVER).connectTimeout(TIMEOUT).build();
    this.config = config;
    this.model = model;
    this.name = model.name();
  }

  ModelStatus status() {
    return new ModelStatus(
        ModelStatus.State.DOWNLOADING,
        downloadedBytes.get(),
        totalBytes.get(),
        /* failReason= */ "");
  }

  /// Installs the model, beside any other weights that have its name. Throws PARAMETER_INVALID if
  /// the hub has no such model or it is unusable, and SERVICE_UNAVAILABLE if the transfer fails.
  void run(LocalModels models, @Nullable SharedModels shared, Threads threads) {
    Path parent = Objects.requireNonNull(models.directory().resolve(name).getParent());

    Timers.Cancellable watchdog =
        threads.timers().every(TIMEOUT, Runnable::run, this::cancelIfStalled);
    try {
      Path temporary = newTemporary(parent, threads.clock().wallMs());
      try {
        // An installed model is never downloaded again.
        Runnable check = () -> models.check(temporary, model);
        Optional<Path> cached = hub.cacheOf(name);
        boolean isCurrent = true;
        if (cached.isEmpty() || !ModelCache.restore(cached.get(), temporary, check)) {
          isCurrent = fetchAll(temporary);
          check.run();
          if (isCurrent) {
            cached.ifPresent(entry -> ModelCache.save(temporary, entry));
          }
        }
        // The revision that one function names must not become the default of all others.
        String path =
            isCurrent && !Files.isDirectory(models.directory().resolve(name))
                ? name
                : model.versionedName();
        Path target = models.directory().resolve(path);
        if (shared != null) {
          shared.publish(path, temporary);
          shared.fetch(path);
        } else if (!Files.isDirectory(target)) {
          Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
        }
      } finally {
        LocalDirectory.deleteTree(temporary);
      }
    } catch (IOException | IllegalArgumentException e) {
      throw DbException.withMessageSuffix(
              ErrorCode.SERVICE_UNAVAILABLE,
              "cannot download model ["
                  + name
                  + "] from "
                  + hub.address()
                  + ": "
                  + switch (e) {
                    case ConnectException _, HttpConnectTimeoutException _ -> NO_CONNECTION;
                    case SSLException _ -> e + "; SSL_CERT_FILE names further CA certificates";
                    default -> e;
                  })
          .causedBy(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw DbException.of(ErrorCode.CANCELED).causedBy(e);
    } finally {
      watchdog.cancel();
      cancel();
    }
  }

  /// Proxies may share `parent`, so only old directories are taken for the remains of a crash.
  private static Path newTemporary(Path parent, long nowMs) throws IOException {
    try (DirectoryStream<Path> others =
        Files.newDirectoryStream(Files.createDirectories(parent), ".*.download")) {
      for (Path other : others) {
        if (nowMs - other.toFile().lastModified() > Duration.ofDays(1).toMillis()) {
          LocalDirectory.deleteTree(other);
        }
      }
    }
    return parent.resolve(".%x.download".formatted(new SecureRandom().nextLong()));
  }

  /// Returns whether the files are those of the main branch, rather than of another revision.
  private boolean fetchAll(Path directory) throws IOException, InterruptedException {
    String revision = MAIN;
    boolean hasTokenizer = fetch(MAIN, "tokenizer.json", directory);
    if (!model.revision().isEmpty() && !model.revision().equals(commit)) {
      LocalDirectory.deleteTree(directory);
      commit = "";
      // A mirror may know only the branch. The digest then tells whether that is the same model.
      revision = fetch(model.revision(), "tokenizer.json", directory) ? model.revision() : MAIN;
      hasTokenizer = Files.exists(directory) || fetch(MAIN, "tokenizer.json", directory);
    }
    if (!hasTokenizer || !fetchWeights(revision, directory)) {
      throw DbException.invalid(
          "%s has no public model [%s] with tokenizer.json and onnx/model.onnx; expected a name such as Xenova/all-MiniLM-L6-v2"
              .formatted(hub.address(), name));
    }
    for (String file : OPTIONAL_FILES) {
      fetch(revision, file, directory);
    }
    if (!commit.isEmpty()) {
      LocalDirectory.force(
          Files.writeString(
              directory.resolve(LocalModels.SOURCE_FILE), "{\"revision\": \"" + commit + "\"}"));
    }
    return revision.equals(MAIN);
  }

  private boolean fetchWeights(String revision, Path directory)
      throws IOException, InterruptedException {
    if (name.equals(ModelId.MULTILINGUAL) && fetch(revision, QUANTIZED_WEIGHTS, directory)) {
      Files.move(directory.resolve(QUANTIZED_WEIGHTS), directory.resolve(WEIGHTS));
      return true;
    }
    return fetch(revision, WEIGHTS, directory) || fetch(revision, "model.onnx", directory);
  }

  private void recordCommit(HttpResponse<?> response) throws IOException {
    String reported =
        response.headers().firstValue("x-repo-commit").filter(ModelId::isRevision).orElse(commit);
    if (!commit.isEmpty() && !commit.equals(reported)) {
      throw new IOException("the repository changed during the download");
    }
    commit = reported;
  }

  private synchronized void cancelIfStalled() {
    if (downloadedBytes.get() == bytesAtLastCheck) {
      cancel();
    }
    bytesAtLastCheck = downloadedBytes.get();
  }

  void cancel() {
    client.shutdownNow();
  }

  /// Returns false if the hub does not have the file.
  private boolean fetch(String revision, String file, Path directory)
      throws IOException, InterruptedException {
    URI uri = URI.create(hub.address() + "/" + name + "/resolve/" + revision + "/" + file);
    for (int redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
      HttpResponse<InputStream> response =
          client.send(
              HttpRequest.newBuilder(uri).timeout(TIMEOUT).build(),
              HttpResponse.BodyHandlers.ofInputStream());
      try (InputStream body = response.body()) {
        recordCommit(response);
        switch (response.statusCode()) {
          case 200 -> {
            save(
                body,
                response.headers().firstValueAsLong("content-length").orElse(0),
                directory.resolve(file));
            return true;
          }
          // Hugging Face responds with 401 for a repository that does not exist.
          case 401, 403, 404 -> {
            return false;
          }
          case 301, 302, 303, 307, 308 ->
              uri =
                  checkRedirect(uri.resolve(response.headers().firstValue("location").orElse("")));
          default -> throw new IOException("HTTP status " + response.statusCode() + " for " + file);
        }
      }
    }
    throw new IOException("too many redirects for " + file);
  }

  private URI checkRedirect(URI uri) {
    String host = "." + String.valueOf(uri.getHost()).toLowerCase(Locale.ROOT);
    boolean isListed =
        Stream.of(config.hubRedirectDomains().toLowerCase(Locale.ROOT).split(","))
            .anyMatch(domain -> !domain.isBlank() && host.endsWith("." + domain.strip()));
    if (!OriginList.isSameOrigin(uri, URI.create(hub.address()))
        && !(isListed && "https".equals(uri.getScheme()))) {
      throw DbException.invalid(
          "the model hub redirects to %s://%s, which elanus.model.hubRedirectDomains does not allow"
              .formatted(uri.getScheme(), uri.getHost()));
    }
    return uri;
  }

  private void save(InputStream body, long declaredBytes, Path file) throws IOException {
    Path directory = Files.createDirectories(Objects.requireNonNull(file.getParent()));
    long limit =
        Math.min(
            MAX_BYTES,
            downloadedBytes.get() + directory.toFile().getUsableSpace() - MIN_FREE_BYTES);
    checkSize(totalBytes.addAndGet(declaredBytes), limit);
    try (FileChannel channel =
        FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
      OutputStream out = Channels.newOutputStream(channel);
      byte[] buffer = new byte[1 << 16];
      for (int count = body.read(buffer); count >= 0; count = body.read(buffer)) {
        checkSize(downloadedBytes.addAndGet(count), limit);
        out.write(buffer, 0, count);
      }
      channel.force(/* metaData= */ true);
    }
  }

  private void checkSize(long bytes, long limit) {
    if (bytes > limit) {
      throw DbException.invalid(
          "model [%s] is larger than %d MB, which is the limit of 2 GB or what the disk can spare"
              .formatted(name, Math.max(0, limit >> 20)));
    }
  }
}
