package io.elanus.role.coord.replication;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.elanus.base.error.DbException;
import io.elanus.base.error.ErrorCode;
import io.elanus.base.loop.Futures;
import io.elanus.engine.storage.object.MemoryObjectStore;
import io.elanus.engine.storage.object.ObjectStore;
import io.elanus.engine.storage.object.ObjectVerifier;
import io.elanus.wire.service.ReplicationRequest;
import io.elanus.wire.service.ReplicationRequest.PutObject;
import io.elanus.wire.service.ReplicationRequest.VerifyUpload;
import io.elanus.wire.service.ReplicationResponse;
import io.elanus.wire.service.ReplicationResponse.Accepted;
import io.elanus.wire.service.ReplicationResponse.Uploaded;
import java.util.Arrays;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/// Tests that a copy counts only once it was verified at its destination.
class FileCopyTest {
  private static final String FROM = "file-resources/1/a";
  private static final String TO = "file-resources/2/a";
  private static final FileCopy COPY = FileCopy.ofResource(FROM).between(FROM, TO);

  private final byte[] content = new byte[2 * PutObject.PART_BYTES + 1];
  private final ObjectStore source = new MemoryObjectStore();
  private final ObjectStore target = new MemoryObjectStore();
  private boolean corruptsParts;
  private int sentParts;

  private final Upload upload =
      new Upload(
          source,
          verifierOf(source),
          /* epoch= */ 1,
          new Upload.Sender() {
            @Override
            public <T> CompletableFuture<T> read(Supplier<T> task) {
              return CompletableFuture.completedFuture(task.get());
            }

            @Override
            public CompletableFuture<ReplicationResponse> send(
                ReplicationRequest request, long bytes) {
              return CompletableFuture.completedFuture(receive(request));
            }
          });

  private ReplicationResponse receive(ReplicationRequest request) {
    if (request instanceof VerifyUpload verify) {
      return new Uploaded(
          ObjectAssembler.verifyOrDelete(target, verifierOf(target), verify.path()));
    }
    PutObject part = (PutObject) request;
    if (corruptsParts) {
      part.data()[0]++;
    }
    sentParts++;
    ObjectAssembler.put(target, part);
    return Accepted.INSTANCE;
  }

  private ObjectVerifier verifierOf(ObjectStore store) {
    return (_, path, _, _) -> {
      if (!Arrays.equals(store.get(path), content)) {
        throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, path);
      }
    };
  }

  private static void assertFails(FileCopy.Transport transport, ErrorCode code) {
    assertThatThrownBy(() -> COPY.runBlocking(transport))
        .hasMessageContaining(FROM)
        .extracting(failure -> Futures.errorOf(failure).code())
        .isEqualTo(code);
  }

  @Test
  void corruptUploadFailsAndIsReplacedByTheNextRun() {
    source.put(FROM, content);
    corruptsParts = true;
    assertFails(upload, ErrorCode.IO_FAILED);
    assertThat(target.list("")).isEmpty();

    corruptsParts = false;
    COPY.runBlocking(upload);
    COPY.runBlocking(upload);

    assertThat(Arrays.mismatch(target.get(TO), content)).isEqualTo(-1);
    assertThat(sentParts).as("an intact copy is not sent again").isEqualTo(6);
  }

  @Test
  void damagedOriginalIsNotCopied() {
    source.put(FROM, new byte[1]);

    assertFails(upload, ErrorCode.DATA_INTEGRITY);
    assertFails(new FileCopy.Within(source, verifierOf(source)), ErrorCode.DATA_INTEGRITY);

    assertThat(sentParts).isZero();
    assertThat(source.exists(TO)).isFalse();
  }

  /// The backup before a resync omits damaged originals, but must not omit intact ones.
  @Test
  void corruptCopyIsNotReportedAsDamageOfTheOriginal() {
    source.put(FROM, content);
    ObjectVerifier rejectsCopies =
        (_, path, _, _) -> {
          if (path.equals(TO)) {
            throw DbException.withMessageSuffix(ErrorCode.DATA_INTEGRITY, path);
          }
        };

    assertFails(new FileCopy.Within(source, rejectsCopies), ErrorCode.IO_FAILED);
  }
}
