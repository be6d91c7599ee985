package io.elanus.engine.storage.remote;

import io.elanus.engine.storage.object.ObjectStat;
import java.io.IOException;
import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The requests to one bucket of a remote service. Names and prefixes are relative to the bucket.
///
/// Methods make up to [#MAX_ATTEMPTS] attempts after service and network failures, including a
/// download that breaks off or stalls (rule R-29), and then throw [BucketException]. They leave the
/// position of a buffer unchanged.
///
/// Thread-safe. Calls block.
public interface Bucket extends AutoCloseable {
  /// How often a request is sent at most.
  int MAX_ATTEMPTS = 5;

  /// Consumes the body of a response on the calling thread. It starts over with each attempt.
  interface BodyReader<T> {
    T read(InputStream body) throws IOException;
  }

  /// Names the service and the bucket for error messages, without credentials.
  String location();

  /// Returns the service's name for the permission that [#checkAccess] needs.
  String listPermission();

  /// Lists at most one object. Unlike a request for the bucket itself, this needs no permission
  /// outside `prefix`.
  void checkAccess(String prefix);

  /// Creates the bucket, unless it exists.
  void create();

  void put(String name, ByteBuffer content);

  /// Stores a file of any size.
  ///
  /// @throws IOException if the file cannot be read
  void put(String name, Path file) throws IOException;

  /// Returns false if the object exists.
  boolean putIfAbsent(String name, ByteBuffer content);

  /// Downloads an object.
  ///
  /// @param range the value of the HTTP header `Range`, or null for the whole object
  <T> T get(String name, @Nullable String range, BodyReader<T> reader);

  long size(String name);

  /// Returns the objects in any order.
  List<ObjectStat> list(String prefix);

  /// Deletes an object. If it is missing, this either succeeds or fails with `NO_OBJECT`.
  void delete(String name);

  /// Returns the live counts of the attempts of `get`, `head`, `list`, `put` and `delete`.
  Map<String, ? extends Number> requestCounts();

  @Override
  default void close() {}
}
