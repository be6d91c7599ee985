package io.elanus.bench.index;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.util.List;

/// Another vector search library in a child process, such as `test/bench/index_peer.py`.
///
/// The child prints `ready ...` once its index is built. For each input line with an `ef` or
/// `nprobe` value, it runs the benchmark's queries and prints `RECALL QPS`.
///
/// Not thread-safe.
final class PeerProcess implements AutoCloseable {
  private final Process process;
  private final BufferedReader responses;
  private final PrintWriter requests;

  PeerProcess(String command) throws IOException {
    process =
        new ProcessBuilder(List.of(command.split(" ", -1)))
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    responses = process.inputReader(StandardCharsets.UTF_8);
    requests = new PrintWriter(process.outputWriter(StandardCharsets.UTF_8), true);
    System.out.println("peer: " + responses.readLine());
  }

  VectorIndexBench.Point measure(int param) throws IOException {
    requests.println(param);
    String line = responses.readLine();
    if (line == null) {
      throw new IOException("the peer process exited");
    }
    String[] parts = line.split(" ", -1);
    return new VectorIndexBench.Point(Double.parseDouble(parts[0]), Double.parseDouble(parts[1]));
  }

  @Override
  public void close() {
    requests.close();
    process.destroy();
  }
}
