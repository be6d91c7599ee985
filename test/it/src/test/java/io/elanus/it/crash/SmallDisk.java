package io.elanus.it.crash;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/// A fixed-size tmpfs in a private mount namespace, visible only to processes started through
/// [#wrapper()]. An idle process keeps the namespace alive until this object is closed.
final class SmallDisk implements AutoCloseable {
  private final Process holder;
  private final Path directory;

  private SmallDisk(Process holder, Path directory) {
    this.holder = holder;
    this.directory = directory;
  }

  /// Mounts a tmpfs on `directory`. Returns empty if the user cannot create namespaces.
  static Optional<SmallDisk> mount(Path directory, int mib) throws IOException {
    Process holder;
    try {
      holder =
          new ProcessBuilder(
                  "unshare",
                  "--user",
                  "--map-root-user",
                  "--mount",
                  "sh",
                  "-c",
                  "mount -t tmpfs -o size=" + mib + "m small \"$0\" && echo mounted && exec cat",
                  directory.toString())
              .redirectErrorStream(true)
              .start();
    } catch (IOException e) {
      return Optional.empty(); // unshare is not installed.
    }
    String output =
        new BufferedReader(new InputStreamReader(holder.getInputStream(), StandardCharsets.UTF_8))
            .readLine();
    if (!"mounted".equals(output)) {
      holder.destroyForcibly();
      return Optional.empty();
    }
    return Optional.of(new SmallDisk(holder, directory));
  }

  /// Returns the prefix that runs a command inside the namespace.
  List<String> wrapper() {
    return List.of(
        "nsenter",
        "--target",
        Long.toString(holder.pid()),
        "--user",
        "--preserve-credentials",
        "--mount");
  }

  /// Occupies `mib` MiB with a ballast file.
  void reserveSpace(int mib) throws IOException, InterruptedException {
    run("dd", "if=/dev/zero", "of=" + directory.resolve("ballast"), "bs=1M", "count=" + mib);
  }

  /// Extends the ballast file over all free space.
  void fill() throws IOException, InterruptedException {
    run("sh", "-c", "! cat /dev/zero >>\"$0\"", directory.resolve("ballast").toString());
  }

  /// Deletes the ballast file of [#reserveSpace].
  void freeSpace() throws IOException, InterruptedException {
    run("rm", directory.resolve("ballast").toString());
  }

  private void run(String... command) throws IOException, InterruptedException {
    List<String> commandLine = new ArrayList<>(wrapper());
    commandLine.addAll(List.of(command));
    Process process = new ProcessBuilder(commandLine).redirectErrorStream(true).start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    if (process.waitFor() != 0) {
      throw new IOException(String.join(" ", command) + ": " + output);
    }
  }

  @Override
  public void close() {
    holder.destroyForcibly();
  }
}
