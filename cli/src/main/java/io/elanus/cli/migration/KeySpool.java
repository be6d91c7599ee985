package io.elanus.cli.migration;

import io.elanus.cli.client.CommandException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;

/// Keeps any number of primary keys with their partitions in a temporary file. The file has no name
/// once it is open, so a killed command leaves nothing behind.
///
/// Not thread-safe.
final class KeySpool implements AutoCloseable {
  private static final int BATCH_KEYS = 4096;
  private static final int BATCH_CHARS = 1 << 20;

  private final FileChannel file;
  private final Writer writer;
  private long size;

  KeySpool() {
    try {
      file =
          FileChannel.open(
              Files.createTempFile("elanus-keys", ""),
              StandardOpenOption.READ,
              StandardOpenOption.WRITE,
              StandardOpenOption.DELETE_ON_CLOSE);
    } catch (IOException e) {
      throw failure(e);
    }
    writer = Channels.newWriter(file, StandardCharsets.UTF_8);
  }

  /// Adds a key, given as a literal, which has no line breaks.
  void add(String partition, String key) {
    try {
      writer.write(partition + "\n" + key + "\n");
      size++;
    } catch (IOException e) {
      throw failure(e);
    }
  }

  /// Returns the number of keys that [#drain] has yet to pass on.
  long size() {
    return size;
  }

  /// Like [#forEach], but forgets the keys.
  void drain(BiConsumer<String, List<String>> action) {
    forEach((partition, keys) -> {
      size -= keys.size();
      action.accept(partition, keys);
    });
    try {
      file.truncate(0);
    } catch (IOException e) {
      throw failure(e);
    }
  }

  /// Passes all keys to `action`, in batches of one partition that fit into a filter. The action
  /// must not add to this spool.
  void forEach(BiConsumer<String, List<String>> action) {
    try {
      writer.flush();
      BufferedReader lines =
          new BufferedReader(Channels.newReader(file.position(0), StandardCharsets.UTF_8));
      for (String next = lines.readLine(); next != null; ) {
        String partition = next;
        List<String> keys = new ArrayList<>();
        for (int chars = 0;
            partition.equals(next) && keys.size() < BATCH_KEYS && chars < BATCH_CHARS;
            next = lines.readLine()) {
          keys.add(lines.readLine());
          chars += keys.getLast().length();
        }
        action.accept(partition, keys);
      }
    } catch (IOException e) {
      throw failure(e);
    }
  }

  private static CommandException failure(IOException cause) {
    return new CommandException("cannot use a temporary file: " + cause, cause);
  }

  @Override
  public void close() {
    try {
      file.close();
    } catch (IOException e) {
      throw failure(e);
    }
  }
}
