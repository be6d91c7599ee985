package io.elanus.server.storage;

import io.elanus.base.fs.LocalDirectory;
import io.elanus.common.inference.SharedModels;
import io.elanus.engine.storage.object.ObjectStat;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectWriter;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.function.Supplier;
import java.util.stream.Stream;
import java.util.zip.Deflater;
import java.util.zip.ZipEntry;
import java.util.zip.ZipInputStream;
import java.util.zip.ZipOutputStream;

/// Keeps each model as one ZIP object, so that it appears atomically and has checksums.
///
/// Thread-safe.
///
/// @param objects connects on first use, because a proxy needs the store for nothing else
public record BucketModels(Path directory, Supplier<ObjectStore> objects) implements SharedModels {
  private static final String PREFIX = "models/";
  private static final String SUFFIX = ".zip";

  @Override
  public List<String> names() {
    return objects.get().list(PREFIX).stream()
        .map(ObjectStat::key)
        .filter(key -> key.endsWith(SUFFIX))
        .map(key -> key.substring(PREFIX.length(), key.length() - SUFFIX.length()))
        .toList();
  }

  @Override
  public void publish(String name, Path files) {
    objects
        .get()
        .put(
            PREFIX + name + SUFFIX,
            out -> {
              try (ZipOutputStream zip =
                      new ZipOutputStream(new BufferedOutputStream(Channels.newOutputStream(out)));
                  Stream<Path> paths = Files.walk(files)) {
                zip.setLevel(Deflater.NO_COMPRESSION);
                for (Path file : paths.filter(Files::isRegularFile).toList()) {
                  zip.putNextEntry(new ZipEntry(files.relativize(file).toString()));
                  Files.copy(file, zip);
                }
              }
            });
  }

  @Override
  public void fetch(String name) throws IOException {
    if (!Files.isDirectory(directory.resolve(name))) {
      String key = PREFIX + name + SUFFIX;
      OptionalLong size = objects.get().size(key);
      if (size.isPresent()) {
        download(new ObjectStat(key, size.getAsLong()), directory.resolve(name));
      }
    }
  }

  private synchronized void download(ObjectStat object, Path target) throws IOException {
    Files.createDirectories(Objects.requireNonNull(target.getParent()));
    Path temporary = directory.resolve(".fetched");
    // The processes of one machine may share the directory.
    try (FileChannel archive =
        FileChannel.open(
            directory.resolve(".archive"),
            StandardOpenOption.CREATE,
            StandardOpenOption.READ,
            StandardOpenOption.WRITE)) {
      archive.lock();
      try {
        if (!Files.isDirectory(target)) {
          LocalDirectory.deleteTree(temporary);
          ObjectWriter.copyOf(objects.get(), object).writeTo(archive.truncate(0));
          unzip(
              new ZipInputStream(
                  new BufferedInputStream(Channels.newInputStream(archive.position(0)))),
              temporary);
          Files.move(temporary, target, StandardCopyOption.ATOMIC_MOVE);
        }
      } finally {
        archive.truncate(0);
        LocalDirectory.deleteTree(temporary);
      }
    }
  }

  private static void unzip(ZipInputStream zip, Path target) throws IOException {
    for (ZipEntry entry = zip.getNextEntry(); entry != null; entry = zip.getNextEntry()) {
      Path file = target.resolve(entry.getName()).normalize();
      if (!file.startsWith(target.normalize())) {
        throw new IOException("the archive has the invalid entry " + entry.getName());
      }
      Files.createDirectories(Objects.requireNonNull(file.getParent()));
      Files.copy(zip, file);
      LocalDirectory.force(file);
    }
  }
}
