package io.elanus.server.storage;

import io.elanus.engine.storage.object.ObjectKeys;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileVisitOption;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.EnumSet;
import java.util.function.Predicate;

/// Checks that a data directory or a backup, which may come from anywhere, does not lead to files
/// outside it. Code that opens its files afterwards need not consider links.
///
/// The directory itself may be a link, and mount points are ordinary directories. Any other link
/// needs the consent of its target, which the author of the directory cannot give: see [#CONSENT].
public final class LinkCheck extends SimpleFileVisitor<Path> {
  /// The file in the target of a link that holds the real path of the directory that may use it.
  public static final String CONSENT = ObjectKeys.LINK_CONSENT;

  private final Path root;
  private final Predicate<String> isUsed;

  private LinkCheck(Path root, Predicate<String> isUsed) {
    this.root = root;
    this.isUsed = isUsed;
  }

  /// Throws if `directory` contains a symbolic link that is not allowed, a pipe, a socket or a
  /// device. A missing directory passes. Blocks while it lists all files.
  ///
  /// @param isUsed selects the entries of `directory` to check, by their names
  public static void run(Path directory, Predicate<String> isUsed) throws IOException {
    if (Files.isDirectory(directory)) {
      Path root = directory.toRealPath();
      Files.walkFileTree(
          root,
          EnumSet.of(FileVisitOption.FOLLOW_LINKS),
          Integer.MAX_VALUE,
          new LinkCheck(root, isUsed));
    }
  }

  @Override
  public FileVisitResult preVisitDirectory(Path path, BasicFileAttributes attributes)
      throws IOException {
    return isUsed(path) ? visitFile(path, attributes) : FileVisitResult.SKIP_SUBTREE;
  }

  @Override
  public FileVisitResult visitFile(Path path, BasicFileAttributes attributes) throws IOException {
    if (isUsed(path) && Files.isSymbolicLink(path) && !isAllowedLink(path)) {
      throw new IOException(
          "%s is a symbolic link to %s. Remove it, or if you made it and it leads to a directory, allow it with: echo '%s' > '%s'"
              .formatted(path, Files.readSymbolicLink(path), root, path.resolve(CONSENT)));
    }
    if (isUsed(path) && attributes.isOther()) {
      throw new IOException(path + " is neither a regular file nor a directory; remove it");
    }
    return FileVisitResult.CONTINUE;
  }

  /// Damage is left to the code that needs the file, which can report or repair it.
  @Override
  public FileVisitResult visitFileFailed(Path path, IOException failure) throws IOException {
    // A directory that can be entered but not listed would hide its links.
    boolean hidesEntries = failure instanceof AccessDeniedException && Files.isExecutable(path);
    if (isUsed(path) && (hidesEntries || Files.isSymbolicLink(path))) {
      throw new IOException("cannot list " + path + ": " + failure, failure);
    }
    return FileVisitResult.CONTINUE;
  }

  private boolean isUsed(Path path) {
    return path.equals(root) || isUsed.test(path.getName(root.getNameCount()).toString());
  }

  private boolean isAllowedLink(Path link) throws IOException {
    Path models = root.resolve(DataDirectory.MODELS);
    if (link.startsWith(models) && !link.equals(models) && Files.isRegularFile(link)) {
      // Hugging Face's cache links the files of a model to blobs.
      return link.toRealPath().startsWith(models.toRealPath());
    }
    Path consent = link.resolve(CONSENT);
    return Files.isRegularFile(consent, LinkOption.NOFOLLOW_LINKS)
        && Files.readString(consent).strip().equals(root.toString());
  }
}
