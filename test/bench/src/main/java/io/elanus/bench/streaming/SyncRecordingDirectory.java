package io.elanus.bench.streaming;

import io.elanus.base.fs.FileDirectory;
import io.elanus.base.fs.FileHandle;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/// A [FileDirectory] wrapper that records the number of bytes written before each fsync.
///
/// Confined to the WAL's writer thread, except for [#drainSizes], which requires that no append is
/// in flight.
final class SyncRecordingDirectory implements FileDirectory {
  private final FileDirectory delegate;
  private final List<Integer> sizes;

  SyncRecordingDirectory(FileDirectory delegate) {
    this(delegate, new ArrayList<>());
  }

  private SyncRecordingDirectory(FileDirectory delegate, List<Integer> sizes) {
    this.delegate = delegate;
    this.sizes = sizes;
  }

  /// Returns the sizes recorded since the last call, in order.
  List<Integer> drainSizes() {
    List<Integer> drained = List.copyOf(sizes);
    sizes.clear();
    return drained;
  }

  private final class RecordingHandle implements FileHandle {
    private final FileHandle file;
    private int written;

    RecordingHandle(FileHandle file) {
      this.file = file;
    }

    @Override
    public long size() throws IOException {
      return file.size();
    }

    @Override
    public int read(ByteBuffer target, long position) throws IOException {
      return file.read(target, position);
    }

    @Override
    public void write(ByteBuffer source, long position) throws IOException {
      written += source.remaining();
      file.write(source, position);
    }

    @Override
    public void force() throws IOException {
      file.force();
      sizes.add(written);
      written = 0;
    }

    @Override
    public void truncate(long size) throws IOException {
      file.truncate(size);
    }

    @Override
    public void close() throws IOException {
      file.close();
    }
  }

  @Override
  public FileDirectory subdirectory(String name) throws IOException {
    return new SyncRecordingDirectory(delegate.subdirectory(name), sizes);
  }

  @Override
  public String pathOf(String name) {
    return delegate.pathOf(name);
  }

  @Override
  public List<String> listFiles() throws IOException {
    return delegate.listFiles();
  }

  @Override
  public List<String> listDirectories() throws IOException {
    return delegate.listDirectories();
  }

  @Override
  public FileHandle create(String name) throws IOException {
    return new RecordingHandle(delegate.create(name));
  }

  @Override
  public FileHandle open(String name) throws IOException {
    return new RecordingHandle(delegate.open(name));
  }

  @Override
  public void delete(String name) throws IOException {
    delegate.delete(name);
  }

  @Override
  public void sync() throws IOException {
    delegate.sync();
  }
}
